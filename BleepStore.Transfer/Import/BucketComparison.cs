using System.Security.Cryptography;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Versions;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Import;

/// <summary>
/// Compares a source bucket with its copy. Both are read in full through the ordinary S3 API, so the result does not depend on anything that an
/// import recorded.
/// </summary>
internal sealed class BucketComparison(
    ImportRun run,
    RemoteBucket source,
    RemoteBucket target,
    RemoteSettings settings,
    ImportReview review,
    AnonymousProbe probe
)
{
    public const string NotCompared = "not compared";

    private readonly LifecycleConfiguration? _rules = FindRules(settings);
    private readonly HiddenLocks _hiddenLocks = new(source, settings);

    private bool IsVersioned =>
        source.Listing.HasVersions
        && settings
            .Documents.GetValueOrDefault(ImportedSetting.Versioning)
            ?.Contains("Suspended", StringComparison.Ordinal) != true;

    public static async Task RunAsync(ImportRun run, BucketMapping mapping, CancellationToken cancellationToken)
    {
        var source = await RemoteBucket.OpenAsync(run.Source, mapping.Source, mapping.Prefix, cancellationToken);
        var target = await RemoteBucket.OpenAsync(run.Target, mapping.Target, mapping.Prefix, cancellationToken);
        var bucket = new TargetBucket(run.Target, mapping.Target);
        var server = await bucket.DescribeTargetAsync(cancellationToken);
        var settings = await RemoteSettings.ReadAsync(source, mapping.Target, server, cancellationToken);
        var probe = new AnonymousProbe(run, mapping, source, settings, targetServesKms: server.IsMinioMode);
        await probe.AdjustSettingsAsync(cancellationToken);
        var review = ImportReview.Create(settings, bucket, server, run.Time.GetUtcNow());
        var comparison = new BucketComparison(run, source, target, settings, review, probe);
        comparison.Compare(settings, await RemoteSettings.ReadAsync(target, mapping.Target, server, cancellationToken));
        run.NoteSource(source);
        var keys = KeyJoin.JoinAsync(
            source.Listing.ListAsync(mapping.Prefix, RemoteListing.PageSize, cancellationToken),
            (prefix, pageSize) => target.Listing.ListAsync(prefix, pageSize, cancellationToken),
            version => version.Key,
            mapping.Prefix,
            cancellationToken
        );
        await run.ForEachKeyAsync(keys, pair => comparison.CompareAsync(pair, cancellationToken), cancellationToken);
        review.Report(run.Progress, mapping, "different");
        comparison._hiddenLocks.Report(run.Progress, mapping.AcceptsDifferences);
    }

    private static LifecycleConfiguration? FindRules(RemoteSettings settings)
    {
        try
        {
            var document = settings.Documents.GetValueOrDefault(ImportedSetting.Lifecycle);
            return document is null ? null : LifecycleConfiguration.Document.Read(document);
        }
        catch (S3Exception)
        {
            // The target cannot have these rules, so the comparison of the settings reports them.
            return null;
        }
    }

    private void Compare(RemoteSettings expected, RemoteSettings actual)
    {
        // A setting that no import copies, such as replication, can only be the target's own.
        var unread = actual.Losses.Where(loss =>
            !RemoteSettings.Unsupported.Any(setting => setting.Title == loss.Title)
        );
        foreach (var (title, reason) in expected.Losses.Union(unread))
        {
            Report($"bucket {source.Name}: {title}", reason);
        }

        foreach (var setting in ImportedSetting.All)
        {
            if (
                expected.Documents.TryGetValue(setting.Name, out var one)
                && actual.Documents.TryGetValue(setting.Name, out var other)
                && Normalize(setting, one) != Normalize(setting, other)
            )
            {
                ReportSetting(setting, isOnlyInTarget: Normalize(setting, one) is null, actual.Access);
            }
        }

        string? Normalize(ImportedSetting setting, string? document)
        {
            if (setting.Name == ImportedSetting.Acl)
            {
                return ImportedAcl.Format(AsShown(ImportedAcl.Parse(document, "")), "");
            }

            try
            {
                return document is null ? null : setting.ToComparable(document);
            }
            catch (S3Exception)
            {
                return document;
            }
        }
    }

    private AccessControlList AsShown(AccessControlList acl) => review.AsShown(acl);

    // An import keeps a setting that only the target has, unless an earlier run brought it. A quota can be the target's default.
    private void ReportSetting(ImportedSetting setting, bool isOnlyInTarget, DescribedBucket? access)
    {
        var subject = $"bucket {source.Name}: {setting.Title}";
        var isOwn = setting.Name == ImportedSetting.Quota || access?.ImportedSettings.Contains(setting.Name) == false;
        if (isOnlyInTarget && isOwn)
        {
            run.Progress.Report(count: null, "kept", subject, "Only the target has the setting.");
        }
        else
        {
            Report(subject, "The setting differs.");
        }
    }

    /// <summary>Drops the versions that an import has kept in the target. Reports one that decides what clients read, unless the key is deleted.</summary>
    private KeyPair<RemoteVersion> WithoutKept(KeyPair<RemoteVersion> pair)
    {
        var hasObject = pair.Source is [{ IsDeleteMarker: false }, ..];
        if (pair.Target is [var newest, ..] && IsKept(newest) && (hasObject || !newest.IsDeleteMarker))
        {
            Report(Subject(newest), "It is current in the target, but the source has replaced it.");
        }

        return pair with
        {
            Target = pair.Target.FindAll(version => !IsKept(version)),
        };

        bool IsKept(RemoteVersion version) =>
            KeptVersions.IsKept(version.VersionId)
            && !pair.Source.Exists(other => other.VersionId == version.VersionId);
    }

    private async Task CompareAsync(KeyPair<RemoteVersion> pair, CancellationToken cancellationToken)
    {
        pair = WithoutKept(pair);
        var targetIds = pair.Target.ConvertAll(version => version.VersionId);
        var history = MergedVersion.Merge(pair.Source, pair.Target);
        var shared = history.Where(entry => entry.IsOnBothSides).Select(entry => entry.Version.VersionId).ToList();
        var copies = pair.Target.ToLookup(version => version.VersionId, StringComparer.Ordinal);
        if (
            !shared
                .Distinct(StringComparer.Ordinal)
                .SequenceEqual(targetIds.Intersect(shared, StringComparer.Ordinal), StringComparer.Ordinal)
        )
        {
            Report($"{source.Name}/{pair.Key}", "The versions are in a different order.");
        }

        for (var index = 0; index < history.Count; index++)
        {
            var entry = history[index];
            if (entry.IsOnBothSides)
            {
                var copy = copies[entry.Version.VersionId].First();
                history[index] = await TryAsync(
                    entry.Version,
                    () => CompareAsync(entry, copy, cancellationToken),
                    fallback: entry,
                    cancellationToken
                );
            }
        }

        history.RemoveAll(entry => !entry.IsAtSource && !entry.IsInTarget);
        if (!history.TrueForAll(entry => entry.IsOnBothSides))
        {
            await ExplainMissingAsync(history, cancellationToken);
        }
    }

    /// <summary>Compares a version with its copy. Returns which sides still had it, because either can expire it after the listing.</summary>
    private async Task<MergedVersion> CompareAsync(
        MergedVersion entry,
        RemoteVersion copy,
        CancellationToken cancellationToken
    )
    {
        var both = await Task.WhenAll(
            FindAsync(source, entry.Version, cancellationToken),
            FindAsync(target, copy, cancellationToken)
        );
        if (both is [{ } original, { } imported])
        {
            await _hiddenLocks.DetectAsync(entry.Version, original.Record.Lock, cancellationToken);
            run.Progress.Add(ImportCount.Compared);
            var effective = await probe.AdjustAsync(entry.Version, original.Record, cancellationToken);
            review.Add(effective, imported.Record, copy.IsLatest);
            original = original with { Record = effective with { Acl = AsShown(effective.Acl) } };
            run.Progress.Add(ImportCount.Bytes, entry.Version.Size);
            if (ListDifferences(original, imported).ToList() is [_, ..] names)
            {
                Report(Subject(entry.Version), $"These properties differ: {string.Join(", ", names)}.");
            }
        }
        else if (both is [null, null])
        {
            run.Progress.Report(
                ImportCount.Failed,
                NotCompared,
                Subject(entry.Version),
                "Both servers listed it, but neither has it now. Run the command again."
            );
        }

        return entry with
        {
            IsAtSource = both[0] is not null,
            IsInTarget = both[1] is not null,
        };
    }

    /// <summary>Counts the versions that only one side has as expired, or else reports them.</summary>
    private async Task ExplainMissingAsync(List<MergedVersion> history, CancellationToken cancellationToken)
    {
        var (expired, added) = _rules is null
            ? ([], [])
            : await new KeyExpirations(history, _rules, IsVersioned, run.Time.GetUtcNow(), entry =>
                TryAsync(entry.Version, () => DescribeAsync(entry, cancellationToken), null, cancellationToken)
            ).FindAsync();
        var missing = history.FindAll(entry => !entry.IsOnBothSides && !added.Contains(entry));
        var listed = history
            .Where(entry => entry.IsAtSource)
            .Select(entry => entry.Version.VersionId)
            .ToHashSet(StringComparer.Ordinal);
        foreach (var entry in missing)
        {
            var version = entry.Version;

            // A source that lists keys out of order may still list the version.
            var isUnlisted = !entry.IsAtSource && !listed.Contains(version.VersionId);
            if (isUnlisted)
            {
                var isAbsent = await TryAsync(
                    version,
                    () =>
                        source.IsAbsentAsync(version.Key, version.VersionId, version.IsDeleteMarker, cancellationToken),
                    fallback: false,
                    cancellationToken
                );
                if (!isAbsent)
                {
                    continue;
                }
            }

            if (expired.Contains(entry))
            {
                run.Progress.Add(ImportCount.Expired);
            }
            else
            {
                Report(
                    Subject(version),
                    entry.IsAtSource ? "It is missing from the target." : "It exists only in the target."
                );
            }
        }
    }

    private async Task<ObjectRecord?> DescribeAsync(MergedVersion entry, CancellationToken cancellationToken)
    {
        var bucket = entry.IsAtSource ? source : target;
        var version = entry.Version;

        // Without these permissions, S3 omits a lock from the headers.
        if (entry.IsAtSource && settings.MayHaveLocks)
        {
            var mayReadLock =
                await bucket.MayReadAsync(version, "retention", cancellationToken)
                && await bucket.MayReadAsync(version, "legal-hold", cancellationToken);
            if (!mayReadLock)
            {
                throw new InvalidDataException(
                    "The credentials cannot read its lock. Grant s3:GetObjectRetention and s3:GetObjectLegalHold."
                );
            }
        }

        var headers = await bucket.HeadAsync(version, partNumber: null, cancellationToken);
        return await bucket.DescribeAsync(version, headers, trustsTagCount: false, cancellationToken);
    }

    private async Task<T> TryAsync<T>(
        RemoteVersion version,
        Func<Task<T>> read,
        T fallback,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await read();
        }
        catch (Exception e) when (RemoteFailures.IsFailure(e, cancellationToken))
        {
            run.Progress.Report(ImportCount.Failed, NotCompared, Subject(version), RemoteFailures.Describe(e));
            return fallback;
        }
    }

    private static IEnumerable<string> ListDifferences(ReadVersion original, ReadVersion imported)
    {
        var version = original.Record;
        var copy = imported.Record;
        (string Name, bool IsSame)[] properties =
        [
            ("time", VersionComparison.HasSameTime(version, copy)),
            ("data", original.Sha256 == imported.Sha256),
            ("tags", VersionComparison.HasSameTags(version, copy)),
            ("ACL", ImportedAcl.Format(version.Acl, "") == ImportedAcl.Format(copy.Acl, "")),
            // Replication adds checksums, and some servers hide or drop them. The data itself is compared.
            ("checksum", KindOf(version) != KindOf(copy) || version.Checksum == copy.Checksum),
            ("retention", RetentionOf(version) == RetentionOf(copy)),
            ("legal hold", IsHeld(version) == IsHeld(copy)),
            // The target's default encryption applies to a version that has none.
            ("encryption", version.Encryption is null || EncryptionOf(version) == EncryptionOf(copy)),
        ];
        return VersionComparison
            .Exact.ListDifferences(version, copy)
            .Concat(properties.Where(property => !property.IsSame).Select(property => property.Name));

        static (RetentionMode, long) RetentionOf(ObjectRecord record) =>
            (record.Lock.Mode, record.Lock.RetainUntil.ToUnixTimeMilliseconds());

        static (EncryptionMode?, string?) EncryptionOf(ObjectRecord record) =>
            (record.Encryption?.Mode, record.Encryption?.KeyId);

        static (int?, int?) KindOf(ObjectRecord record) => (record.Checksum?.Algorithm, record.Checksum?.Type);

        static bool IsHeld(ObjectRecord record) => record.Lock.LegalHold == LegalHold.On;
    }

    private static async Task<ReadVersion?> FindAsync(
        RemoteBucket bucket,
        RemoteVersion version,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await ReadAsync(bucket, version, cancellationToken);
        }
        catch (S3CallException e) when (e.Code is "NoSuchKey" or "NoSuchVersion")
        {
            return null;
        }
    }

    private static async Task<ReadVersion> ReadAsync(
        RemoteBucket bucket,
        RemoteVersion version,
        CancellationToken cancellationToken
    )
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var (body, headers) = version.IsDeleteMarker
            ? default
            : await bucket.DownloadAsync(version, partNumber: null, range: null, cancellationToken);
        if (body is not null)
        {
            await using var disposing = body;
            using var reader = new SizedReader(body, version.Size);
            do
            {
                hash.AppendData((await reader.ReadAsync(cancellationToken)).Span);
            } while (!reader.IsAtEnd);
        }

        var record = await bucket.DescribeAsync(version, headers, trustsTagCount: false, cancellationToken);
        return new ReadVersion(record, Convert.ToHexString(hash.GetHashAndReset()));
    }

    private string Subject(RemoteVersion version) =>
        ImportProgress.Subject(source.Name, version.Key, version.VersionId);

    private void Report(string subject, string reason) =>
        run.Progress.Report(ImportCount.Failed, "different", subject, reason);

    private sealed record ReadVersion(ObjectRecord Record, string Sha256);
}

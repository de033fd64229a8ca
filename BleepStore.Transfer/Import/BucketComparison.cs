using System.Security.Cryptography;
using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Rules.Versions;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Import;

/// <summary>
/// Compares a source bucket with its copy. Both are read in full through the ordinary S3 API, so the result does not depend on anything that an
/// import recorded.
/// </summary>
internal sealed class BucketComparison(ImportRun run, RemoteBucket source, RemoteBucket target)
{
    public const string NotCompared = "not compared";

    public static async Task RunAsync(ImportRun run, BucketMapping mapping, CancellationToken cancellationToken)
    {
        var source = await RemoteBucket.OpenAsync(run.Source, mapping.Source, mapping.Prefix, cancellationToken);
        var target = await RemoteBucket.OpenAsync(run.Target, mapping.Target, mapping.Prefix, cancellationToken);
        var comparison = new BucketComparison(run, source, target);
        var server = await new TargetBucket(run.Target, mapping.Target).DescribeServerAsync(cancellationToken);
        comparison.Compare(
            await RemoteSettings.ReadAsync(source, mapping.Target, server, cancellationToken),
            await RemoteSettings.ReadAsync(target, mapping.Target, server, cancellationToken)
        );
        run.NoteSource(source);
        var keys = KeyJoin.JoinAsync(
            source.Listing.ListAsync(mapping.Prefix, RemoteListing.PageSize, cancellationToken),
            (prefix, pageSize) => target.Listing.ListAsync(prefix, pageSize, cancellationToken),
            version => version.Key,
            mapping.Prefix,
            cancellationToken
        );
        await run.ForEachKeyAsync(keys, pair => comparison.CompareAsync(pair, cancellationToken), cancellationToken);
    }

    private void Compare(RemoteSettings expected, RemoteSettings actual)
    {
        foreach (var (title, reason) in expected.Losses.Union(actual.Losses))
        {
            Report($"bucket {source.Name}: {title}", reason);
        }

        foreach (var setting in ImportedSetting.All.Where(setting => setting.Name != ImportedSetting.Quota))
        {
            if (
                expected.Documents.TryGetValue(setting.Name, out var one)
                && actual.Documents.TryGetValue(setting.Name, out var other)
                && Normalize(setting, one) != Normalize(setting, other)
            )
            {
                Report($"bucket {source.Name}: {setting.Title}", "The setting differs.");
            }
        }

        static string? Normalize(ImportedSetting setting, string? document)
        {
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

    private async Task CompareAsync(KeyPair<RemoteVersion> pair, CancellationToken cancellationToken)
    {
        var sourceIds = pair.Source.ConvertAll(version => version.VersionId);
        var targetIds = pair.Target.ConvertAll(version => version.VersionId);
        if (
            !sourceIds
                .Intersect(targetIds, StringComparer.Ordinal)
                .SequenceEqual(targetIds.Intersect(sourceIds, StringComparer.Ordinal), StringComparer.Ordinal)
        )
        {
            Report($"{source.Name}/{pair.Key}", "The versions are in a different order.");
        }

        var originals = pair.Source.ToLookup(version => version.VersionId, StringComparer.Ordinal);
        var copies = pair.Target.ToLookup(version => version.VersionId, StringComparer.Ordinal);
        foreach (var id in sourceIds.Union(targetIds, StringComparer.Ordinal))
        {
            var subject = ImportProgress.Subject(source.Name, pair.Key, id);
            try
            {
                if (
                    await FindDifferenceAsync(
                        originals[id].FirstOrDefault(),
                        copies[id].FirstOrDefault(),
                        cancellationToken
                    ) is
                    { } difference
                )
                {
                    Report(subject, difference);
                }
            }
            catch (Exception e) when (RemoteFailures.IsFailure(e, cancellationToken))
            {
                run.Progress.Report(ImportCount.Failed, NotCompared, subject, RemoteFailures.Describe(e));
            }
        }
    }

    private async Task<string?> FindDifferenceAsync(
        RemoteVersion? original,
        RemoteVersion? copy,
        CancellationToken cancellationToken
    )
    {
        if (original is null || copy is null)
        {
            return copy is null ? "It is missing from the target."
                : await source.IsAbsentAsync(copy.Key, copy.VersionId, copy.IsDeleteMarker, cancellationToken)
                    ? "It exists only in the target."
                : null;
        }

        var both = await Task.WhenAll(
            ReadAsync(source, original, cancellationToken),
            ReadAsync(target, copy, cancellationToken)
        );
        run.Progress.Add(ImportCount.Compared);
        run.Progress.Add(ImportCount.Bytes, original.Size);

        var names = ListDifferences(both[0], both[1]).ToList();
        return names.Count == 0 ? null : $"These properties differ: {string.Join(", ", names)}.";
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
            // A version that arrived by replication gets a checksum even if its source has none. The data itself is compared.
            ("checksum", version.Checksum is null || version.Checksum == copy.Checksum),
            ("retention", RetentionOf(version) == RetentionOf(copy)),
            ("legal hold", IsHeld(version) == IsHeld(copy)),
            (
                "encryption",
                (version.Encryption?.Mode, version.Encryption?.KeyId) == (copy.Encryption?.Mode, copy.Encryption?.KeyId)
            ),
        ];
        return VersionComparison
            .Exact.ListDifferences(version, copy)
            .Concat(properties.Where(property => !property.IsSame).Select(property => property.Name));

        static (RetentionMode, long) RetentionOf(ObjectRecord record) =>
            (record.Lock.Mode, record.Lock.RetainUntil.ToUnixTimeMilliseconds());

        static bool IsHeld(ObjectRecord record) => record.Lock.LegalHold == LegalHold.On;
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

    private void Report(string subject, string reason) =>
        run.Progress.Report(ImportCount.Failed, "different", subject, reason);

    private sealed record ReadVersion(ObjectRecord Record, string Sha256);
}

using System.Security.Cryptography;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Operations.Replicas;
using BleepStore.Transfer.Import;

namespace BleepStore.Transfer.Replication.Destinations;

/// <summary>A way in which a destination differs from its source.</summary>
/// <param name="Kind">One of the constants of this type.</param>
/// <param name="Source">The version at the source, or null for <see cref="Extra"/>.</param>
internal sealed record ReplicaDifference(string Kind, string Key, string VersionId, string Detail, ObjectRecord? Source)
{
    public const string Missing = "missing";
    public const string Attributes = "attributes";
    public const string Content = "content";
    public const string Current = "current";
    public const string NotReplicable = "not_replicable";

    /// <summary>A version that only the destination has. Deletes usually do not replicate, so this is not a fault.</summary>
    public const string Extra = "extra";
}

/// <summary>Compares what a destination reports with the source's versions. Ignores the recorded replication status.</summary>
/// <param name="selects">Returns whether a rule covers a version.</param>
/// <param name="readsData">Whether to read and hash the data on both sides.</param>
internal sealed class ReplicaComparison(
    SourceVersions sources, BucketRecord bucket, Caller.Account author, IReplicaBucket destination, DestinationCheck features, Func<ObjectRecord, bool> selects,
    bool readsData, TimeProvider time)
{
    // Versions that are written during the comparison are still on their way.
    private readonly DateTimeOffset _startedAt = time.GetUtcNow();

    /// <summary>The number of selected versions that have been compared.</summary>
    public long Compared { get; private set; }

    /// <summary>The number of replicas that were not selected.</summary>
    public long SkippedReplicas { get; private set; }

    /// <summary>Reports the differences of each key in turn, oldest version first. Holds the versions of one key in memory.</summary>
    public async Task RunAsync(string prefix, Func<List<ReplicaDifference>, ValueTask> report, Delivery delivery)
    {
        await using var ours = GroupAsync(sources.ListAsync(bucket, prefix, RemoteListing.PageSize, delivery.Token)).GetAsyncEnumerator(delivery.Token);
        await using var theirs = GroupAsync(destination.ListAsync(prefix, author, delivery)).GetAsyncEnumerator(delivery.Token);
        for (var (hasOurs, hasTheirs) = (await ours.MoveNextAsync(), await theirs.MoveNextAsync()); hasOurs || hasTheirs;)
        {
            var order = !hasTheirs ? -1 : !hasOurs ? 1 : KeyOrder.Compare(ours.Current[0].Key, theirs.Current[0].Key);
            var (local, remote) = (order <= 0 ? ours.Current : [], order >= 0 ? theirs.Current : []);
            var key = (order <= 0 ? local : remote)[0].Key;
            Compared += Selected(local).Count();
            SkippedReplicas += local.Count(version => version.Replication is { IsReplica: true } && !selects(version));
            var differences = await CompareAsync(local, remote, delivery);

            // The two listings were read at different times, and some servers list keys out of order.
            if (differences.Exists(difference => difference.Kind != ReplicaDifference.Extra))
            {
                remote = await destination.ListAsync(key, author, delivery).TakeWhile(version => version.Key == key).ToListAsync(delivery.Token);
                differences = await CompareAsync(await sources.ListKeyAsync(bucket, key, delivery.Token).ToListAsync(delivery.Token), remote, delivery);
            }

            delivery.Pause();
            await report(differences);
            delivery.ExpectProgress();
            hasOurs = order <= 0 ? await ours.MoveNextAsync() : hasOurs;
            hasTheirs = order >= 0 ? await theirs.MoveNextAsync() : hasTheirs;
        }
    }

    private static async IAsyncEnumerable<List<ObjectRecord>> GroupAsync(IAsyncEnumerable<ObjectRecord> versions)
    {
        List<ObjectRecord> history = [];
        await foreach (var version in versions)
        {
            if (history.Count > 0 && history[0].Key != version.Key)
            {
                yield return history;
                history = [];
            }

            history.Add(version);
        }

        if (history.Count > 0)
        {
            yield return history;
        }
    }

    private static bool AreSame(IEnumerable<KeyValuePair<string, string>> one, IEnumerable<KeyValuePair<string, string>> other)
        => one.ToHashSet().SetEquals(other);

    private static ReplicaDifference Differ(string kind, ObjectRecord version, string detail) => new(kind, version.Key, version.VersionId, detail, version);

    private IEnumerable<ObjectRecord> Selected(List<ObjectRecord> local)
        => (features.KeepsHistory ? local : local.Take(1)).Where(version => version.LastModified <= _startedAt && selects(version));

    private async Task<List<ReplicaDifference>> CompareAsync(List<ObjectRecord> local, List<ObjectRecord> remote, Delivery delivery)
    {
        var copies = new List<(ObjectRecord Listed, ObjectRecord Copy)>();
        foreach (var listed in remote)
        {
            copies.Add((listed, local.Count == 0 ? listed : await destination.InspectAsync(listed, delivery)));
        }

        var byId = copies.ToLookup(pair => pair.Copy.VersionId, StringComparer.Ordinal);
        var differences = new List<ReplicaDifference>();

        // A delete marker on a plain S3 server cannot name its source, so only its effect on the current version is compared.
        foreach (var version in Selected(local).Where(version => features.KeepsIdentity || !version.IsDeleteMarker).Reverse())
        {
            if (version.Encryption?.Mode == EncryptionMode.SseC)
            {
                differences.Add(Differ(ReplicaDifference.NotReplicable, version, "The version is encrypted with a customer key (SSE-C)."));
            }
            else if (byId[version.VersionId].FirstOrDefault() is not ({ } listed, { } copy))
            {
                differences.Add(Differ(ReplicaDifference.Missing, version, "The destination does not have the version."));
            }
            else if (await FindContentDifferenceAsync(version, listed, copy, delivery) is { } content)
            {
                differences.Add(Differ(ReplicaDifference.Content, version, $"The copy's {content} differs. Delete the copy, and run resync."));
            }
            else if (FindAttributeDifference(version, copy) is { } attribute)
            {
                differences.Add(Differ(ReplicaDifference.Attributes, version, $"The copy's {attribute} differs."));
            }
        }

        if (Selected(local).FirstOrDefault() is { } latest && latest.Order == local[0].Order
            && !differences.Exists(other => other.VersionId == latest.VersionId)
            && (latest.IsDeleteMarker ? remote is [{ IsDeleteMarker: false }, ..] : copies[0].Copy.VersionId != latest.VersionId))
        {
            differences.Add(Differ(ReplicaDifference.Current, latest, "The version is current at the source, but not at the destination."));
        }

        var known = local.Select(version => version.VersionId).ToHashSet(StringComparer.Ordinal);
        differences.AddRange(copies
            .Where(pair => !known.Contains(pair.Copy.VersionId) && (features.KeepsIdentity || !pair.Listed.IsDeleteMarker))
            .Select(pair => new ReplicaDifference(ReplicaDifference.Extra, pair.Listed.Key, pair.Listed.VersionId, Detail: "", Source: null)));
        return differences;
    }

    private async Task<string?> FindContentDifferenceAsync(ObjectRecord version, ObjectRecord listed, ObjectRecord copy, Delivery delivery)
    {
        // Another server computes its own ETag, which is comparable only if both are the MD5 of the same data.
        var hasSameETag = features.KeepsIdentity
            || (version is { HasForeignETag: false, Encryption: null, ETag.Length: 32 } && copy is { Encryption: null, ETag.Length: 32 });
        var difference = (version.IsDeleteMarker, version.Size) != (copy.IsDeleteMarker, copy.Size) ? "size"
            : hasSameETag && version.ETag != copy.ETag ? "ETag"
            : features.KeepsIdentity && (version.Headers != copy.Headers || !AreSame(version.UserMetadata, copy.UserMetadata)) ? "metadata"
            : features.KeepsEncryption && version.Encryption is not null && copy.Encryption is null ? "encryption"
            : null;
        if (difference is not null || !readsData || version.Size == 0)
        {
            return difference;
        }

        try
        {
            using var data = await sources.OpenAsync(bucket, version, delivery.Token);
            for (var offset = 0L; offset < version.Size; offset += ReplicaHandler.MaxHashBytes)
            {
                var range = new SourceRange(Number: 0, offset, Math.Min(ReplicaHandler.MaxHashBytes, version.Size - offset), Md5: null, Checksum: null);
                if (await data.HashAsync(range, HashAlgorithmName.SHA256, delivery) != await destination.HashAsync(listed, range, author, delivery))
                {
                    return "data";
                }
            }
        }
        catch (DeliveryException e) when (e.Outcome == DeliveryOutcome.Vanished)
        {
            // The version was deleted during the comparison.
        }

        return null;
    }

    // A copy may be more protected than its source, because the destination has its own default retention and blocks public access.
    private string? FindAttributeDifference(ObjectRecord version, ObjectRecord copy)
    {
        var (wanted, kept) = (features.KeepsLocks ? version.Lock : ObjectLock.None, copy.Lock);
        var isRetained = wanted.Mode != RetentionMode.None && wanted.RetainUntil > time.GetUtcNow();
        var grants = ReplicaVersion.Of(bucket, version).ToRecord().Acl.Grants;
        return features.KeepsTags && !AreSame(version.Tags, copy.Tags) ? "tag set"
            : isRetained && (kept.Mode < wanted.Mode || kept.RetainUntil <= wanted.RetainUntil.AddSeconds(-1)) ? "retention"
            : wanted.LegalHold != LegalHold.Unset && wanted.LegalHold == LegalHold.On != (kept.LegalHold == LegalHold.On) ? "legal hold"
            : features.KeepsIdentity && copy.Acl.Grants.Any(grant => grant.Grantee.Length > 0 && !grants.Contains(grant)) ? "ACL"
            : null;
    }
}

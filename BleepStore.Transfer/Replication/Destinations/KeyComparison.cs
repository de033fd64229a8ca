using System.Security.Cryptography;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Operations.Replicas;
using BleepStore.S3.Rules.Locks;
using BleepStore.S3.Rules.Versions;

namespace BleepStore.Transfer.Replication.Destinations;

/// <summary>A way in which a destination differs from a version of its source.</summary>
/// <param name="Kind">One of the constants of this type.</param>
/// <param name="Repair">How to queue the version so that the difference goes away, if that is possible.</param>
internal sealed record ReplicaDifference(
    string Kind,
    ObjectRecord Source,
    string Detail,
    QueueMode Repair = QueueMode.None
)
{
    public const string Missing = "missing";
    public const string Attributes = "attributes";
    public const string Content = "content";
    public const string Current = "current";
    public const string NotReplicable = "not_replicable";
    public const string Unreadable = "unreadable";

    /// <summary>The copy's compliance retention ends before the source's governance retention. It is reported, but not counted.</summary>
    public const string ShorterRetention = "shorter_retention";

    /// <summary>The two sides match, but the status still counts the key. It is repaired without being reported.</summary>
    public const string OutdatedStatus = "outdated_status";

    /// <summary>The orders of the newer delete markers that must be sent again after the version, newest first.</summary>
    public long[] Markers { get; init; } = [];

    /// <summary>True for a missing version that the destination cannot insert below its newer ones.</summary>
    public bool IsLostHistory { get; init; }
}

/// <summary>The numbers of versions in a comparison.</summary>
/// <param name="Extra">The versions that only the destination has. Deletes usually do not replicate, so they are not a fault.</param>
/// <param name="SkippedReplicas">The source's replicas that were not selected.</param>
/// <param name="Unselected">The other versions that no rule selects.</param>
internal readonly record struct ComparisonCounts(long Compared, long Extra, long SkippedReplicas, long Unselected);

/// <summary>The two sides of a comparison, and what to compare.</summary>
/// <param name="Selects">Returns whether a rule covers a version.</param>
/// <param name="ReadsData">Whether to read and hash the data on both sides.</param>
internal sealed record ComparisonScope(
    SourceVersions Sources,
    BucketRecord Bucket,
    Caller.Account Author,
    string DestinationId,
    IReplicaBucket Destination,
    DestinationCheck Features,
    Func<ObjectRecord, bool> Selects,
    bool ReadsData,
    DateTimeOffset StartedAt
)
{
    /// <summary>Returns whether a rule's filter matches a version that the rule then skips for its SSE-KMS encryption.</summary>
    public Func<ObjectRecord, bool> SkipsKms { get; init; } = _ => false;
}

/// <summary>Compares the versions of one key once. Its memory does not depend on their number.</summary>
internal sealed class KeyComparison(ComparisonScope scope, string key, Delivery delivery)
{
    private const string OthersWrite =
        "Another writer's object is current at the destination, and may exist nowhere else. "
        + "Copy it to this bucket to keep it current, or write the key again.";

    private readonly DestinationCheck _features = scope.Features;

    // A plain S3 server makes the last write current, so a version can be added only above all copies, and its markers must follow it.
    private readonly List<long> _markers = [];
    private bool _hasNewerCopy;

    public ComparisonCounts Counts { get; private set; }

    /// <summary>Returns the differences, newest version first.</summary>
    public async IAsyncEnumerable<ReplicaDifference> RunAsync(
        KeyCursor<ObjectRecord> ours,
        KeyCursor<ListedCopy> theirs
    )
    {
        var copies = new CopyWindow(scope, key, theirs, delivery);
        var isFirstSelected = true;
        for (var isLatest = true; ours.Key == key; isLatest = false)
        {
            var version = await ours.TakeAsync(delivery);
            var found = await copies.TakeAsync(version);
            var state = version.Replication?.Find(scope.DestinationId);
            if (!scope.Selects(version))
            {
                Counts = version.Replication is { IsReplica: true }
                    ? Counts with
                    {
                        SkippedReplicas = Counts.SkippedReplicas + 1,
                    }
                    : Counts with
                    {
                        Unselected = Counts.Unselected + 1,
                    };
                _hasNewerCopy |= found is not null;
                if (found is null && scope.SkipsKms(version))
                {
                    yield return new(ReplicaDifference.NotReplicable, version, KeyDifference.NeedsKms);
                }

                continue;
            }

            // Without history, the destination holds the last version that was sent. A version that is written meanwhile is still on its way.
            // MinIO keeps no history for a key that ends with a slash, and so returns no version ID for it.
            var keepsHistory =
                _features.KeepsHistory
                && (
                    _features.KeepsIdentity
                    || !key.EndsWith('/')
                    || state is not { IsDelivered: true, RemoteVersionId: null }
                );
            var isExpected =
                (keepsHistory || isLatest || (isFirstSelected && state is not null))
                && !(version.LastModified > scope.StartedAt && state?.Status is (null or ReplicationStatus.Pending));
            Counts = Counts with { Compared = Counts.Compared + (isExpected ? 1 : 0) };
            var difference = isExpected ? await FindDifferenceAsync(version, isLatest, found, copies.Newest) : null;
            isFirstSelected = false;
            _hasNewerCopy = _hasNewerCopy || found is not null;
            if (difference is not null)
            {
                yield return difference;
            }
            else if (version.IsDeleteMarker && !_features.KeepsIdentity && !_hasNewerCopy)
            {
                _markers.Add(version.Order);
            }
        }

        var extra = await copies.CountRestAsync();
        Counts = Counts with { Extra = extra };
    }

    // Servers may keep only whole seconds.
    private static bool EndsFirst(ObjectLock kept, ObjectLock wanted) =>
        wanted.RetainUntil - kept.RetainUntil >= TimeSpan.FromSeconds(1);

    private async ValueTask<ReplicaDifference?> FindDifferenceAsync(
        ObjectRecord version,
        bool isLatest,
        FoundCopy? found,
        FoundCopy? newest
    )
    {
        if (version.Encryption?.Mode == EncryptionMode.SseC)
        {
            return new(
                ReplicaDifference.NotReplicable,
                version,
                "The version is encrypted with a customer key (SSE-C)."
            );
        }

        // A delete marker on a plain S3 server cannot name its source, so only its effect on the current version is compared.
        var difference =
            !_features.KeepsIdentity && version.IsDeleteMarker ? null
            : found is null ? DescribeMissing(version, isLatest, newest)
            : await CompareCopyAsync(version, found);
        var isCurrent = version.IsDeleteMarker
            ? newest is not { Copy.IsDeleteMarker: false }
            : ReferenceEquals(found, newest);
        var wasHidden =
            version.Replication?.Find(scope.DestinationId) is { Status: ReplicationStatus.Completed, Reason: not null };
        if (isLatest && isCurrent && wasHidden && difference is null)
        {
            return new(ReplicaDifference.OutdatedStatus, version, Detail: "", QueueMode.Attributes);
        }

        if (difference is null && found is not null && (!isLatest || isCurrent))
        {
            return DescribeShorterRetention(version, found.Copy);
        }

        return !isLatest || isCurrent || difference is { Kind: not ReplicaDifference.Attributes } ? difference
            : newest is { Listed.IsForeign: true } ? difference ?? new(ReplicaDifference.Current, version, OthersWrite)
            : new(
                ReplicaDifference.Current,
                version,
                "The version is current at the source, but not at the destination.",
                QueueMode.Data
            );
    }

    // Extending the copy's retention would turn one that can be revoked into one that cannot.
    private bool AwaitsEndOfCompliance(ObjectLock wanted, ObjectLock kept) =>
        _features.KeepsLocks
        && wanted.Mode == RetentionMode.Governance
        && kept.Mode == RetentionMode.Compliance
        && kept.IsRetained(scope.StartedAt)
        && EndsFirst(kept, wanted);

    private ReplicaDifference? DescribeShorterRetention(ObjectRecord version, ObjectRecord copy) =>
        AwaitsEndOfCompliance(version.Lock, copy.Lock)
            ? new(
                ReplicaDifference.ShorterRetention,
                version,
                $"The copy's compliance retention ends at {LockTime.Format(copy.Lock.RetainUntil)}, before the governance retention here. "
                    + "Run 'bleepstore replication resync' after that time."
            )
            : null;

    private ReplicaDifference DescribeMissing(ObjectRecord version, bool isLatest, FoundCopy? newest)
    {
        var (kind, detail) = version.Replication?.Find(scope.DestinationId) is { Status: ReplicationStatus.LeftOut }
            ? (ReplicaDifference.NotReplicable, "The version was left out.")
            : (ReplicaDifference.Missing, "The destination does not have the version.");
        if (!_features.KeepsIdentity && (_hasNewerCopy || (!isLatest && newest?.Copy.Order > version.Order)))
        {
            return new(kind, version, $"{detail} The destination cannot insert it below its newer versions.")
            {
                IsLostHistory = true,
            };
        }

        if (!_features.KeepsIdentity && newest is { Listed.IsForeign: true })
        {
            return new(kind, version, $"{detail} {OthersWrite}");
        }

        long[] markers = [.. _markers];
        _markers.Clear();
        return new(kind, version, detail, QueueMode.Data) { Markers = markers };
    }

    private async ValueTask<ReplicaDifference?> CompareCopyAsync(ObjectRecord version, FoundCopy found)
    {
        try
        {
            // A copy with other content is never overwritten, because the source could be the side that is wrong.
            if (found.Listed.IsWithheld)
            {
                return new(
                    ReplicaDifference.Unreadable,
                    version,
                    "The destination does not allow reading the copy. Grant s3:GetObjectVersion there."
                );
            }

            if (await FindContentDifferenceAsync(version, found.Listed.Version, found.Copy) is { } content)
            {
                return new(
                    ReplicaDifference.Content,
                    version,
                    $"These properties differ: {content}. Either side may hold the only intact data, so download both before you change one."
                );
            }

            if (await FindAttributeDifferenceAsync(version, found.Copy) is { } attribute)
            {
                return new(
                    ReplicaDifference.Attributes,
                    version,
                    $"The copy's {attribute} differs.",
                    QueueMode.Attributes
                );
            }

            return null;
        }
        catch (Exception e)
            when (Delivery.Classify(e) is { Outcome: DeliveryOutcome.Vanished or DeliveryOutcome.Rejected } failure)
        {
            return failure.Outcome == DeliveryOutcome.Vanished
                ? null
                : new(ReplicaDifference.Unreadable, version, Delivery.Sanitize(failure.Reason ?? ""));
        }
    }

    private async ValueTask<string?> FindContentDifferenceAsync(
        ObjectRecord version,
        ObjectRecord listed,
        ObjectRecord copy
    )
    {
        var comparison = _features.KeepsIdentity ? VersionComparison.Exact : VersionComparison.Plain;
        var differences = comparison.ListDifferences(version, copy).ToList();
        if (_features.KeepsEncryption && version.Encryption is not null && copy.Encryption is null)
        {
            differences.Add("encryption");
        }

        if (differences.Count > 0)
        {
            return string.Join(", ", differences);
        }

        if (!scope.ReadsData || version.Size == 0)
        {
            return null;
        }

        using var data = await scope.Sources.OpenAsync(scope.Bucket, version, scope.Author.AccountId, delivery.Token);
        for (var offset = 0L; offset < version.Size; offset += ReplicaHandler.MaxHashBytes)
        {
            var range = new SourceRange(
                Number: 0,
                offset,
                Math.Min(ReplicaHandler.MaxHashBytes, version.Size - offset),
                Md5: null,
                Checksum: null
            );
            if (
                await data.HashAsync(range, HashAlgorithmName.SHA256, delivery)
                != await scope.Destination.HashAsync(listed, range, scope.Author, delivery)
            )
            {
                return "data";
            }
        }

        return null;
    }

    // A copy may be more protected than its source, because the destination has its own default retention and blocks public access.
    private async ValueTask<string?> FindAttributeDifferenceAsync(ObjectRecord version, ObjectRecord copy)
    {
        var wanted = _features.KeepsLocks ? version.Lock : ObjectLock.None;
        var kept = copy.Lock;
        var isWeaker = wanted.IsRetained(scope.StartedAt) && (kept.Mode < wanted.Mode || EndsFirst(kept, wanted));
        var grants = ReplicaVersion.Of(scope.Bucket, version, scope.Sources.IgnoresPublicAcls).ToRecord().Acl.Grants;
        if (!VersionComparison.HasSameTags(version, copy) && await scope.Destination.StoresTagsAsync(key, delivery))
        {
            return "tag set";
        }

        if (isWeaker && !AwaitsEndOfCompliance(wanted, kept))
        {
            return "retention";
        }

        if (wanted.LegalHold != LegalHold.Unset && wanted.LegalHold == LegalHold.On != (kept.LegalHold == LegalHold.On))
        {
            return "legal hold";
        }

        if (
            _features.KeepsIdentity && copy.Acl.Grants.Any(grant => grant.Grantee.Length > 0 && !grants.Contains(grant))
        )
        {
            return "ACL";
        }

        return null;
    }
}

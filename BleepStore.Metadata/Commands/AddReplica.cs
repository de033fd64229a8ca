using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>
/// Inserts a version or delete marker that another bucket replicates, with its ID and time. Removes nothing. Fails with
/// <see cref="WriteStatus.ObjectChanged"/> if the key already has a version with that ID.
/// </summary>
internal sealed record AddReplica : MetadataCommand<WriteOutcome>
{
    public required string Bucket { get; init; }

    public required long BucketId { get; init; }

    public required ObjectRecord Version { get; init; }

    public ReadOnlyMemory<byte> InlineBody { get; init; }

    /// <summary>The parts of a multipart object, already stored in the open upload <see cref="ObjectRecord.UploadId"/>.</summary>
    public ImmutableArray<PartRecord> Parts { get; init; } = [];

    public EventIntent? Event { get; init; }

    /// <inheritdoc/>
    internal override bool IsUpload => !Version.IsDeleteMarker;

    public override int SizeBytes => 1024 + InlineBody.Length + (16 * Parts.Length);

    public override bool IsLarge => Parts.Length >= ManyRows;

    /// <summary>
    /// Returns a version's order on the site that wrote it. Two sites can assign the same order, so a replica may be stored under another one.
    /// Its ID still encodes the original.
    /// </summary>
    public static long OriginalOrderOf(ObjectRecord version)
        => VersionIds.CouldBeGiven(version.VersionId) ? VersionIds.FindOrder(version.VersionId).GetValueOrDefault() : version.Order;

    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        rows.Bucket(Bucket);
        rows.Object(BucketId, Version.Key);
        rows.Version(BucketId, Version.Key, Version.VersionId);
    }

    public override WriteOutcome Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindBucket(Bucket, BucketId) is not { } bucket)
        {
            return new WriteOutcome(WriteStatus.BucketMissing);
        }

        if (bucket.Versioning != VersioningState.Enabled)
        {
            return new WriteOutcome(WriteStatus.VersioningRequired);
        }

        var current = transaction.FindObject(BucketId, Version.Key);
        var latest = current ?? transaction.FindNewestVersion(BucketId, Version.Key);
        var replica = Version with
        {
            Order = ChooseOrder(transaction, current, latest),
            Lock = bucket.DefaultRetention is { } retention && !Version.IsDeleteMarker ? retention.ApplyTo(Version.Lock, Time) : Version.Lock,
            Replication = ReplicationState.Replica with { ArrivedAt = Time },
        };
        var outcome = new RestoreVersion
        {
            Time = Time,
            Bucket = bucket,
            Version = replica,
            Mode = RestoreMode.Original,
            LatestOrder = latest?.Order,
            InlineBody = InlineBody,
            Parts = Parts,
        }.Apply(transaction);
        if (outcome.IsDone && replica.IsDeleteMarker)
        {
            transaction.EnqueueRemovalEvent(Event, Bucket, replica, replica.Order, isNewMarker: true);
        }
        else if (outcome.IsDone)
        {
            transaction.EnqueueEvent(Event, Bucket, replica, replica.Order);
        }

        return outcome;
    }

    // Every site makes the version with the highest original order current, and breaks a tie by the version ID. The result therefore does
    // not depend on the order of arrival.
    private long ChooseOrder(IMetadataTransaction transaction, ObjectRecord? current, ObjectRecord? latest)
    {
        if (latest is null)
        {
            return Version.Order;
        }

        var comparison = OriginalOrderOf(Version).CompareTo(OriginalOrderOf(latest));
        if (comparison > 0 || (comparison == 0 && string.CompareOrdinal(Version.VersionId, latest.VersionId) > 0))
        {
            return Math.Max(Version.Order, latest.Order + 1);
        }

        // The steps grow, so that a long run of consecutive orders takes few reads.
        var order = Math.Min(Version.Order, latest.Order - 1);
        for (var step = 1L; transaction.FindAt(BucketId, Version.Key, order, current) is not null; step *= 2)
        {
            order -= step;
        }

        return order;
    }
}

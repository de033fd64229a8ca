using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>
/// Inserts a version or delete marker that another bucket replicates, with its ID and time. Removes nothing. Fails with
/// <see cref="WriteStatus.ObjectChanged"/> if the key already has a version with that ID.
/// </summary>
internal sealed record AddReplica : MetadataCommand<WriteOutcome>
{
    private const long ClockTolerance = TimeSpan.TicksPerSecond;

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
    /// Returns a version's order on the site that wrote it. A replica may be stored under another order, because two sites can assign the
    /// same one and their clocks can differ. Its ID or its rank still holds the original.
    /// </summary>
    public static long OriginalOrderOf(ObjectRecord version) =>
        version.Rank != 0 ? version.Rank
        : VersionIds.CouldBeGiven(version.VersionId) ? VersionIds.FindOrder(version.VersionId).GetValueOrDefault()
        : version.Order;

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
        var order = ChooseOrder(transaction, current, latest);
        var replica = Version with
        {
            Order = order,
            Rank = order == Version.Order || VersionIds.CouldBeGiven(Version.VersionId) ? 0 : Version.Order,
            Lock =
                bucket.DefaultRetention is { } retention && !Version.IsDeleteMarker
                    ? retention.ApplyTo(Version.Lock, Time)
                    : Version.Lock,
            Replication = ReplicationState.Replica with { ArrivedAt = Time, Origin = Version.Replication?.Origin },
        };
        var outcome = new RestoreVersion
        {
            Time = Time,
            Bucket = bucket,
            Version = ReplicationState.WithHoldOrigin(replica, Version.Replication?.Origin),
            Mode = RestoreMode.Original,
            LatestOrder = latest?.Order,
            InlineBody = InlineBody,
            Parts = Parts,
            Event = Event,
        }.Apply(transaction);
        return order < latest?.Order && !(replica.IsDeleteMarker && current is null)
            ? outcome with
            {
                IsHidden = true,
            }
            : outcome;
    }

    // Every site makes the version with the highest original order current, and breaks a tie by the version ID. The result therefore does
    // not depend on the order of arrival.
    private long ChooseOrder(IMetadataTransaction transaction, ObjectRecord? current, ObjectRecord? latest)
    {
        // Every later write gets a higher order than the replica, so one from the future would move the orders of all buckets.
        var wanted = Version.Order > Time.UtcTicks + ClockTolerance ? Time.UtcTicks : Version.Order;
        if (latest is null)
        {
            return wanted;
        }

        // A version that was written here and has a rank follows the version from which it took that rank.
        var winsTie =
            latest is not { Rank: not 0, Replication: not { IsReplica: true } }
            && string.CompareOrdinal(Version.VersionId, latest.VersionId) > 0;
        var comparison = OriginalOrderOf(Version).CompareTo(OriginalOrderOf(latest));
        if (comparison > 0 || (comparison == 0 && winsTie))
        {
            return Math.Max(wanted, latest.Order + 1);
        }

        // The steps grow, so that a long run of consecutive orders takes few reads.
        var order = Math.Min(wanted, latest.Order - 1);
        for (var step = 1L; transaction.FindAt(BucketId, Version.Key, order, current) is not null; step *= 2)
        {
            order -= step;
        }

        return order;
    }
}

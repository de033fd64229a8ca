using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace BleepStore.Metadata.Records;

/// <summary>The status of a version at one replication destination. The numeric values are persisted.</summary>
internal enum ReplicationStatus
{
    Pending = 0,
    Completed = 1,
    Failed = 2,

    /// <summary>The destination can never hold the version, so it is not retried.</summary>
    LeftOut = 3,
}

/// <summary>The state of a version at one replication destination.</summary>
/// <param name="DestinationId">The <see cref="ReplicationDestination.Id"/>.</param>
/// <param name="Change">The sequence number of the last command that queued the version. Only a delivery of that state completes it.</param>
internal sealed record ReplicaCopy(string DestinationId, ReplicationStatus Status, long Change)
{
    /// <summary>True once the version has arrived. Later deliveries only change its attributes.</summary>
    public bool IsDelivered { get; init; }

    /// <summary>The version's identity at a destination that assigns its own version IDs.</summary>
    public string? RemoteVersionId { get; init; }

    /// <summary>True if the destination may hold the original of this replica, whose attributes must not be overwritten.</summary>
    public bool IsAddOnly { get; init; }

    /// <summary>Why the version was left out, or why it is not current at the destination although it has arrived.</summary>
    public string? Reason { get; init; }

    /// <summary>The ID of the version whose removal made this one current again, until the destination has followed.</summary>
    public string? Withdrawn { get; init; }

    /// <summary>True if the version changed while no enabled rule covered it. A backfill sends it again.</summary>
    public bool IsStale { get; init; }

    /// <summary>
    /// The attributes whose changes the destination has yet to receive. If the version is unfinished or stale, null asks for its whole state,
    /// as a resync and release 0.8.0 do.
    /// </summary>
    public VersionAttributes? Changes { get; init; }

    /// <summary>
    /// The <see cref="Changes"/> that arrived by replication. A plain S3 server applies them to a copy, but not to the original of this
    /// replica, from which they may have come.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public VersionAttributes Relayed { get; init; }
}

/// <summary>The part that a version plays in bucket replication.</summary>
/// <param name="IsReplica">True if replication wrote the version. Only an operator can queue a replica, so rules cannot loop.</param>
/// <param name="Copies">The destinations for which the version has been queued.</param>
internal sealed record ReplicationState(bool IsReplica, ImmutableArray<ReplicaCopy> Copies)
{
    /// <summary>The <see cref="Origin"/> of a replica that does not come from BleepStore.</summary>
    public const string ForeignOrigin = "foreign";

    public static readonly ReplicationState Replica = new(IsReplica: true, []);

    /// <summary>The state of a delete marker that a lifecycle rule added. No replication rule selects it, not even in a backfill.</summary>
    public static readonly ReplicationState Expiration = new(IsReplica: false, []);

    /// <summary>The time at which a replica was stored here. Its own time is the one that its sender stated.</summary>
    public DateTimeOffset ArrivedAt { get; init; }

    /// <summary>
    /// Identifies the sender of a replica. It starts with that bucket's <see cref="ReplicationDestination.Origin"/>, and ends with a part that
    /// changes when its store is restored or copied. Null for a replica that release 0.2 stored.
    /// </summary>
    public string? Origin { get; init; }

    /// <summary>The <see cref="Origin"/> of the sender that placed a replica's legal hold. Null if a client did, or if that is unknown.</summary>
    public string? HoldOrigin { get; init; }

    /// <summary>Records who has set the legal hold of a version. Only a replica keeps that.</summary>
    public static ObjectRecord WithHoldOrigin(ObjectRecord version, string? origin) =>
        version.Replication is { IsReplica: true } replica
            ? version with
            {
                Replication = replica with { HoldOrigin = version.Lock.LegalHold == LegalHold.On ? origin : null },
            }
            : version;

    public ReplicaCopy? Find(string destinationId) =>
        Copies.FirstOrDefault(copy => copy.DestinationId == destinationId);

    /// <summary>Returns the version with its state at one destination added or replaced.</summary>
    public static ObjectRecord With(ObjectRecord version, ReplicaCopy copy)
    {
        var state = version.Replication ?? new ReplicationState(IsReplica: false, []);
        return version with
        {
            Replication = state with
            {
                Copies = state.Copies.RemoveAll(other => other.DestinationId == copy.DestinationId).Add(copy),
            },
        };
    }

    /// <summary>
    /// Combines the version's status at all destinations: failed or left out at any, else pending at any, else completed. Returns null
    /// if no rule selected the version. Unfinished work for a destination that was removed from the bucket's rules does not count.
    /// </summary>
    public static ReplicationStatus? StatusOf(BucketRecord bucket, ObjectRecord version)
    {
        ReplicationStatus? status = null;
        foreach (var copy in version.Replication?.Copies ?? [])
        {
            if (copy.Status == ReplicationStatus.Completed)
            {
                status ??= copy.Status;
            }
            else if (
                status != ReplicationStatus.Failed
                && ReplicationPlan.Of(bucket)?.Find(copy.DestinationId) is not null
            )
            {
                status = copy.Status == ReplicationStatus.LeftOut ? ReplicationStatus.Failed : copy.Status;
            }
        }

        return status;
    }

    /// <summary>Returns whether the version, or a change to it, has yet to reach a destination.</summary>
    public static bool IsUnfinished(BucketRecord bucket, ObjectRecord version) =>
        version.Replication is { } state
        && state.Copies.Any(copy =>
            copy.Status is ReplicationStatus.Pending or ReplicationStatus.Failed
            && ReplicationPlan.Of(bucket)?.Find(copy.DestinationId) is not null
        );

    public bool Equals(ReplicationState? other) =>
        other is not null
        && (IsReplica, ArrivedAt, Origin, HoldOrigin)
            == (other.IsReplica, other.ArrivedAt, other.Origin, other.HoldOrigin)
        && Copies.SequenceEqual(other.Copies);

    public override int GetHashCode() => HashCode.Combine(IsReplica, Copies.Length);
}

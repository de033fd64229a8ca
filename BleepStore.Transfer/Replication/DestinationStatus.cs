using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;
using BleepStore.Metadata.Records;

namespace BleepStore.Transfer.Replication;

/// <summary>The replication status of one destination of a bucket, as the admin API returns it.</summary>
/// <param name="Destination">The destination's ARN.</param>
/// <param name="State">The first of these that applies: <c>paused</c>, <c>outage</c>, <c>failing</c>, <c>scanning</c> or <c>active</c>.</param>
/// <param name="Reason">Why replication is paused or waiting, or why there is no recovery point.</param>
/// <param name="RecoveryPoint">
/// Every selected change that was committed before this time has arrived or is counted in <paramref name="LeftOut"/>. Null if no such time
/// is known.
/// </param>
/// <param name="Pending">The number of changes that have not arrived, including the failed ones.</param>
/// <param name="IsCounted">False if the numbers may be too low, because a count or a scan has yet to finish.</param>
/// <param name="OldestSequence">The lowest commit sequence number in the backlog, or null if it is empty.</param>
/// <param name="Failures">The first failures.</param>
/// <param name="Rechecks">The number of unknown outcomes that wait for their recheck.</param>
/// <param name="LeftOut">The versions that were given up on, and the latest versions of the keys that differ for another cause.</param>
internal sealed record DestinationStatus(
    string Bucket,
    string Destination,
    string State,
    string? Reason,
    DateTimeOffset? RecoveryPoint,
    long Pending,
    long PendingBytes,
    bool IsCounted,
    long? OldestSequence,
    long Failed,
    ReplicationFailure[] Failures,
    long Rechecks,
    long LeftOut,
    LeftOutVersions[] LeftOutReasons,
    long Duplicates
)
{
    /// <summary>The number of versions that the running scan has examined, or null if there is none.</summary>
    public long? Scanned { get; init; }

    [Required]
    public string[] Limitations
    {
        get => field ?? [];
        init;
    }

    /// <summary>True if every rule for the destination is disabled, so the recovery point covers no new change.</summary>
    [Required]
    public bool IsDisabled { get; init; }

    /// <summary>The number of keys whose current object will differ at the destination even after the backlog has drained.</summary>
    public long Differing => DifferingReasons.Sum(entry => entry.Count);

    public DifferingKeys[] DifferingReasons
    {
        get => field ?? [];
        init;
    }

    /// <summary>The number of left-out versions that lifecycle rules would have deleted permanently, as of their latest pass.</summary>
    public long Held { get; init; }

    /// <summary>True until the keys that are older than the rules have been examined.</summary>
    public bool IsSurveying { get; init; }

    /// <summary>Why the destination is not confirmed after a restore or a move, in any <see cref="State"/>. Null if it is, or waits for a claim.</summary>
    public string? Unverified { get; init; }

    /// <summary>True if the verification after a claim has finished, and <see cref="Unverified"/> describes the differences that it found.</summary>
    [JsonIgnore]
    public bool HasFoundDifferences { get; init; }

    /// <summary>True if the destination is paused because this store may be a clone.</summary>
    [JsonIgnore]
    public bool AwaitsClaim { get; init; }

    [JsonIgnore]
    public bool IsPausedByOperator { get; init; }

    /// <summary>True if more keys differ than were counted.</summary>
    public bool HasMoreDiffering { get; init; }

    /// <summary>One sentence for each kind of delete that the rules do not replicate. Keys that were deleted in this way do not count as differing.</summary>
    public string[] Exclusions
    {
        get => field ?? [];
        init;
    }

    /// <summary>Set in the admin API's response.</summary>
    public ReplicationVerdict? Verdict { get; init; }

    /// <summary>True if both sites serve the same current object for every key that a rule's filter matches, apart from the exclusions.</summary>
    public bool IsUpToDate =>
        this
            is { State: "active", Reason: null, RecoveryPoint: not null, Pending: 0, Rechecks: 0, DifferingReasons: [] }
        && !IsSurveying
        && !HasMoreDiffering;
}

/// <summary>The number of keys that differ for one reason.</summary>
/// <param name="Cause">A <see cref="KeyDifference.Cause"/>.</param>
/// <param name="Key">One of the keys.</param>
internal sealed record DifferingKeys(string Cause, string Reason, long Count, string Key);

/// <summary>A key that differs at a destination, with the source's latest version.</summary>
internal sealed record DifferingKey(string Destination, string Key, string VersionId, string Cause, string Reason);

/// <summary>A task whose last attempt failed.</summary>
/// <param name="Operation"><c>version</c>, <c>delete</c> or <c>recheck</c>.</param>
internal sealed record ReplicationFailure(
    string Destination,
    string Key,
    string VersionId,
    string Operation,
    string Reason,
    int Attempts,
    DateTimeOffset ChangedAt,
    DateTimeOffset? RetryAt
)
{
    public static ReplicationFailure Of(string arn, ReplicationTask task) =>
        new(
            arn,
            task.Key,
            task.VersionId,
            task.Kind switch
            {
                ReplicationTaskKind.Version => "version",
                ReplicationTaskKind.Delete => "delete",
                _ => "recheck",
            },
            task.Failure ?? "",
            task.Attempts,
            task.Time,
            task.DueAt
        );
}

using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Clones;
using BleepStore.S3.Rules.Replication;
using BleepStore.Transfer.Replication.Destinations;

namespace BleepStore.Transfer.Replication;

/// <summary>Reports the status of replication from the metadata, so that every server of a store gives the same answer.</summary>
/// <remarks>
/// A status is not a snapshot. It reads the destination's progress, then the backlog, and then the differences. These fields come from the
/// progress, and can therefore lag behind a task that the backlog shows as ended: <c>Duplicates</c>, <c>Limitations</c>,
/// <c>Scanned</c>, <c>IsSurveying</c>, and a <c>State</c> of <c>paused</c>, <c>outage</c> or <c>scanning</c> with its
/// <c>Reason</c>. The count of a long backlog, or of many differences, can be older than all other fields.
/// </remarks>
internal sealed class ReplicationReporter(
    IMetadataStore metadata,
    BacklogCounter counter,
    DifferenceCounter differences,
    RemoteTargets targets,
    RemoteBucketOwners owners,
    CloneGuard clones,
    ReadOnlyMode readOnly,
    TimeProvider time
)
{
    private const string Restored =
        "The metadata was restored, copied or moved. If this store replaces the original, stop the original and "
        + "run 'bleepstore storage claim --all'.";

    private const string Displaced =
        "Another copy of the store has taken over the storage. Run 'bleepstore storage status'.";

    private const string Disabled =
        "Every rule for this destination is disabled, so new changes are not replicated. After you enable a rule, "
        + "run 'bleepstore replication backfill' to send the changes that were made in the meantime.";

    private const string Shared =
        "The rules of another account also replicate to this bucket, so the accounts can overwrite and delete each "
        + "other's copies. Give each account its own bucket on the target.";

    private const string Unverified =
        "This store was restored or moved, or the destination is now another store, so the two may differ in "
        + "ways that are not counted. Run 'bleepstore replication verify'.";

    private const string Verifying = "The destination is being verified, because this store was restored or moved.";

    private const string FastClock =
        "A change in the backlog was made while the clock was ahead, so its time is unknown.";

    private static readonly TimeSpan MaxClockLead = TimeSpan.FromMinutes(1);

    /// <summary>Enumerates the buckets that have replication rules.</summary>
    public IAsyncEnumerable<BucketRecord> EnumerateSourcesAsync(CancellationToken cancellationToken) =>
        metadata
            .EnumerateBucketsAsync(cancellationToken)
            .Where(bucket => bucket.Configurations.ContainsKey(ReplicationPlan.Configuration));

    /// <summary>Returns the status of each destination of a bucket.</summary>
    /// <param name="timeout">How long to wait for the count of a long backlog. An earlier count is reported after that.</param>
    public async Task<List<DestinationStatus>> ListAsync(
        BucketRecord bucket,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var blindSpot = readOnly.IsEnabled
            ? "A read-only server may see outdated metadata. Ask a writable server for the recovery point."
            : null;
        var statuses = new List<DestinationStatus>();
        foreach (var destination in ReplicationPlan.Of(bucket)?.Destinations ?? [])
        {
            // Read the state first. A scan that has ended by then has queued all of its tasks.
            var queue = new ReplicationQueue(bucket.BucketId, destination.Id);
            var progress = await FindProgressAsync(queue, cancellationToken);
            var backlog = await counter.CountAsync(queue, progress, timeout, cancellationToken);

            // The recovery point may have passed a version that was left out since the first read.
            if (progress is not null && await FindProgressAsync(queue, cancellationToken) is { } latest)
            {
                progress = progress with { LeftOut = latest.LeftOut };
            }

            var status = Describe(
                bucket,
                destination,
                progress ?? new ReplicationProgress(bucket.Name, Home: ""),
                backlog,
                blindSpot
            );

            // A task becomes a difference in one commit, so reading them in this order cannot miss both.
            var differing = await differences.CountAsync(queue, destination, progress, timeout, cancellationToken);
            status = Add(status, differing, progress?.Survey);
            if (status.State == "active" && await owners.IsSharedAsync(destination.Arn, cancellationToken))
            {
                status = status with { Reason = $"{status.Reason} {Shared}".TrimStart() };
            }

            if (
                status.State is "paused" or "active"
                && await FindRemovedTargetAsync(destination, cancellationToken) is { } target
            )
            {
                var removed =
                    $"The remote target {target} does not exist. Run 'bleepstore replication target add' to define it again.";
                status = status with { Reason = $"{removed} {status.Reason}".TrimEnd() };
            }

            statuses.Add(
                await IsDeletedAsync(destination, cancellationToken)
                    ? status with
                    {
                        State = status.State == "paused" ? status.State : "failing",
                        Reason = LocalReplicas.Replaced,
                        RecoveryPoint = null,
                    }
                    : status
            );
        }

        return statuses;
    }

    private static DestinationStatus Add(DestinationStatus status, Differences found, ReplicationSurvey? survey)
    {
        // The worker has already counted the versions that it left out.
        var unsent = found.Reasons.Where(entry => entry.Cause != KeyDifference.LeftOut).ToList();
        return status with
        {
            LeftOut = status.LeftOut + unsent.Sum(entry => entry.Count),
            LeftOutReasons =
            [
                .. status.LeftOutReasons,
                .. unsent.Select(entry => new LeftOutVersions(entry.Reason, entry.Count, entry.Key)),
            ],
            DifferingReasons = found.Reasons,
            IsSurveying = survey is not { IsDone: true },
            HasMoreDiffering = found.HasMore || survey is { IsPartial: true },
        };
    }

    // The stored count is outdated once the lifecycle rules are gone or the hold is lifted.
    private static long CountHeld(BucketRecord bucket, ReplicationProgress progress) =>
        bucket.Configurations.ContainsKey(ExpireObjects.Configuration) && !LeftOutHold.IsLifted(bucket)
            ? progress.Held
            : 0;

    private static string[] ListExclusions(BucketRecord bucket, ReplicationDestination destination)
    {
        string?[] exclusions =
        [
            Name("Delete markers", "DeleteMarkerReplication", rule => rule.ReplicatesMarkers),
            destination.Rules.FirstOrDefault(rule => rule is { ReplicatesMarkers: true, Tags.IsEmpty: false })
                is { } tagged
                ? $"The rule {tagged.Id} replicates no delete markers despite DeleteMarkerReplication, because markers cannot match its tag filter."
                : null,
            Name("Permanent deletes", "DeleteReplication", rule => rule.ReplicatesDeletes),
            bucket.Configurations.ContainsKey(ExpireObjects.Configuration)
                ? "Deletes by the bucket's lifecycle rules are not replicated."
                : null,
        ];
        return [.. exclusions.OfType<string>()];

        string? Name(string deletes, string setting, Func<ReplicationRule, bool> isEnabled) =>
            destination.Rules.Where(rule => !isEnabled(rule)).ToList() switch
            {
                [] => null,
                [var only] => $"{deletes} are not replicated, because the rule {only.Id} does not enable {setting}.",
                [var first, ..] =>
                    $"{deletes} are not replicated, because the rule {first.Id} and others do not enable {setting}.",
            };
    }

    private async ValueTask<ReplicationProgress?> FindProgressAsync(
        ReplicationQueue queue,
        CancellationToken cancellationToken
    ) => ReplicationProgress.Parse(await metadata.FindPropertyAsync(queue.Progress, cancellationToken));

    private async ValueTask<string?> FindRemovedTargetAsync(
        ReplicationDestination destination,
        CancellationToken cancellationToken
    ) =>
        ReplicaArn.Parse(destination.Arn)?.Target is { } name
        && await targets.FindDocumentAsync(name, cancellationToken) is null
            ? name
            : null;

    // An empty queue says nothing about a bucket that is gone.
    private async ValueTask<bool> IsDeletedAsync(
        ReplicationDestination destination,
        CancellationToken cancellationToken
    ) =>
        destination is { LocalBucketId: >= 0 and var id, Rules.IsEmpty: false }
        && (await metadata.FindBucketAsync(ReplicaArn.Parse(destination.Arn)!.Bucket, cancellationToken))?.BucketId
            != id;

    private DestinationStatus Describe(
        BucketRecord bucket,
        ReplicationDestination destination,
        ReplicationProgress progress,
        Backlog backlog,
        string? blindSpot
    )
    {
        var isRestored = progress.Home != clones.Home.Value;
        var isAhead = backlog.Newest - time.GetUtcNow() > MaxClockLead;
        var (state, reason) = Assess();
        return new DestinationStatus(
            bucket.Name,
            destination.Arn,
            state,
            blindSpot ?? reason,
            isRestored || progress.Scan is not null || blindSpot is not null || isAhead ? null : backlog.RecoveryPoint,
            backlog.Pending,
            backlog.Bytes,
            IsCounted: backlog.RecoveryPoint is not null && !isRestored && progress.Scan is null,
            backlog.OldestSequence,
            backlog.Failed,
            [.. backlog.Failures.Select(task => ReplicationFailure.Of(destination.Arn, task))],
            backlog.Rechecks,
            progress.LeftOut.Sum(entry => entry.Count),
            [.. progress.LeftOut],
            progress.Duplicates
        )
        {
            Scanned = progress.Scan?.Scanned,
            Limitations =
            [
                .. progress.Limitations ?? [],
                .. progress.Notes.Select(note => $"{note.Text} First key: {note.Key}"),
            ],
            IsDisabled = destination.Rules.IsEmpty,
            Exclusions = ListExclusions(bucket, destination),
            Held = CountHeld(bucket, progress),
            Unverified = isRestored ? null : DescribeVerification(progress),
            HasFoundDifferences = progress is { VerificationResult: not null, IsVerificationDue: false },
            AwaitsClaim = isRestored,
            IsPausedByOperator = progress.IsPaused,
        };

        (string State, string? Reason) Assess()
        {
            if (isRestored)
            {
                return ("paused", Restored);
            }

            if (clones.IsDisplaced())
            {
                return ("paused", Displaced);
            }

            if (progress.IsPaused)
            {
                return ("paused", "An operator paused replication. Run 'bleepstore replication resume' to continue.");
            }

            if (progress.Outage is { } outage)
            {
                return ("outage", outage);
            }

            if (backlog.Failures is [var first, ..])
            {
                return ("failing", first.Failure);
            }

            if (progress.Scan is not null)
            {
                return ("scanning", "Existing versions are being queued.");
            }

            return ("active", FindCaveat());
        }

        string? FindCaveat()
        {
            if (destination.Rules.IsEmpty)
            {
                return Disabled;
            }

            if (isAhead)
            {
                return FastClock;
            }

            return DescribeVerification(progress);
        }
    }

    private static string? DescribeVerification(ReplicationProgress progress) =>
        progress switch
        {
            { NeedsVerification: false } => null,
            { VerificationResult: { } result } => result,
            { IsVerificationDue: true, IsPaused: false } => Verifying,
            _ => Unverified,
        };
}

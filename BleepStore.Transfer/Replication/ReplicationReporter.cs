using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Replication;
using BleepStore.Transfer.Replication.Destinations;

namespace BleepStore.Transfer.Replication;

/// <summary>Reports the status of replication from the metadata, so that every server of a store gives the same answer.</summary>
internal sealed class ReplicationReporter(IMetadataStore metadata, BacklogCounter counter, RemoteTargets targets, ReplicationHome home, ReadOnlyMode readOnly)
{
    private const string Restored = "The metadata was restored, copied or moved. Make sure that no other store replicates this bucket to the "
        + "destination, and then run 'bleepstore replication resume'.";

    private const string Disabled = "Every rule for this destination is disabled, so new changes are not replicated. After you enable a rule, "
        + "run 'bleepstore replication backfill' to send the versions that were written in the meantime.";

    /// <summary>Enumerates the buckets that have replication rules.</summary>
    public IAsyncEnumerable<BucketRecord> EnumerateSourcesAsync(CancellationToken cancellationToken)
        => metadata.EnumerateBucketsAsync(cancellationToken).Where(bucket => bucket.Configurations.ContainsKey(ReplicationPlan.Configuration));

    /// <summary>Returns the status of each destination of a bucket.</summary>
    /// <param name="timeout">How long to wait for the count of a long backlog. An earlier count is reported after that.</param>
    public async Task<List<DestinationStatus>> ListAsync(BucketRecord bucket, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var blindSpot = readOnly.IsEnabled
            ? "A read-only server may see outdated metadata. Ask a writable server for the recovery point."
            : await ServerFeatures.FindReplicationProblemAsync(metadata, cancellationToken);
        var statuses = new List<DestinationStatus>();
        foreach (var destination in ReplicationPlan.Of(bucket)?.Destinations ?? [])
        {
            // Read the state first. A scan that has ended by then has queued all of its tasks.
            var queue = new ReplicationQueue(bucket.BucketId, destination.Id);
            var progress = ReplicationProgress.Parse(await metadata.FindPropertyAsync(queue.Progress, cancellationToken));
            var backlog = await counter.CountAsync(queue, progress, timeout, cancellationToken);
            var status = Describe(bucket, destination, progress ?? new ReplicationProgress(bucket.Name, Home: ""), backlog, blindSpot);
            if (status.State is "paused" or "active" && await FindRemovedTargetAsync(destination, cancellationToken) is { } target)
            {
                var removed = $"The remote target {target} does not exist. Run 'bleepstore replication target add' to define it again.";
                status = status with { Reason = $"{removed} {status.Reason}".TrimEnd() };
            }

            statuses.Add(await IsDeletedAsync(destination, cancellationToken)
                ? status with { State = status.State == "paused" ? status.State : "failing", Reason = LocalReplicas.Replaced, RecoveryPoint = null }
                : status);
        }

        return statuses;
    }

    private async ValueTask<string?> FindRemovedTargetAsync(ReplicationDestination destination, CancellationToken cancellationToken)
        => ReplicaArn.Parse(destination.Arn)?.Target is { } name && await targets.FindDocumentAsync(name, cancellationToken) is null ? name : null;

    // An empty queue says nothing about a bucket that is gone.
    private async ValueTask<bool> IsDeletedAsync(ReplicationDestination destination, CancellationToken cancellationToken)
        => destination is { LocalBucketId: >= 0 and var id, Rules.IsEmpty: false }
            && (await metadata.FindBucketAsync(ReplicaArn.Parse(destination.Arn)!.Bucket, cancellationToken))?.BucketId != id;

    private DestinationStatus Describe(
        BucketRecord bucket, ReplicationDestination destination, ReplicationProgress progress, Backlog backlog, string? blindSpot)
    {
        var isRestored = progress.Home != home.Value;
        var (state, reason) = isRestored ? ("paused", Restored)
            : progress.IsPaused ? ("paused", "An operator paused replication. Run 'bleepstore replication resume' to continue.")
            : progress.Outage is { } outage ? ("outage", outage)
            : backlog.Failures is [var first, ..] ? ("failing", first.Failure)
            : progress.Scan is not null ? ("scanning", "Existing versions are being queued.")
            : ("active", destination.Rules.IsEmpty ? Disabled : null);
        return new DestinationStatus(
            bucket.Name,
            destination.Arn,
            state,
            blindSpot ?? reason,
            isRestored || progress.Scan is not null || blindSpot is not null ? null : backlog.RecoveryPoint,
            backlog.Pending,
            backlog.Bytes,
            IsCounted: backlog.RecoveryPoint is not null && !isRestored && progress.Scan is null,
            backlog.OldestSequence,
            backlog.Failed,
            [.. backlog.Failures.Select(task => ReplicationFailure.Of(destination.Arn, task))],
            backlog.Rechecks,
            progress.LeftOut.Sum(entry => entry.Count),
            [.. progress.LeftOut],
            progress.Duplicates,
            progress.Scan?.Scanned,
            [.. progress.Limitations ?? [], .. progress.Notes.Select(note => $"{note.Text} First key: {note.Key}")],
            IsDisabled: destination.Rules.IsEmpty);
    }
}

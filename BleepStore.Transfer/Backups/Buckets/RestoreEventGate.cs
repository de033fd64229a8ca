using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Notifications;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups.Buckets;

/// <summary>Builds the events of a bucket restore, and slows the restore down to the pace of their targets.</summary>
internal sealed class RestoreEventGate(EventIntents events, TimeProvider time)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Returns the event of one version, as soon as its targets have room for it.</summary>
    /// <exception cref="BackupTargetException">A full backlog is held, so it would never drain.</exception>
    public async Task<EventIntent> AdmitAsync(
        BucketRecord bucket,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        while (true)
        {
            var intent = version.IsDeleteMarker
                ? events.Describe(EventTypes.ObjectDeleted, "s3:ObjectRemoved")
                : events.Describe(EventTypes.ObjectCreated, "s3:ObjectCreated:Put");
            var full = events.ListFull(intent, bucket).ToList();
            if (full.Count == 0)
            {
                return intent;
            }

            if (events.FindHold(full) is { } hold)
            {
                throw new BackupTargetException($"{hold} Then run the restore again.");
            }

            await Task.Delay(PollInterval, time, cancellationToken);
        }
    }
}

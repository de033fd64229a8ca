using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Notifications;

namespace BleepStore.Transfer.Backups.Buckets;

/// <summary>Builds the events of a bucket restore, and slows the restore down to the pace of their targets.</summary>
internal sealed class RestoreEventGate(EventIntents events, TimeProvider time)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Returns the event of one version, as soon as its targets have room for it.</summary>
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
            if (!events.ListFull(intent, bucket).Any())
            {
                return intent;
            }

            await Task.Delay(PollInterval, time, cancellationToken);
        }
    }
}

using System.Runtime.ExceptionServices;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Expiration;
using BleepStore.S3.Rules.Notifications;

namespace BleepStore.Maintenance.Background;

/// <summary>
/// Aborts multipart uploads that have been idle for too long, unless a lifecycle rule covers them.
/// Also deletes expired request results. The metadata stores the result of a
/// request for a while, so that a retry of the request is not applied twice.
/// </summary>
/// <param name="lease">How long an upload may go without receiving a part. Zero disables expiration.</param>
internal sealed class UploadReaper(
    IMetadataStore metadata,
    TimeSpan lease,
    TimeProvider time,
    EventIntents? events = null
)
{
    private const int UploadsPerPass = 100;

    /// <summary>Aborts one batch. Returns false when no more uploads have expired.</summary>
    public async ValueTask<bool> ReapBatchAsync(CancellationToken cancellationToken)
    {
        if (lease == TimeSpan.Zero)
        {
            return false;
        }

        var now = (await metadata.CheckTimeAsync(time.GetUtcNow(), cancellationToken)).Earliest;
        var idleSince = now - lease;
        var uploads = await ListExpiredAsync(idleSince, cancellationToken);
        var reaped = 0;
        var failure = default(ExceptionDispatchInfo);
        foreach (var (bucket, upload) in uploads)
        {
            var abort = new AbortUpload
            {
                Time = now,
                Bucket = bucket,
                BucketId = upload.BucketId,
                Key = upload.Key,
                UploadId = upload.UploadId,
                OnlyIfIdleSince = idleSince,
                Event = events?.Describe(EventTypes.MultipartAborted),
            };
            try
            {
                reaped += (await metadata.ExecuteAsync(abort, cancellationToken)).IsDone ? 1 : 0;
                events?.OnCommitted(abort.Event);
            }
            catch (Exception e) when (!cancellationToken.IsCancellationRequested)
            {
                // An upload that always fails is listed first in every batch, and must not hold up the others.
                failure ??= ExceptionDispatchInfo.Capture(e);
            }
        }

        failure?.Throw();
        return reaped > 0 && uploads.Count == UploadsPerPass;
    }

    /// <summary>Deletes one batch of expired request results. Returns false when no expired results remain.</summary>
    /// <remarks>
    /// Applies only to metadata engines that several servers can share. Other engines delete expired results during writes.
    /// </remarks>
    public async ValueTask<bool> ForgetResultsAsync(CancellationToken cancellationToken) =>
        metadata.IsShared
        && await metadata.ExecuteAsync(
            new ForgetExpiredResults
            {
                Time = (await metadata.CheckTimeAsync(time.GetUtcNow(), cancellationToken)).Earliest,
            },
            cancellationToken
        );

    // The client was given the rule's date in x-amz-abort-date.
    private static bool IsLeftToRule(BucketRecord bucket, UploadRecord upload) =>
        LifecycleConfiguration.Document.Find(bucket) is { } rules
        && LifecycleEvaluator.FindAbort(rules, upload.Key, upload.InitiatedAt, LifecycleCalendar.Real) is not null;

    // The uploads that are left to a rule are listed again in every pass, so the listing grows until it gets past them.
    private async ValueTask<List<(string Bucket, UploadRecord Upload)>> ListExpiredAsync(
        DateTimeOffset idleSince,
        CancellationToken cancellationToken
    )
    {
        for (var limit = UploadsPerPass; ; limit *= 4)
        {
            var idle = await metadata.ListIdleUploadsAsync(idleSince, limit, cancellationToken);
            if (idle.IsEmpty)
            {
                return [];
            }

            var ids = idle.Select(upload => upload.BucketId).ToHashSet();
            var buckets = await metadata
                .EnumerateBucketsAsync(cancellationToken)
                .Where(bucket => ids.Contains(bucket.BucketId))
                .ToDictionaryAsync(bucket => bucket.BucketId, cancellationToken: cancellationToken);
            var expired = idle.Where(upload =>
                    buckets.TryGetValue(upload.BucketId, out var bucket) && !IsLeftToRule(bucket, upload)
                )
                .Take(UploadsPerPass)
                .Select(upload => (buckets[upload.BucketId].Name, upload))
                .ToList();
            if (expired.Count == UploadsPerPass || idle.Length < limit)
            {
                return expired;
            }
        }
    }
}

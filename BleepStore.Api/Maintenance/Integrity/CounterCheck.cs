using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;

namespace BleepStore.Api.Maintenance.Integrity;

/// <summary>
/// Compares a bucket's stored object and byte counts with totals from a scan of its versions. The scan is not atomic, so a mismatch is
/// reported only if no write occurred during it. On a continuously busy store, the bucket is skipped.
/// </summary>
internal sealed class CounterCheck(FsckScope scope)
{
    private const int Attempts = 3;

    // A write can become visible to queries just before PublishedSequence advances, so wait before concluding that no write occurred.
    private static readonly TimeSpan PublishDelay = TimeSpan.FromMilliseconds(100);

    public static BucketCounters Add(BucketCounters sum, ListedVersion row)
        => new(sum.Objects + (row is { IsLatest: true, Version.IsDeleteMarker: false } ? 1 : 0), sum.Bytes + row.Version.Size);

    /// <summary>Compares the counters with totals from a scan that started at <paramref name="sequence"/>.</summary>
    public async ValueTask VerifyAsync(BucketRecord bucket, BucketCounters sum, long sequence, CancellationToken cancellationToken)
    {
        for (var attempt = 1; ; attempt++)
        {
            var counters = await scope.Metadata.CountAsync(bucket.BucketId, cancellationToken);
            if (counters == sum)
            {
                return;
            }

            await Task.Delay(PublishDelay, scope.Time, cancellationToken);
            if (scope.Metadata.PublishedSequence == sequence)
            {
                await ReportAsync(bucket, counters, sum, cancellationToken);
                return;
            }

            if (attempt == Attempts)
            {
                scope.Run.CountSkipped();
                return;
            }

            sequence = scope.Metadata.PublishedSequence;
            sum = await SumAsync(bucket, cancellationToken);
        }
    }

    private async ValueTask<BucketCounters> SumAsync(BucketRecord bucket, CancellationToken cancellationToken)
    {
        var sum = default(BucketCounters);
        await foreach (var page in scope.Scanner.VersionsAsync(bucket.BucketId, cancellationToken))
        {
            sum = page.Aggregate(sum, Add);
        }

        return sum;
    }

    private async ValueTask ReportAsync(BucketRecord bucket, BucketCounters counters, BucketCounters sum, CancellationToken cancellationToken)
    {
        var isRepaired = false;
        if (scope.Settings.MayRepair)
        {
            var adjust = new AdjustCounters
            {
                Time = scope.Time.GetUtcNow(),
                BucketId = bucket.BucketId,
                Objects = sum.Objects - counters.Objects,
                Bytes = sum.Bytes - counters.Bytes,
            };
            await scope.Metadata.ExecuteAsync(adjust, cancellationToken);
            isRepaired = await scope.Metadata.CountAsync(bucket.BucketId, cancellationToken) == sum;
        }

        var detail = $"counters show {counters.Objects} objects and {counters.Bytes} bytes, but found {sum.Objects} objects and {sum.Bytes} bytes";
        scope.Run.Report(new Finding(FindingKind.CountersWrong, new ObjectLocation(bucket.Name, Key: null), detail, Blob: null, isRepaired));
    }
}

using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Storage;
using BleepStore.Storage.Local;

namespace BleepStore.Maintenance.Compression;

/// <summary>
/// Makes one pass over a bucket that has a compression setting. The versions themselves are the queue, and each commit is conditional, so a
/// pass can be interrupted, repeated, or run on two servers.
/// </summary>
internal sealed class CompressionPass(
    IMetadataStore metadata,
    CompressionScan scan,
    VersionRewriter rewriter,
    CompressionLimits limits,
    ClientTraffic clients,
    TimeProvider time
)
{
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(2);

    /// <summary>Rewrites the versions up to a modification time, and returns a new count. Removes the setting once nothing is compressed.</summary>
    /// <param name="onProgress">Receives the report every few seconds, and returns false to end the pass.</param>
    public async Task<BucketCount> RunAsync(
        BucketRecord bucket,
        DateTimeOffset newest,
        Func<CompressionReport, Task<bool>> onProgress,
        CancellationToken cancellationToken
    )
    {
        var compresses = BucketCompression.IsOn(bucket);
        var count = await scan.CountAsync(bucket, compresses, cancellationToken);
        if (count.OldestWaiting <= newest)
        {
            var progress = new PassProgress(count, compresses, limits);
            await SuperviseAsync(bucket, newest, progress, onProgress, cancellationToken);
            var result = progress.Report;
            count =
                result.Waiting == count.Report.Waiting && progress.IsStopped
                    ? count
                    : await scan.CountAsync(bucket, compresses, cancellationToken);
            count = count with { Report = count.Report.WithProblemsOf(result) };
        }

        if (!compresses && count.Report is { Compressed.Count: 0, UncollectedBlobs: 0 })
        {
            var removal = new SetBucketConfiguration
            {
                Time = time.GetUtcNow(),
                Bucket = bucket.Name,
                BucketId = bucket.BucketId,
                Name = BucketCompression.Configuration,
                Document = null,
                IfDocument = BucketCompression.Expanding,
            };
            await metadata.ExecuteAsync(removal, cancellationToken);
        }

        return count;
    }

    private async Task SuperviseAsync(
        BucketRecord bucket,
        DateTimeOffset newest,
        PassProgress progress,
        Func<CompressionReport, Task<bool>> onProgress,
        CancellationToken cancellationToken
    )
    {
        var setting = BucketCompression.Of(bucket);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task? work = null;
        try
        {
            while (work is not { IsCompleted: true })
            {
                cancellationToken.ThrowIfCancellationRequested();
                var pause = limits.FindPause(setting == BucketCompression.On);
                var current = await metadata.FindBucketAsync(bucket.Name, cancellationToken);
                var isInterrupted = pause is not null || BucketCompression.Of(current) != setting;
                if (isInterrupted || !await onProgress(progress.Report))
                {
                    progress.Stop(pause);
                    return;
                }

                work ??= RewriteAllAsync(bucket, newest, progress, stop.Token);
                await work.WaitAsync(ReportInterval, time, cancellationToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            await work;
        }
        finally
        {
            await stop.CancelAsync();
            await (work ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task RewriteAllAsync(
        BucketRecord bucket,
        DateTimeOffset newest,
        PassProgress progress,
        CancellationToken cancellationToken
    )
    {
        ClientTraffic.Current = clients;
        var due = scan.ListVersionsAsync(bucket, cancellationToken)
            .TakeWhile(_ => !progress.IsStopped)
            .Where(version => version.LastModified <= newest)
            .Where(version => version.UploadId is not null || progress.IsWaiting(version, version.Segments));
        var options = new ParallelOptions
        {
            MaxDegreeOfParallelism = VersionRewriter.CommitsAtOnce,
            CancellationToken = cancellationToken,
        };
        await Parallel.ForEachAsync(due, options, RewriteAsync);

        async ValueTask RewriteAsync(ObjectRecord version, CancellationToken token)
        {
            try
            {
                await rewriter.RewriteAsync(bucket, version, progress, token);
            }
            catch (CompressionPausedException e)
            {
                progress.Stop(e.Message);
            }
            catch (Exception e) when (e is StorageFullException or MetadataFullException)
            {
                progress.OnFull();
            }
            catch (Exception e)
                when (e is IOException or InvalidDataException or UnauthorizedAccessException
                    && !token.IsCancellationRequested
                )
            {
                var action = BucketCompression.IsOn(bucket) ? "compress" : "expand";
                progress.OnFailed(
                    LogText.EscapeControls(
                        $"Failed to {action} {bucket.Name}/{version.Key} (version {version.VersionId}): {e.Message}"
                    )
                );
            }
        }
    }
}

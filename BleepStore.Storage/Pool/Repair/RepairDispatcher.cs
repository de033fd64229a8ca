using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Threading.Channels;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool.Disks;
using Microsoft.Extensions.Logging;

namespace BleepStore.Storage.Pool.Repair;

/// <summary>
/// Has each <see cref="RepairJob"/> run by the node that receives its shard, at <see cref="PoolOptions.RepairBytesPerSecond"/> per node. The
/// leader runs the jobs of a node that cannot, at the leader's own rate (ADR 42). Thread-safe.
/// </summary>
internal sealed partial class RepairDispatcher(PoolContext pool, BlobRepairer repairer)
{
    // Lets the other nodes continue while several consecutive jobs belong to one node.
    private const int QueuedJobsPerNode = 32;
    private const string ThisNode = "";

    private static readonly TimeSpan Burst = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MinDelay = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan MaxDelayPerJob = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan TakeoverTime = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<string, BandwidthLimiter> _limiters = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, long> _failedAt = new(StringComparer.Ordinal);
    private long _repairsSent;

    /// <summary>The number of repairs that this node has started, on any node.</summary>
    public long RepairsStarted => repairer.RepairsStarted + Interlocked.Read(ref _repairsSent);

    /// <summary>Calls <paramref name="run"/> for each job, within the concurrency and rate limits of the job's node.</summary>
    /// <param name="jobs">The jobs. Only a bounded number is read ahead.</param>
    /// <param name="mayContinue">Returns false to drop the jobs that have not started. Called concurrently.</param>
    /// <param name="run">Calls <see cref="RunAsync"/> and handles the result.</param>
    /// <param name="cancellationToken">Also cancels the running jobs.</param>
    public async Task ForEachAsync(
        IAsyncEnumerable<RepairJob> jobs,
        Func<ValueTask<bool>> mayContinue,
        Func<RepairJob, CancellationToken, ValueTask> run,
        CancellationToken cancellationToken
    )
    {
        var queues = new Dictionary<string, Channel<RepairJob>>(StringComparer.Ordinal);
        var workers = new List<Task>();
        try
        {
            await foreach (var job in jobs.TakeWhile((_, _) => mayContinue()).WithCancellation(cancellationToken))
            {
                var node = FindRemote(job)?.Status.Node ?? ThisNode;
                if (!queues.TryGetValue(node, out var queue))
                {
                    queues[node] = queue = Channel.CreateBounded<RepairJob>(QueuedJobsPerNode);
                    workers.Add(WorkAsync(node, queue));
                }

                await queue.Writer.WriteAsync(job, cancellationToken);
            }
        }
        catch (ChannelClosedException)
        {
            // A worker has failed, and its exception is thrown below.
        }
        finally
        {
            foreach (var queue in queues.Values)
            {
                queue.Writer.TryComplete();
            }

            await Task.WhenAll(workers);
        }

        async Task WorkAsync(string node, Channel<RepairJob> queue)
        {
            // Few jobs transfer data, which bounds the memory and the queues of the source disks. Many wait for syncs, which they then share.
            using var transfers = new SemaphoreSlim(BlobRepairer.MaxConcurrentBlobs);
            var concurrency = new ParallelOptions
            {
                MaxDegreeOfParallelism = LocalObjectStorage.MaxConcurrentReplacements,
                CancellationToken = cancellationToken,
            };
            try
            {
                await Parallel.ForEachAsync(
                    AdmitAsync(node, queue, transfers, mayContinue, cancellationToken),
                    concurrency,
                    (job, token) => RunAdmittedAsync(job, transfers, run, token)
                );
            }
            finally
            {
                queue.Writer.TryComplete();
            }
        }
    }

    /// <inheritdoc cref="BlobRepairer.RunAsync"/>
    public async ValueTask<bool> RunAsync(RepairJob job, CancellationToken cancellationToken)
    {
        if (FindRemote(job) is { } disk)
        {
            try
            {
                Interlocked.Add(ref _repairsSent, job.Source.IsNone ? 1 : 0);
                return await disk.RunAsync(job, cancellationToken);
            }
            catch (IOException e)
            {
                // A node that cannot reach the metadata can still receive shards.
                LogTakeover(
                    pool.Logger,
                    HasFailed(disk.Status.Node) ? LogLevel.Debug : LogLevel.Information,
                    disk.Status.Node,
                    e.Message
                );
                _failedAt[disk.Status.Node] = pool.Time.GetTimestamp();
            }
        }

        return await repairer.RunAsync(job, cancellationToken);
    }

    private static async ValueTask RunAdmittedAsync(
        RepairJob job,
        SemaphoreSlim transfers,
        Func<RepairJob, CancellationToken, ValueTask> run,
        CancellationToken cancellationToken
    )
    {
        var hasEnded = false;
        try
        {
            await run(job with { OnSent = EndTransfer }, cancellationToken);
        }
        finally
        {
            EndTransfer();
        }

        void EndTransfer()
        {
            if (!Interlocked.Exchange(ref hasEnded, true))
            {
                transfers.Release();
            }
        }
    }

    private IRemoteDisk? FindRemote(RepairJob job) =>
        pool.Layout.Find(job.Target) is IRemoteDisk { RunsRepairs: true } disk && !HasFailed(disk.Status.Node)
            ? disk
            : null;

    private bool HasFailed(string node) =>
        _failedAt.TryGetValue(node, out var at) && pool.Time.GetElapsedTime(at) < TakeoverTime;

    /// <summary>Returns each job once it may start. The job then holds one of the <paramref name="transfers"/>.</summary>
    private async IAsyncEnumerable<RepairJob> AdmitAsync(
        string node,
        ChannelReader<RepairJob> jobs,
        SemaphoreSlim transfers,
        Func<ValueTask<bool>> mayContinue,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        await foreach (var job in jobs.ReadAllAsync(cancellationToken))
        {
            await transfers.WaitAsync(cancellationToken);
            if (await WaitForRateAsync(node, job, mayContinue, cancellationToken))
            {
                yield return job;
            }
            else
            {
                transfers.Release();
            }
        }
    }

    /// <summary>Returns false if the job must be dropped.</summary>
    private async ValueTask<bool> WaitForRateAsync(
        string node,
        RepairJob job,
        Func<ValueTask<bool>> mayContinue,
        CancellationToken cancellationToken
    )
    {
        while (await mayContinue())
        {
            JobState.Current?.ReportProgress();
            if (TryReserve(node, job.Blob.Length, out var wait))
            {
                return true;
            }

            await Task.Delay(
                TimeSpan.FromTicks(Math.Clamp(wait.Ticks, MinDelay.Ticks, Burst.Ticks)),
                pool.Time,
                cancellationToken
            );
        }

        return false;
    }

    private bool TryReserve(string node, long bytes, out TimeSpan wait)
    {
        var rate = pool.Options.RepairBytesPerSecond;
        return _limiters
            .GetOrAdd(node, _ => new BandwidthLimiter(rate, pool.Time, Burst, startsWithBurst: true))
            .TryReserve((long)Math.Min(bytes, rate * MaxDelayPerJob.TotalSeconds), out wait);
    }

    [LoggerMessage(
        EventId = 7150,
        Message = "Node {Node} failed to rebuild a shard, so this node rebuilds its shards for the next minute: {Reason}"
    )]
    private static partial void LogTakeover(ILogger logger, LogLevel level, string node, string reason);
}

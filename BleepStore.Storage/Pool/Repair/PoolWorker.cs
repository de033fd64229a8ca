using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Status;
using Microsoft.Extensions.Logging;

namespace BleepStore.Storage.Pool.Repair;

/// <summary>
/// Runs a pool's background tasks. Every node watches the pool map for changes, records damaged shards, and deletes unneeded shards from
/// its own disks. Only one node, the maintenance leader, plans repairs and moves, and the node that receives a shard runs them. It is safe
/// for a former leader to keep repairing for a while after a new leader has taken over.
/// </summary>
/// <param name="mayDelete">
/// Returns false if deleting shards is unsafe, because the metadata may be outdated or may belong to another copy of the store.
/// </param>
internal sealed partial class PoolWorker(PoolObjectStorage pool, Func<bool> isLeader, Func<CancellationToken, ValueTask<bool>> mayDelete)
{
    // A task that finds nothing to do pauses for this many times its run time. An idle task therefore uses at most 5% of a core.
    private const int IdleFactor = 20;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Often = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan SlowInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan FirstSurplusScan = TimeSpan.FromHours(1);
    private static readonly TimeSpan SurplusScanInterval = TimeSpan.FromDays(7);
    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(10);

    private readonly PoolContext _context = pool.Context;
    private readonly PoolSurvey _survey = new(pool.Context);
    private readonly RepairQueue _repairs = new(pool.Context, pool.Dispatcher);
    private readonly Rebalancer _rebalancer = new(pool.Context, pool.Dispatcher);
    private readonly ShardRescue _rescue = new(pool.Context);
    private readonly ShardReleaser _releaser = new(pool.Context, pool.Damage, mayDelete);
    private long? _mapReadAt;

    /// <summary>The tasks that change the disks start when this task completes.</summary>
    public Task Hold { get; init; } = Task.CompletedTask;

    /// <summary>Runs until canceled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await Task.Yield();
        var tasks = new List<Task>
        {
            RepeatAsync("disk monitoring", Often, MonitorAsync, cancellationToken),
            RepeatAsync("repair queue count", Often, Plain(pool.Census.CountQueueAsync), cancellationToken),
            RepeatAsync("search for missing shards", Often, pool.Inventory.RunPassAsync, cancellationToken),
            RepeatAsync("offline blob count", SlowInterval, Plain(pool.Census.CountOfflineAsync), cancellationToken),
        };
        await Hold.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_context.Options.IsReadOnly && Hold.IsCompleted)
        {
            _context.DiskSet.AcceptRepairs(pool.Repairer.RunAsync);
            tasks.AddRange(
                RepeatAsync("damage recording", Often, Plain(async token => await pool.Damage.FlushAsync(token)), cancellationToken),
                RepeatAsync("recording of disk generations", Often, Plain(pool.Inventory.RecordGenerationsAsync), cancellationToken),
                RepeatAsync("placement check", Often, AsLeader(_survey.RunStepAsync), cancellationToken),
                RepeatAsync("repair", Often, AsLeader(token => _repairs.RunPassAsync(isLeader, token)), cancellationToken),
                RepeatAsync("rebalancing", SlowInterval, AsLeader(RebalanceAsync), cancellationToken),
                RepeatAsync("search for lost shards", SlowInterval, AsLeader(_rescue.RunPassAsync), cancellationToken),
                RepeatAsync("check of removed nodes", Often, AsLeader(pool.Vacancies.RunPassAsync), cancellationToken),
                RepeatAsync("drain check", Often, AsLeader(Plain(pool.Supervisor.CompleteDrainsAsync)), cancellationToken),
                RepeatAsync("shard deletion", 2 * Often, _releaser.RunPassAsync, cancellationToken),
                FindSurplusAsync(cancellationToken));
        }

        await Task.WhenAll(tasks).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _context.DiskSet.AcceptRepairs(run: null);
    }

    /// <summary>Runs each task once, except the slow scans. Returns true if more work may remain.</summary>
    public async ValueTask<bool> RunOnceAsync(CancellationToken cancellationToken)
    {
        var map = _context.Layout.Map;
        await MonitorAsync(cancellationToken);
        await pool.Damage.FlushAsync(cancellationToken);
        var hasProgress = false;
        if (isLeader())
        {
            hasProgress = await pool.Vacancies.RunPassAsync(cancellationToken);
            hasProgress |= await _survey.RunStepAsync(cancellationToken) | await _repairs.RunPassAsync(isLeader, cancellationToken);
            hasProgress |= await _rescue.RunPassAsync(cancellationToken) | await RebalanceAsync(cancellationToken);
            await pool.Supervisor.CompleteDrainsAsync(cancellationToken);
        }

        hasProgress |= await _releaser.RunPassAsync(cancellationToken);
        await pool.Census.CountQueueAsync(cancellationToken);
        return hasProgress || !ReferenceEquals(map, _context.Layout.Map);
    }

    private static Func<CancellationToken, ValueTask<bool>> Plain(Func<CancellationToken, ValueTask> task) => async token =>
    {
        await task(token);
        return false;
    };

    private Func<CancellationToken, ValueTask<bool>> AsLeader(Func<CancellationToken, ValueTask<bool>> task) => async token => isLeader() && await task(token);

    private async ValueTask<bool> MonitorAsync(CancellationToken cancellationToken)
    {
        pool.Supervisor.Observe();
        if (await MustReadMapAsync(cancellationToken))
        {
            await _context.RefreshAsync(cancellationToken);
            _mapReadAt = _context.Time.GetTimestamp();
        }

        if (isLeader())
        {
            await pool.Supervisor.UpdateStatesAsync(cancellationToken);
        }

        return false;
    }

    // The map lists every disk. In a large cluster, the other nodes usually read only its epoch, which covers the changes of placement.
    private async ValueTask<bool> MustReadMapAsync(CancellationToken cancellationToken)
    {
        var (map, stretch) = (_context.Layout.Map, PollingScale.StretchOf(_context.DiskSet.Nodes.Length));
        return stretch == 1 || isLeader() || _mapReadAt is not { } readAt || _context.Time.GetElapsedTime(readAt) >= stretch * Often
            || !ReferenceEquals(DiskRegistration.Apply(map, _context.DiskSet), map)
            || await _context.Catalog.ReadEpochAsync(cancellationToken) != map.Epoch;
    }

    private ValueTask<bool> RebalanceAsync(CancellationToken cancellationToken) => _rebalancer.RunPassAsync(isLeader, cancellationToken);

    private async Task FindSurplusAsync(CancellationToken cancellationToken)
    {
        for (var delay = FirstSurplusScan; ;)
        {
            await Task.Delay(delay, _context.Time, cancellationToken);
            try
            {
                await _releaser.FindSurplusAsync(cancellationToken);
                delay = SurplusScanInterval;
            }
            catch (Exception e) when (!cancellationToken.IsCancellationRequested)
            {
                LogFailed(_context.Logger, "scan for surplus shards", e);
                delay = FirstSurplusScan;
            }
        }
    }

    /// <summary>Repeats a task. It runs again soon if it made progress, if the state of a disk has changed, or if a repair has ended.</summary>
    private async Task RepeatAsync(string name, TimeSpan interval, Func<CancellationToken, ValueTask<bool>> task, CancellationToken cancellationToken)
    {
        var time = _context.Time;
        long? warnedAt = null;
        var previous = TimeSpan.Zero;
        while (true)
        {
            var (started, fingerprint, pause) = (time.GetTimestamp(), Fingerprint(), interval);
            try
            {
                var hasProgress = await task(cancellationToken);

                // Use the shorter of the last two runs, so that a single slow metadata query does not cause a long pause.
                var elapsed = time.GetElapsedTime(started);
                pause = hasProgress ? TimeSpan.Zero : interval + (IdleFactor * (elapsed < previous ? elapsed : previous));
                previous = hasProgress ? TimeSpan.Zero : elapsed;
            }
            catch (Exception e) when (!cancellationToken.IsCancellationRequested)
            {
                if (warnedAt is not { } last || time.GetElapsedTime(last) >= WarningInterval)
                {
                    warnedAt = time.GetTimestamp();
                    LogFailed(_context.Logger, name, e);
                }
            }

            var ended = time.GetTimestamp();
            do
            {
                await Task.Delay(Tick, time, cancellationToken);
            }
            while (time.GetElapsedTime(ended) < pause && Fingerprint() == fingerprint);
        }

        // A scan of a long repair queue earns a pause of minutes, which must not delay the end of a drain or rebuild.
        (int, int) Fingerprint() => (_context.Layout.Fingerprint, _context.Progress.Completions);
    }

    [LoggerMessage(4897, LogLevel.Warning, "Background {Name} failed and will be retried")]
    private static partial void LogFailed(ILogger logger, string name, Exception exception);
}

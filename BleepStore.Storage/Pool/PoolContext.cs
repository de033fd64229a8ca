using System.Collections.Immutable;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Repair;
using Microsoft.Extensions.Logging;

namespace BleepStore.Storage.Pool;

/// <summary>The state that all parts of a pool share: its disks, its view of the metadata and the latest known pool map. Thread-safe.</summary>
internal sealed partial class PoolContext(
    IDiskSet disks,
    IPoolCatalog catalog,
    PoolOptions options,
    TimeProvider time,
    ILogger logger
)
{
    private readonly Lock _lock = new();
    private volatile PoolLayout _layout = new(PoolMap.Empty, disks.Disks, disks.Nodes);
    private string? _mapText;
    private long _readsStarted;
    private long _readApplied;
    private long _releaseCutoffTicks = DateTimeOffset.MaxValue.UtcTicks;

    public IDiskSet DiskSet => disks;

    public IPoolCatalog Catalog => catalog;

    public PoolOptions Options => options;

    public TimeProvider Time => time;

    public ILogger Logger => logger;

    public RepairProgress Progress { get; } = new(time);

    public ReleaseClock ReleaseClock { get; } = new(time);

    public SkipBudget Skips { get; } = new();

    public RunningWrites Writes { get; } = new(time);

    /// <summary>Uses the system's clock, because it divides the time of real disks.</summary>
    public ClientTraffic Clients { get; } = new(TimeProvider.System);

    /// <summary>
    /// The cutoff time for deleting shards. A shard is kept if its deletion was queued after this time, because the latest metadata
    /// snapshot may still refer to the shard.
    /// </summary>
    public DateTimeOffset ReleaseCutoff
    {
        get => new(Volatile.Read(ref _releaseCutoffTicks), TimeSpan.Zero);
        set => Volatile.Write(ref _releaseCutoffTicks, value.UtcTicks);
    }

    public PoolLayout Layout
    {
        get
        {
            var layout = _layout;
            if (layout.Disks == disks.Disks && layout.Nodes.AsSpan().SequenceEqual(disks.Nodes.AsSpan()))
            {
                return layout;
            }

            lock (_lock)
            {
                return _layout = new PoolLayout(_layout.Map, disks.Disks, disks.Nodes);
            }
        }
    }

    /// <summary>
    /// How long a request waits for offline disks. Zero on a single node. In a cluster, this is as long as a request waits for unavailable
    /// metadata.
    /// </summary>
    public TimeSpan RetryTimeout => disks.Nodes.Length > 1 ? options.PeerTimeout : TimeSpan.Zero;

    /// <summary>
    /// Returns the random seed for choosing a blob's disks. The seed depends on the time, so that a retry can choose other disks.
    /// </summary>
    public ulong SeedFor(BlobId blob) => blob.Sequence ^ ((ulong)time.GetUtcNow().ToUnixTimeMilliseconds() << 20);

    /// <summary>Rereads the pool map and applies a change to it. Retries if another node changes the map in between.</summary>
    /// <param name="change">Returns the new map. To change nothing, it returns the map that it was given.</param>
    public async ValueTask<PoolLayout> UpdateAsync(Func<PoolMap, PoolMap> change, CancellationToken cancellationToken)
    {
        while (true)
        {
            var (text, map) = await ReadAsync(cancellationToken);
            var changed = options.IsReadOnly ? map : change(map);
            if (ReferenceEquals(changed, map))
            {
                return Layout;
            }

            changed = changed.Succeed(map, disks.Nodes);
            changed =
                changed.Epoch == map.Epoch
                    ? changed
                    : changed with
                    {
                        IsSurveyLimited = SurveyScope.IsLimited(map, changed, disks.Nodes),
                    };
            ImmutableArray<DiskId> open = [.. changed.Disks.Where(entry => entry.IsOpen).Select(entry => entry.Id)];
            if (await catalog.UpdateMapAsync(text, changed.ToString(), changed.Epoch, open, cancellationToken))
            {
                if (changed.Floor?.DescribeDrop(map.Floor ?? default) is { } drop)
                {
                    LogToleranceDropped(logger, drop);
                }

                await ReadAsync(cancellationToken);
                return Layout;
            }
        }
    }

    /// <summary>Rereads the pool map and adds any newly found disks to it.</summary>
    public ValueTask<PoolLayout> RefreshAsync(CancellationToken cancellationToken) =>
        UpdateAsync(map => DiskRegistration.Apply(map, disks), cancellationToken);

    private async ValueTask<(string? Text, PoolMap Map)> ReadAsync(CancellationToken cancellationToken)
    {
        var number = Interlocked.Increment(ref _readsStarted);
        var text = await catalog.ReadMapAsync(cancellationToken);
        lock (_lock)
        {
            var map =
                text == _mapText ? _layout.Map
                : text is null ? PoolMap.Empty
                : PoolMap.Parse(text);

            // A slow read must not replace the result of a read that started later.
            if (number > _readApplied)
            {
                _layout = text == _mapText ? _layout : new PoolLayout(map, disks.Disks, disks.Nodes);
                _readApplied = number;
                _mapText = text;
            }

            return (text, map);
        }
    }

    [LoggerMessage(
        6200,
        LogLevel.Warning,
        "Redundancy reduced by a change of the disks or the erasure code: the object data now survives {Drop}"
    )]
    private static partial void LogToleranceDropped(ILogger logger, string drop);
}

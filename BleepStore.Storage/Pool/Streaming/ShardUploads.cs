using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Repair;

namespace BleepStore.Storage.Pool.Streaming;

/// <summary>
/// Feeds the stripes of one blob to its target disks, and drops targets that lag behind the others. A stripe consists of one block from
/// each shard. The only caller is <see cref="ShardWriter"/>, which encodes the stripes.
/// </summary>
/// <remarks>Lag is measured between targets on the same stripe, so time spent waiting for the client never counts.</remarks>
internal sealed class ShardUploads : IAsyncDisposable
{
    // The slowest rate at which a healthy disk is assumed to sync a shard.
    private const double SyncBytesPerSecond = 64 << 20;

    private static readonly TimeSpan MaxLag = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxSlowNodeLag = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(200);

    private readonly Wakeup _progress = new(resumeInline: false);
    private readonly List<ShardUpload> _uploads;
    private readonly StripeRing _ring;
    private readonly int _width;
    private readonly Action<ShardUpload> _start;
    private readonly Func<IReadOnlyList<bool>, bool> _isEnough;
    private readonly TimeProvider _time;
    private readonly long[] _publishedAt;
    private long _completedAt;
    private bool _isStarted;
    private ITimer? _timer;
    private volatile bool _isCheckDue;

    /// <summary>Prepares one upload for each target.</summary>
    /// <param name="start">Starts an upload. It is not called until the first <see cref="Publish"/>.</param>
    public ShardUploads(
        IReadOnlyList<IDisk?> targets,
        StripeRing ring,
        Action<ShardUpload> start,
        Func<IReadOnlyList<bool>, bool> isEnough,
        TimeProvider time
    )
    {
        _ring = ring;
        _width = targets.Count;
        _start = start;
        _isEnough = isEnough;
        _time = time;
        _publishedAt = new long[ring.Depth];
        _uploads = new List<ShardUpload>(targets.Count);
        for (var index = 0; index < targets.Count; index++)
        {
            if (targets[index] is { } disk)
            {
                var isFirstLocal = disk is ILocalDisk && !_uploads.Exists(static upload => upload.IsFirstLocal);
                _uploads.Add(new ShardUpload(disk, index, ring, _progress, time) { IsFirstLocal = isFirstLocal });
                disk.Pace?.OnWriteStarted();
            }
        }
    }

    /// <summary>Returns true if the write may leave out a node that is slow, but has not stalled.</summary>
    public Func<bool>? MaySkip { get; init; }

    public bool HasTargets => _uploads.Exists(static upload => upload.Failure is null);

    /// <summary>Publishes the stripes up to a position (an offset in each shard), which allows the targets to read them.</summary>
    public void Publish(long position, bool isComplete)
    {
        _completedAt = _time.GetTimestamp();
        for (var at = _ring.Published; at < position; at += Frames.Size)
        {
            _publishedAt[_ring.PlaceOf(at)] = _completedAt;
        }

        _ring.Publish(position, isComplete);
        _uploads.ForEach(_isStarted ? static upload => upload.Resume() : _start);
        _isStarted = true;
    }

    /// <summary>Releases the stripes that all remaining targets have read.</summary>
    public void ReleaseStripes() => _ring.Release(Slowest());

    /// <summary>
    /// Waits until every target has reached <paramref name="goal"/>, failed or been dropped. The goal is either the end of a published
    /// stripe or <see cref="ShardUpload.Stored"/>.
    /// </summary>
    public async ValueTask WaitAsync(long goal, CancellationToken cancellationToken)
    {
        foreach (var upload in _uploads)
        {
            upload.Goal = goal;
        }

        // Discard any lag check that the timer requested before this wait. A target may be dropped only while the write is waiting for it.
        _isCheckDue = false;
        await using var registration = _progress.SignalOn(cancellationToken);
        while (Slowest() < goal)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (_isCheckDue)
            {
                _isCheckDue = false;
                ComparePeers();
                DropLaggards(goal);
                continue;
            }

            _timer ??= _time.CreateTimer(
                static state => ((ShardUploads)state!).RequestCheck(),
                this,
                CheckInterval,
                CheckInterval
            );
            await _progress.WaitAsync();
        }
    }

    /// <summary>Tells each peer's <see cref="NodePace"/> how its upload compares with the median upload to the peers.</summary>
    public void ComparePeers()
    {
        if (_uploads.Count(IsComparable) < 2)
        {
            return;
        }

        var peers = _uploads.Where(IsComparable).OrderBy(static upload => upload.BusyTime).ToList();
        var median = peers.ElementAtOrDefault((peers.Count - 1) / 2);
        foreach (var upload in peers)
        {
            // The disks of one node say nothing about each other's link.
            var other = upload.Disk.Pace == median!.Disk.Pace ? upload : median;
            upload.Disk.Pace!.OnCompared(_ring.Published, upload.BusyTime, other.BusyTime);
        }

        static bool IsComparable(ShardUpload upload) => upload is { Failure: null, Disk.Pace: not null };
    }

    public ShardWrite ToResult(long length)
    {
        var slots = new Slot[_width];
        Array.Fill(slots, Slot.Missing);
        foreach (var upload in _uploads)
        {
            slots[upload.Index] = upload.Slot;
        }

        return new ShardWrite(
            length,
            [.. slots],
            [.. _uploads.Select(static upload => upload.Failure).OfType<Exception>()]
        );
    }

    /// <summary>Fails all unfinished uploads, and briefly waits for the disks to remove their temporary files.</summary>
    public async Task AbortAsync(Exception reason)
    {
        _uploads.ForEach(upload => upload.Drop(reason));
        await Task.WhenAll(_uploads.Select(static upload => upload.Completion))
            .WaitAsync(MaxLag, _time, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public ValueTask DisposeAsync()
    {
        _uploads.ForEach(static upload => upload.Disk.Pace?.OnWriteEnded());
        return _timer?.DisposeAsync() ?? ValueTask.CompletedTask;
    }

    private void RequestCheck()
    {
        _isCheckDue = true;
        _progress.Signal();
    }

    private long Slowest()
    {
        var slowest = ShardUpload.Stored;
        foreach (var upload in _uploads)
        {
            slowest = upload.Failure is null ? Math.Min(slowest, upload.Reached) : slowest;
        }

        return slowest;
    }

    private void DropLaggards(long goal)
    {
        var isAhead = new bool[_width];
        long? lastArrival = null;
        foreach (var upload in _uploads)
        {
            if (upload.Failure is null && upload.Reached >= goal)
            {
                isAhead[upload.Index] = true;
                lastArrival = Math.Max(lastArrival ?? long.MinValue, upload.TimeOf(goal));
            }
        }

        if (lastArrival is not { } arrival)
        {
            return;
        }

        // If the other targets were slow too, the cause is probably load. The allowed lag therefore grows with the time that those targets took.
        var isSync = goal == ShardUpload.Stored;
        var othersTook = _time.GetElapsedTime(isSync ? _completedAt : _publishedAt[_ring.PlaceOf(goal - 1)], arrival);
        var limit = MaxLag + (2 * othersTook) + TimeSpan.FromSeconds(isSync ? _ring.Published / SyncBytesPerSecond : 0);
        var hasSlowNode = _uploads.Exists(static upload => upload.Disk.Pace?.IsSlow == true);
        if ((_time.GetElapsedTime(arrival) < limit && !hasSlowNode) || !_isEnough(isAhead))
        {
            return;
        }

        foreach (var upload in _uploads)
        {
            if (
                !isAhead[upload.Index]
                && upload.Failure is null
                && upload.Reached < goal
                && upload.Disk is not ILocalDisk { IsWaking: true }
                && IsTooLate(upload, arrival, limit)
            )
            {
                upload.Drop(
                    new StorageUnavailableException(
                        $"Disk {upload.Disk.Id} fell behind the other disks during a write."
                    )
                );
            }
        }
    }

    private bool IsTooLate(ShardUpload upload, long othersArrivedAt, TimeSpan limit)
    {
        var lag = _time.GetElapsedTime(upload.FindLagStart(othersArrivedAt));
        if (upload.Disk.Pace?.IsSlow != true)
        {
            return lag >= limit;
        }

        // A slow node is a little late for every stripe, so its delays add up. If it may not be skipped, only a long stall drops it.
        upload.CausedDelay += CheckInterval;
        return (upload.CausedDelay >= MaxLag && MaySkip?.Invoke() == true) || lag >= limit + MaxSlowNodeLag;
    }
}

using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Repair;

namespace BleepStore.Storage.Pool.Streaming;

/// <summary>The data frames that a read needs from one stripe. A stripe consists of one block, called a frame, from each shard.</summary>
/// <param name="First">The index of the first data shard.</param>
/// <param name="Last">The index of the last data shard, inclusive.</param>
internal readonly record struct StripeRange(long Stripe, int First, int Last)
{
    public bool Contains(int shard) => shard >= First && shard <= Last;
}

/// <summary>
/// Chooses the shards to read for each stripe of a range, and falls back to other shards if a frame is damaged, unavailable or late.
/// </summary>
internal sealed class StripeFetcher : IAsyncDisposable
{
    /// <summary>The time after which a pending frame counts as late, and other shards are fetched in parallel.</summary>
    public static readonly TimeSpan HedgeDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>The same for later frames of an <see cref="IPacedContent"/>. A second shard would only double the traffic on a full link.</summary>
    public static readonly TimeSpan PacedHedgeDelay = TimeSpan.FromSeconds(10);

    private readonly Wakeup _changed = new(resumeInline: true);
    private readonly BlobId _blob;
    private readonly int _dataShards;
    private readonly StripeRange _last;
    private readonly Action<int> _onDamage;
    private readonly TimeProvider _time;
    private readonly ShardCursor[] _cursors;
    private readonly bool _hasLocalSubstitute;

    // Fetches end on other threads, so each decision is based on a snapshot of the cursors' states.
    private readonly FrameState[] _states;
    private readonly bool[] _isReported;
    private ITimer? _timer;
    private volatile bool _isTimerSet;

    /// <summary>Prepares to read a range, without opening any shard yet.</summary>
    /// <param name="last">The frames needed from the last stripe of the range.</param>
    public StripeFetcher(
        BlobId blob,
        long blobLength,
        Placement placement,
        Func<DiskId, IDisk?> findDisk,
        StripeRange last,
        Action<int> onDamage,
        TimeProvider time,
        bool isRepair
    )
    {
        _blob = blob;
        _dataShards = placement.DataShards;
        _last = last;
        _onDamage = onDamage;
        _time = time;
        _cursors = new ShardCursor[placement.Slots.Length];
        _states = new FrameState[_cursors.Length];
        _isReported = new bool[_cursors.Length];
        for (var index = 0; index < _cursors.Length; index++)
        {
            var slot = placement.Slots[index];
            _cursors[index] = new ShardCursor(
                index,
                slot,
                placement.ShardAt(index, blob, blobLength),
                slot.IsMissing ? null : findDisk(slot.Disk),
                _changed,
                time
            )
            {
                IsRepair = isRepair,
            };
        }

        _hasLocalSubstitute =
            Array.Exists(_cursors, cursor => cursor.Index < _dataShards && !cursor.IsLocal)
            && Array.Exists(_cursors, cursor =>
                cursor.Index >= _dataShards && cursor is { IsLocal: true, IsSuspect: false }
            );
    }

    public int Width => _cursors.Length;

    /// <summary>True if the latest fetch found that no shard exists.</summary>
    public bool IsAbsent => Count(FrameState.Absent) == Width;

    /// <summary>Returns a shard's cursor if the latest fetch read an intact frame from that shard, and null otherwise.</summary>
    public ShardCursor? FindIntact(int shard) => _states[shard] == FrameState.Intact ? _cursors[shard] : null;

    /// <summary>Fetches either the needed frames or enough frames to decode the stripe. Returns false if neither is possible.</summary>
    public async ValueTask<bool> FetchAsync(StripeRange needed, CancellationToken cancellationToken)
    {
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            TakeSnapshot(needed.Stripe);
            if (HasEnough(needed))
            {
                RememberBypassedDisks();
                return true;
            }

            var untilHedge = AvoidLateShards();
            if (CanReadWithoutDecoding(needed) ? StartNeeded(needed) : StartAny(needed))
            {
                continue;
            }

            if (Count(FrameState.Pending) == 0)
            {
                return false;
            }

            SetTimer(untilHedge);
            await using (_changed.SignalOn(cancellationToken))
            {
                await _changed.WaitAsync();
            }
        }
    }

    /// <summary>
    /// Returns the error for a fetch that failed. If a disk did not respond, the error does not report corruption, because that disk may hold an intact frame.
    /// </summary>
    public IOException ToException(long stripe)
    {
        var detail = FormattableString.Invariant(
            $"stripe {stripe} has {Count(FrameState.Intact)} readable shards and needs {_dataShards}"
        );
        return Array.IndexOf(_states, FrameState.Unavailable) is >= 0 and var index
            ? new StorageUnavailableException(
                $"Blob {_blob} cannot be read, because too many of its disks are offline or were replaced: {detail}.",
                innerException: _cursors[index].Failure
            )
            : new BlobCorruptException(_blob, detail, IsAbsent);
    }

    public async ValueTask DisposeAsync()
    {
        // Timer.DisposeAsync would wait for the callback, which may be running this method.
#pragma warning disable CA1849, VSTHRD103, MA0042
        _timer?.Dispose();
#pragma warning restore CA1849, VSTHRD103, MA0042
        foreach (var cursor in _cursors)
        {
            await cursor.DisposeAsync();
        }
    }

    private int Count(FrameState state)
    {
        var count = 0;
        foreach (var other in _states)
        {
            count += other == state ? 1 : 0;
        }

        return count;
    }

    private void TakeSnapshot(long stripe)
    {
        foreach (var cursor in _cursors)
        {
            _states[cursor.Index] = cursor.StateOf(stripe);
            if (cursor is { IsDamaged: true, IsSuspect: false } && !_isReported[cursor.Index])
            {
                _isReported[cursor.Index] = true;
                _onDamage(cursor.Index);
            }
        }
    }

    private bool HasEnough(StripeRange needed)
    {
        var hasNeeded = true;
        for (var shard = needed.First; shard <= needed.Last; shard++)
        {
            hasNeeded &= _states[shard] == FrameState.Intact;
        }

        return hasNeeded || Count(FrameState.Intact) >= _dataShards;
    }

    private bool IsLate(ShardCursor cursor) =>
        _states[cursor.Index] == FrameState.Pending && _time.GetElapsedTime(cursor.StartedAt) >= cursor.HedgeDelay;

    private void RememberBypassedDisks()
    {
        foreach (var cursor in _cursors)
        {
            if (IsLate(cursor))
            {
                SlowDisks.Add(cursor.Disk!, _time);
            }
        }
    }

    /// <summary>
    /// Marks the shards whose fetches are late. Returns the time until the next pending fetch becomes late, or null if there is no such
    /// fetch.
    /// </summary>
    private TimeSpan? AvoidLateShards()
    {
        TimeSpan? next = null;
        foreach (var cursor in _cursors)
        {
            if (_states[cursor.Index] != FrameState.Pending)
            {
                continue;
            }

            var left = cursor.HedgeDelay - _time.GetElapsedTime(cursor.StartedAt);
            if (left > TimeSpan.Zero)
            {
                next = next < left ? next : left;
            }
            else if (!cursor.IsAvoided)
            {
                cursor.IsAvoided = true;
                var node = cursor.Disk!.Status.Node;
                foreach (var other in _cursors)
                {
                    other.IsOnSlowNode |= other.Disk?.Status.Node == node;
                }
            }
        }

        return next;
    }

    private bool CanReadWithoutDecoding(StripeRange needed)
    {
        for (var shard = needed.First; shard <= needed.Last; shard++)
        {
            var isExpected =
                _states[shard] is FrameState.Untried or FrameState.Pending
                && _cursors[shard] is { IsAvoided: false, IsOutpaced: false, IsOffline: false };
            if (!isExpected && _states[shard] != FrameState.Intact)
            {
                return false;
            }
        }

        // Return false for a replicated blob. Any replica will do, so StartAny chooses the best one.
        return _dataShards > 1 && !PrefersLocalParity(needed);
    }

    /// <summary>
    /// Returns true if a local parity shard can replace a remote data shard, because decoding costs less than the transfer. A part of a
    /// stripe is read directly, because decoding needs a whole stripe.
    /// </summary>
    private bool PrefersLocalParity(StripeRange needed) =>
        _hasLocalSubstitute && needed.Last - needed.First + 1 == _dataShards;

    private bool StartNeeded(StripeRange needed)
    {
        // Remote requests go first, because a local read may block this thread.
        var hasStarted = false;
        foreach (var isLocal in (ReadOnlySpan<bool>)[false, true])
        {
            for (var shard = needed.First; shard <= needed.Last; shard++)
            {
                if (_states[shard] == FrameState.Untried && _cursors[shard].IsLocal == isLocal)
                {
                    _cursors[shard].Fetch(needed.Stripe, _last.Contains(shard) ? _last.Stripe : _last.Stripe - 1);
                    hasStarted = true;
                }
            }
        }

        return hasStarted;
    }

    /// <summary>
    /// Starts to fetch the best untried shard. Does nothing if enough frames to decode the stripe are intact or expected in time.
    /// </summary>
    private bool StartAny(StripeRange needed)
    {
        var expected = 0;
        ShardCursor? best = null;
        foreach (var cursor in _cursors)
        {
            var state = _states[cursor.Index];
            if (state == FrameState.Intact || (state == FrameState.Pending && !IsLate(cursor)))
            {
                expected++;
            }
            else if (state == FrameState.Untried && (best is null || RankOf(cursor, needed) < RankOf(best, needed)))
            {
                best = cursor;
            }
        }

        if (best is null || expected >= _dataShards)
        {
            return false;
        }

        best.Fetch(needed.Stripe, _last.Stripe);
        return true;
    }

    /// <summary>Returns a shard's rank, where lower is better. Each criterion outweighs all later ones.</summary>
    private int RankOf(ShardCursor cursor, StripeRange needed)
    {
        var rank = 0;
        var isNeeded =
            _dataShards > 1
            && (
                needed.Contains(cursor.Index)
                || (cursor is { IsLocal: true, IsSuspect: false } && PrefersLocalParity(needed))
            );
        foreach (
            var isWorse in (ReadOnlySpan<bool>)
                [
                    cursor.IsOffline,
                    cursor.IsOutpaced,
                    cursor.IsAvoided,
                    !isNeeded,
                    !cursor.IsAt(needed.Stripe),
                    cursor.IsOnSlowNode,
                    !cursor.IsLocal,
                    cursor.IsSuspect,
                ]
        )
        {
            rank = (2 * rank) + (isWorse ? 1 : 0);
        }

        return rank;
    }

    // Leave a running timer unchanged. It was set for an earlier fetch, so it fires no later than the current fetch needs. As a result, the
    // timer is rarely changed while the disks respond quickly.
    private void SetTimer(TimeSpan? delay)
    {
        if (delay is { } due && !_isTimerSet)
        {
            _isTimerSet = true;
            _timer ??= _time.CreateTimer(
                static state => ((StripeFetcher)state!).OnTimer(),
                this,
                Timeout.InfiniteTimeSpan,
                Timeout.InfiniteTimeSpan
            );
            _timer.Change(
                TimeSpan.FromMilliseconds(Math.Ceiling(Math.Min(due.TotalMilliseconds, HedgeDelay.TotalMilliseconds))),
                Timeout.InfiniteTimeSpan
            );
        }
    }

    private void OnTimer()
    {
        _isTimerSet = false;
        _changed.Signal();
    }
}

using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Repair;

namespace BleepStore.Storage.Pool.Streaming;

/// <summary>The result of fetching one frame of a shard.</summary>
internal enum FrameState
{
    /// <summary>The frame has not been requested, or is worth requesting again.</summary>
    Untried,
    Pending,
    Intact,
    Corrupt,

    /// <summary>The blob's locator names no disk for the shard, or the named disk confirmed that it lacks the shard.</summary>
    Absent,

    /// <summary>The disk is unknown or failed to answer.</summary>
    Unavailable,
}

/// <summary>
/// Fetches the frames (checksummed blocks) of one shard, one at a time and in ascending order. Frame n of every shard belongs to stripe n
/// of the blob. The cursor reads into its own buffer, so that the caller can continue with other shards while a fetch is pending.
/// </summary>
/// <param name="disk">The shard's disk, or null if the blob's locator names no disk or an unknown disk.</param>
/// <param name="fetched">Signaled when a fetch ends.</param>
internal sealed class ShardCursor(int index, Slot slot, Shard shard, IDisk? disk, Wakeup fetched, TimeProvider time)
    : IAsyncDisposable
{
    private volatile FrameState _state = InitialState(slot, disk);
    private bool _isExhausted = disk is null;
    private long _stripe = -1;
    private Task _fetch = Task.CompletedTask;
    private CancellationTokenSource? _abort;
    private Stream? _stream;
    private long _position;
    private long _end;
    private byte[]? _frame;
    private int _corruptFrames;

    public int Index => index;

    /// <summary>True if the frames are read for a repair or move, which no client waits for.</summary>
    public bool IsRepair { get; init; }

    public IDisk? Disk => disk;

    public bool IsLocal => disk is ILocalDisk;

    public bool IsSuspect => slot.IsSuspect;

    public bool IsOffline { get; } = disk is { Status.IsOnline: false };

    /// <summary>True if the shard was slow or failed repeatedly. Such a shard is used only if the other shards do not suffice.</summary>
    public bool IsAvoided { get; set; } = disk is not null && SlowDisks.Contains(disk, time);

    /// <summary>True if the disk's node has been slower than other nodes. Its shard is used only if theirs do not suffice.</summary>
    public bool IsOutpaced { get; } = disk?.Pace?.IsAvoidedByReads == true;

    /// <summary>True if another disk of the same node was slow.</summary>
    public bool IsOnSlowNode { get; set; }

    /// <summary>True if a frame was corrupt or the disk lacks the shard.</summary>
    public bool IsDamaged { get; private set; }

    /// <summary>The timestamp at which the latest fetch started.</summary>
    public long StartedAt { get; private set; }

    /// <summary>How long the latest fetch may take before it is late.</summary>
    public TimeSpan HedgeDelay { get; private set; }

    /// <summary>The latest error, if any.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>The buffer that holds the frame while its state is <see cref="FrameState.Intact"/>.</summary>
    public byte[] Frame => _frame!;

    /// <summary>Returns the state of a stripe's frame. The frame also counts as pending while an earlier frame is still being fetched.</summary>
    public FrameState StateOf(long stripe)
    {
        var state = _state;
        return state == FrameState.Pending || _isExhausted || _stripe == stripe ? state : FrameState.Untried;
    }

    /// <summary>Returns true if the open stream is positioned at the given stripe's frame. No fetch may be pending.</summary>
    public bool IsAt(long stripe) => _stream is not null && _position == stripe * Frames.Size && _position < _end;

    /// <summary>
    /// Starts to fetch an untried frame. If a new stream must be opened, its range ends with <paramref name="lastStripe"/>.
    /// </summary>
    public void Fetch(long stripe, long lastStripe)
    {
        _stripe = stripe;
        StartedAt = time.GetTimestamp();
        HedgeDelay =
            _stream is IPacedContent && IsAt(stripe) ? StripeFetcher.PacedHedgeDelay : StripeFetcher.HedgeDelay;
        _state = FrameState.Pending;
        _abort ??= new CancellationTokenSource();
        _fetch = FetchAsync(stripe, lastStripe, _abort.Token);
    }

    /// <summary>
    /// Reads whole frames from the open stream straight into the caller's buffer. Returns false if the read fails or times out. The caller
    /// must then use <see cref="Fetch"/> instead. A read that times out is canceled and awaited, so that it cannot write to the buffer
    /// after this method has returned.
    /// </summary>
    public async ValueTask<bool> TryReadDirectlyAsync(
        Memory<byte> buffer,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var read = _stream!.ReadExactlyAsync(buffer, _abort!.Token);
            await (
                read.IsCompleted ? read : new ValueTask(AwaitOrCancelAsync(read.AsTask(), timeout, cancellationToken))
            );
            _position += buffer.Length;
        }
        catch (Exception)
        {
            await CloseAsync();
        }

        var isRead = _stream is not null;
        if (_abort!.IsCancellationRequested)
        {
            await CloseAsync();
            _abort.Dispose();
            _abort = null;
        }

        return isRead;
    }

    /// <summary>
    /// Releases the cursor without waiting for a pending fetch. That fetch is canceled, and its buffer is released when it ends.
    /// </summary>
    public ValueTask DisposeAsync()
    {
        if (_state != FrameState.Pending)
        {
            return ReleaseAsync();
        }

        _ = AbandonAsync();
        return ValueTask.CompletedTask;
    }

    private static FrameState InitialState(Slot slot, IDisk? disk)
    {
        if (slot.IsMissing)
        {
            return FrameState.Absent;
        }

        return disk is null ? FrameState.Unavailable : FrameState.Untried;
    }

    private async Task AwaitOrCancelAsync(Task read, TimeSpan timeout, CancellationToken cancellationToken)
    {
        await read.WaitAsync(timeout, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!read.IsCompleted)
        {
            if (!cancellationToken.IsCancellationRequested)
            {
                IsAvoided = true;
                SlowDisks.Add(disk!, time);
            }

            await _abort!.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await read;
    }

    private async Task FetchAsync(long stripe, long lastStripe, CancellationToken cancellationToken)
    {
        var wasOpen = IsAt(stripe);
        FrameState state;
        try
        {
            if (!wasOpen)
            {
                await CloseAsync();
                _position = stripe * Frames.Size;
                _end = Math.Min(shard.Length, (lastStripe + 1) * Frames.Size);
                _stream =
                    IsRepair && disk is IRemoteDisk remote
                        ? await remote.OpenForRepairAsync(shard, _position, _end - _position, cancellationToken)
                        : await disk!.OpenAsync(shard, _position, _end - _position, cancellationToken);
            }

            if (_stream is null)
            {
                state = FrameState.Absent;
                IsDamaged = true;
                _isExhausted = true;
            }
            else
            {
                // The buffer is rented once and reused, because later frames are never longer than the first one fetched.
                var length = (int)Math.Min(Frames.Size, _end - _position);
                _frame ??= Frames.Rent(length);
                await _stream.ReadExactlyAsync(_frame.AsMemory(0, length), cancellationToken);
                _position += length;
                state = FrameState.Intact;
            }
        }
        catch (Exception exception)
        {
            state = Classify(exception, wasOpen);
            await CloseAsync();
        }

        _state = state;
        fetched.Signal();
    }

    private FrameState Classify(Exception exception, bool wasOpen)
    {
        Failure = exception;
        if (exception is BlobCorruptException)
        {
            // Avoid the shard after its second corrupt frame. A shard with a corrupt header would otherwise be reopened for every stripe.
            IsDamaged = true;
            _corruptFrames++;
            IsAvoided = _corruptFrames > 1 || IsAvoided;
            return FrameState.Corrupt;
        }

        // The stream was already open, and its connection may have timed out while the client was reading slowly. Retry with a new stream.
        if (wasOpen)
        {
            return FrameState.Untried;
        }

        IsAvoided = true;
        _isExhausted = IsOffline;
        return FrameState.Unavailable;
    }

    private async Task AbandonAsync()
    {
        await _abort!.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _fetch;
        await ReleaseAsync();
    }

    private ValueTask ReleaseAsync()
    {
        Frames.Return(ref _frame);
        _abort?.Dispose();
        return CloseAsync();
    }

    private async ValueTask CloseAsync()
    {
        if (_stream is not { } stream)
        {
            return;
        }

        _stream = null;
        try
        {
            await stream.DisposeAsync();
        }
        catch (Exception exception)
        {
            // The frames from this stream have already been verified, so a failure to close it must not fail the read.
            Failure ??= exception;
        }
    }
}

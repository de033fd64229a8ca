using BleepStore.Common;

namespace BleepStore.Transfer.Replication;

/// <summary>Limits the combined rate of concurrent transfers. Callers proceed in the order in which they asked. Thread-safe.</summary>
internal sealed class BandwidthLimiter(long bytesPerSecond, TimeProvider time)
{
    private const int MinChunkBytes = 4 << 10;
    private const int MinTransfers = 16;

    // Each transfer holds at most one 256 KiB buffer.
    private const int MaxTransfers = 256;

    // Timers are too coarse for shorter delays. The debt is paid by a later call.
    private static readonly TimeSpan MinDelay = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxBurst = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();
    private readonly long _start = time.GetTimestamp();
    private TimeSpan _paidUntil;

    /// <summary>
    /// The most that a transfer may send at a time. With <see cref="CountTransfers"/>, this lets each transfer send about once a second. A
    /// server closes a request whose body pauses for long.
    /// </summary>
    public int ChunkBytes => (int)Math.Clamp(bytesPerSecond / MaxTransfers, MinChunkBytes, int.MaxValue);

    /// <summary>Returns how many transfers may run at once under a limit, where 0 means no limit.</summary>
    public static int CountTransfers(long bytesPerSecond)
        => bytesPerSecond == 0 ? MaxTransfers : (int)Math.Clamp(bytesPerSecond / MinChunkBytes, MinTransfers, MaxTransfers);

    /// <summary>Waits until the given number of bytes may be sent.</summary>
    public async ValueTask WaitAsync(int bytes, CancellationToken cancellationToken)
    {
        TimeSpan delay;
        lock (_lock)
        {
            var now = time.GetElapsedTime(_start);
            _paidUntil = (_paidUntil > now - MaxBurst ? _paidUntil : now - MaxBurst) + TimeSpan.FromSeconds((double)bytes / bytesPerSecond);
            delay = _paidUntil - now;
        }

        if (delay >= MinDelay)
        {
            await time.DelayAsync(delay, cancellationToken);
        }
    }
}

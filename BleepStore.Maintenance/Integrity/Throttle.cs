using BleepStore.Common;

namespace BleepStore.Maintenance.Integrity;

/// <summary>Limits background I/O to leave disk bandwidth for requests. Not thread-safe.</summary>
/// <param name="bytesPerSecond">The rate limit, or 0 for unlimited.</param>
internal sealed class Throttle(long bytesPerSecond, TimeProvider time)
{
    // To limit timer overhead, do not sleep until the accumulated delay reaches this value.
    private static readonly TimeSpan MinDelay = TimeSpan.FromMilliseconds(20);

    // Unused bandwidth accumulates for at most this long, so that a stall is not followed by a large burst.
    private static readonly TimeSpan MaxBurst = TimeSpan.FromSeconds(1);

    private long _windowStart = time.GetTimestamp();
    private long _bytes;

    /// <summary>Records <paramref name="bytes"/> and waits as needed to stay within the limit.</summary>
    public async ValueTask WaitAsync(long bytes, CancellationToken cancellationToken)
    {
        if (bytesPerSecond == 0)
        {
            return;
        }

        _bytes += bytes;
        var ahead = TimeSpan.FromSeconds((double)_bytes / bytesPerSecond) - time.GetElapsedTime(_windowStart);
        if (ahead < -MaxBurst)
        {
            (_windowStart, _bytes) = (time.GetTimestamp(), 0);
        }
        else if (ahead >= MinDelay)
        {
            await time.DelayAsync(ahead, cancellationToken);
        }
    }
}

namespace BleepStore.Api.Maintenance.Integrity;

/// <summary>Limits background I/O to leave disk bandwidth for requests. Not thread-safe.</summary>
/// <param name="bytesPerSecond">The rate limit, or 0 for unlimited.</param>
internal sealed class Pace(long bytesPerSecond, TimeProvider time)
{
    // Shorter waits cost more than they are worth.
    private static readonly TimeSpan ShortestWait = TimeSpan.FromMilliseconds(20);

    // Discard unused capacity beyond this to prevent a burst after a stall.
    private static readonly TimeSpan LongestCredit = TimeSpan.FromSeconds(1);

    private long _from = time.GetTimestamp();
    private long _bytes;

    /// <summary>Records <paramref name="bytes"/> and waits as needed to stay within the limit.</summary>
    public async ValueTask SpendAsync(long bytes, CancellationToken cancellationToken)
    {
        if (bytesPerSecond == 0)
        {
            return;
        }

        _bytes += bytes;
        var ahead = TimeSpan.FromSeconds((double)_bytes / bytesPerSecond) - time.GetElapsedTime(_from);
        if (ahead < -LongestCredit)
        {
            (_from, _bytes) = (time.GetTimestamp(), 0);
        }
        else if (ahead >= ShortestWait)
        {
            await time.DelayAsync(ahead, cancellationToken);
        }
    }
}

namespace BleepStore.Metadata.Shared;

/// <summary>
/// Gives each contending server a time slice for its commits, because switching writers costs extra reads. A server keeps its slice by reserving the
/// next commit for itself. Without contention, it makes no reservations.
/// </summary>
internal sealed class TimeSliceCommitScheduler(TimeProvider time) : ICommitScheduler
{
    /// <summary>The interval for polling whether another server's reservation has ended.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(2);

    private static readonly TimeSpan MinSlice = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan MaxSlice = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MaxReservationTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ContentionWindow = TimeSpan.FromSeconds(1);

    private long _contendedAt;
    private long _sliceStartedAt;
    private bool _mustYield;

    // The latency of the last read of the head, the row that every commit updates.
    private TimeSpan _readTime = TimeSpan.FromMilliseconds(1);

    /// <inheritdoc/>
    public TimeSpan ReservationTimeout => Clamp((8 * _readTime) + TimeSpan.FromMilliseconds(10), TimeSpan.Zero, MaxReservationTimeout);

    /// <inheritdoc/>
    public int MaxCommitsToWait => int.MaxValue;

    /// <inheritdoc/>
    public void Observe(SharedHead head, TimeSpan readTime) => _readTime = readTime;

    /// <inheritdoc/>
    public void OnReservationExpired(long server)
    {
    }

    /// <inheritdoc/>
    public long ChooseNextWriter(SharedHead next, long self) => ShouldKeepReservation() ? self : 0;

    /// <inheritdoc/>
    public void OnContention() => _contendedAt = time.GetTimestamp();

    /// <summary>Returns true if this server should also reserve the next commit.</summary>
    private bool ShouldKeepReservation()
    {
        if (_contendedAt == 0 || time.GetElapsedTime(_contendedAt) > ContentionWindow)
        {
            _sliceStartedAt = 0;
            return false;
        }

        if (_sliceStartedAt == 0)
        {
            _sliceStartedAt = time.GetTimestamp();
        }

        if (time.GetElapsedTime(_sliceStartedAt) < Clamp(20 * _readTime, MinSlice, MaxSlice))
        {
            return true;
        }

        (_sliceStartedAt, _mustYield) = (0, true);
        return false;
    }

    /// <inheritdoc/>
    public TimeSpan? TakeYieldDelay()
    {
        if (!_mustYield)
        {
            return null;
        }

        _mustYield = false;
        return (2 * PollInterval) + (2 * _readTime);
    }

    private static TimeSpan Clamp(TimeSpan value, TimeSpan min, TimeSpan max) => value < min ? min : value > max ? max : value;
}

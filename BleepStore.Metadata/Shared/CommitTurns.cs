namespace BleepStore.Metadata.Shared;

/// <summary>
/// Gives each contending server a time slice for its commits, because switching writers costs extra reads. A server keeps its slice by reserving the
/// next commit for itself. Without contention, it makes no reservations.
/// </summary>
internal sealed class CommitTurns(TimeProvider time) : ICommitTurns
{
    /// <summary>The interval for polling whether another server's reservation has ended.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(2);

    private static readonly TimeSpan Shortest = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan Longest = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan LongestSilence = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ContentionLasts = TimeSpan.FromSeconds(1);

    private long _contendedAt;
    private long _began;
    private bool _hasToYield;

    // The latency of the last read of the head, the row that every commit updates.
    private TimeSpan _readTime = TimeSpan.FromMilliseconds(1);

    /// <inheritdoc/>
    public TimeSpan Silence => Within((8 * _readTime) + TimeSpan.FromMilliseconds(10), TimeSpan.Zero, LongestSilence);

    /// <inheritdoc/>
    public int MostOthers => int.MaxValue;

    /// <inheritdoc/>
    public void Observe(SharedHead head, TimeSpan readTime) => _readTime = readTime;

    /// <inheritdoc/>
    public void Miss(long server)
    {
    }

    /// <inheritdoc/>
    public long ReserveFor(SharedHead next, long self) => Keeps() ? self : 0;

    /// <inheritdoc/>
    public void Contend() => _contendedAt = time.GetTimestamp();

    /// <summary>Returns true if this server should also reserve the next commit.</summary>
    private bool Keeps()
    {
        if (_contendedAt == 0 || time.GetElapsedTime(_contendedAt) > ContentionLasts)
        {
            _began = 0;
            return false;
        }

        if (_began == 0)
        {
            _began = time.GetTimestamp();
        }

        if (time.GetElapsedTime(_began) < Within(20 * _readTime, Shortest, Longest))
        {
            return true;
        }

        (_began, _hasToYield) = (0, true);
        return false;
    }

    /// <inheritdoc/>
    public TimeSpan? TakeYield()
    {
        if (!_hasToYield)
        {
            return null;
        }

        _hasToYield = false;
        return (2 * Pause) + (2 * _readTime);
    }

    private static TimeSpan Within(TimeSpan value, TimeSpan shortest, TimeSpan longest) => value < shortest ? shortest : value > longest ? longest : value;
}

namespace BleepStore.Admin.Status;

/// <summary>A request that failed through the server's fault.</summary>
/// <param name="Subject">What failed, if the type of the exception tells.</param>
internal sealed record FailedRequest(string Id, string Cause, string? Subject);

/// <summary>
/// The recent failures of one operation. They count as over after twice the longest recent gap between them, in successes or in time. One success
/// thus ends a total outage, but does not hide a fault that affects only some requests. Not thread-safe.
/// </summary>
internal sealed class FailureSeries(FailedRequest first, TimeProvider time)
{
    /// <summary>More than the attempts that the AWS SDKs make for one call by default.</summary>
    public const int MinFailures = 10;

    // Corresponds to the 1% of the alert on the error rate.
    private const int MaxSuccesses = 100;

    private static readonly TimeSpan MinPause = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MaxPause = TimeSpan.FromMinutes(15);

    private readonly (int Successes, TimeSpan Pause)[] _gaps = new (int, TimeSpan)[MinFailures - 1];
    private int _successes;
    private bool _wasExplained;
    private bool _isCured;

    public FailedRequest Last { get; private set; } = first;

    public long FailedAt { get; private set; } = time.GetTimestamp();

    public long Count { get; private set; } = 1;

    /// <summary>True if a further failure would begin a new series.</summary>
    public bool HasEnded => _successes >= MaxSuccesses || Pause >= MaxPause;

    public bool IsSustained =>
        Count >= MinFailures
        && !HasEnded
        && !_isCured
        && _successes <= 2 * _gaps.Max(gap => gap.Successes)
        && (Pause < MinPause || Pause < 2 * _gaps.Max(gap => gap.Pause));

    private TimeSpan Pause => time.GetElapsedTime(FailedAt);

    /// <summary>Records whether another finding explains the failures. Once that has ended, so have they, unless one more follows.</summary>
    public void Review(bool isExplained)
    {
        _isCured |= _wasExplained && !isExplained;
        _wasExplained = isExplained;
    }

    public void AddSuccess() => _successes++;

    public void AddFailure(FailedRequest request)
    {
        _gaps[Count % _gaps.Length] = (_successes, Pause);
        _successes = 0;
        _isCured = false;

        // The end of the earlier cause says nothing about a failure of another kind.
        _wasExplained &= request.Subject == Last.Subject;
        Last = request;
        FailedAt = time.GetTimestamp();
        Count++;
    }
}

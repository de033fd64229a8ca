namespace BleepStore.Metadata.Shared;

/// <summary>
/// The reference clock of a single server: its own clock, without recent jumps. It follows a jump once that has held for as long as it is large,
/// or for a day. It cannot know that the clock was wrong at startup.
/// </summary>
/// <param name="uptime">Reads a timer that also runs while the host is suspended.</param>
internal sealed class SteadyClock(TimeProvider time, Func<TimeSpan> uptime) : IReferenceClock
{
    private static readonly TimeSpan MaxHold = TimeSpan.FromDays(1);

    private readonly Lock _gate = new();

    // The date at which the timer read zero. It changes only if the clock is set.
    private DateTimeOffset _origin = time.GetUtcNow() - uptime();
    private (DateTimeOffset Origin, TimeSpan Since)? _jump;

    /// <inheritdoc/>
    public ValueTask<DateTimeOffset?> ReadTimeAsync(CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            var elapsed = uptime();
            var origin = time.GetUtcNow() - elapsed;
            if (_jump is not { } jump || (origin - jump.Origin).Duration() > ClockGuard.Tolerance)
            {
                jump = (origin, elapsed);
            }

            var size = (origin - _origin).Duration();
            var held = elapsed - jump.Since;
            var isBelieved = size <= ClockGuard.Tolerance || held >= size || held >= MaxHold;
            _origin = isBelieved ? origin : _origin;
            _jump = isBelieved ? null : (origin, jump.Since);
            return ValueTask.FromResult<DateTimeOffset?>(_origin + elapsed);
        }
    }
}

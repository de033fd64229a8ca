namespace BleepStore.Events.Dispatch;

/// <summary>
/// Delays all deliveries to a target for as long as the target requested, for example in a <c>Retry-After</c> header. Thread-safe.
/// </summary>
internal sealed class RequestedPause(TimeProvider time)
{
    // Caps the pause, so that one mistaken response cannot stop delivery for days.
    private static readonly TimeSpan MaxDelay = TimeSpan.FromHours(1);

    private readonly Lock _lock = new();
    private readonly long _origin = time.GetTimestamp();
    private TimeSpan _end;

    private TimeSpan Remaining
    {
        get
        {
            lock (_lock)
            {
                return _end - time.GetElapsedTime(_origin);
            }
        }
    }

    /// <summary>Starts or extends the pause. This method never shortens a pause that is in progress.</summary>
    public void Extend(TimeSpan delay)
    {
        var end = time.GetElapsedTime(_origin) + (delay < MaxDelay ? delay : MaxDelay);
        lock (_lock)
        {
            _end = end > _end ? end : _end;
        }
    }

    public async ValueTask WaitAsync(CancellationToken cancellationToken)
    {
        while (Remaining is { TotalMilliseconds: >= 1 } remaining)
        {
            await Task.Delay(remaining, time, cancellationToken);
        }
    }
}

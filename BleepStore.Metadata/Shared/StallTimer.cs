namespace BleepStore.Metadata.Shared;

/// <summary>
/// Measures how long a value written by another process has stayed the same. It uses this process's monotonic clock, so timeouts based on
/// it do not depend on synchronized clocks. Thread-safe.
/// </summary>
internal sealed class StallTimer(TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<int, (long Value, long Since)> _seen = [];

    /// <summary>Returns the time since the slot was first seen with this value.</summary>
    public TimeSpan Observe(int slot, long value)
    {
        lock (_gate)
        {
            if (_seen.TryGetValue(slot, out var seen) && seen.Value == value)
            {
                return time.GetElapsedTime(seen.Since);
            }

            _seen[slot] = (value, time.GetTimestamp());
            return TimeSpan.Zero;
        }
    }
}

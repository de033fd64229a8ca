namespace BleepStore.Storage;

/// <summary>Limits each direction of the line to the providers. Thread-safe.</summary>
/// <param name="bytesPerSecond">The limit, or 0 for none.</param>
internal sealed class LineRate(long bytesPerSecond, TimeProvider time)
{
    public BandwidthLimiter Up { get; } = new(bytesPerSecond, time);

    public BandwidthLimiter Down { get; } = new(bytesPerSecond, time);
}

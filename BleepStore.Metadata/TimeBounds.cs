namespace BleepStore.Metadata;

/// <summary>
/// The current time according to two clocks: this server's clock and a reference clock, which belongs to the database or the cluster. While
/// the clocks agree, both values are equal.
/// </summary>
/// <param name="Earliest">The earlier time. Use it to decide whether a waiting period has ended.</param>
/// <param name="Latest">The later time. Use it to record the start of a waiting period, so that clock skew cannot shorten the wait.</param>
internal readonly record struct TimeBounds(DateTimeOffset Earliest, DateTimeOffset Latest);

namespace BleepStore.Admin.Observability.Metrics;

/// <summary>A time series: one instrument with one set of tags.</summary>
internal abstract class MetricSeries(string labels)
{
    /// <summary>The tags as escaped Prometheus labels, such as <c>a="x",b="y"</c>. Empty if the series has no tags.</summary>
    public string Labels { get; } = labels;

    /// <summary>The sequence number of the last scrape in which this series was observed.</summary>
    public long SeenAt { get; set; }

    /// <summary>Records a measurement. Thread-safe and lock-free.</summary>
    public abstract void Record(double value);
}

/// <summary>A series that sums its measurements.</summary>
internal sealed class SumSeries(string labels) : MetricSeries(labels)
{
    private double _value;

    public double Value => Volatile.Read(ref _value);

    public override void Record(double value) => Add(ref _value, value);

    /// <summary>Adds atomically.</summary>
    internal static void Add(ref double target, double value)
    {
        var seen = Volatile.Read(ref target);
        while (true)
        {
            var before = Interlocked.CompareExchange(ref target, seen + value, seen);
            if (before.Equals(seen))
            {
                return;
            }

            seen = before;
        }
    }
}

/// <summary>A series that keeps only its latest measurement.</summary>
internal sealed class LastValueSeries(string labels) : MetricSeries(labels)
{
    private double _value;

    public double Value => Volatile.Read(ref _value);

    public override void Record(double value) => Volatile.Write(ref _value, value);
}

/// <summary>A series that counts measurements in histogram buckets.</summary>
/// <param name="boundaries">
/// The inclusive upper bound of each histogram bucket, in ascending order. One extra bucket counts all larger values.
/// </param>
internal sealed class HistogramSeries(string labels, double[] boundaries) : MetricSeries(labels)
{
    private readonly long[] _counts = new long[boundaries.Length + 1];
    private double _sum;

    public double[] Boundaries { get; } = boundaries;

    public double Sum => Volatile.Read(ref _sum);

    /// <summary>Returns the non-cumulative count of a bucket.</summary>
    public long Count(int bucket) => Interlocked.Read(ref _counts[bucket]);

    public override void Record(double value)
    {
        var bucket = 0;
        while (bucket < Boundaries.Length && value > Boundaries[bucket])
        {
            bucket++;
        }

        Interlocked.Increment(ref _counts[bucket]);
        SumSeries.Add(ref _sum, value);
    }
}

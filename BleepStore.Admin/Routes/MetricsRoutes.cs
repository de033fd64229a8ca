using BleepStore.Admin.Observability.Metrics;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.Admin.Routes;

/// <summary>Serves the metrics as JSON at <c>/admin/metrics</c>, and their recent history.</summary>
internal sealed class MetricsRoutes(
    MetricsRegistry registry,
    StoreGauges gauges,
    MetricsHistory history,
    ReplicationGauges replication,
    TierGauges tiers,
    UsageGauges? usage = null
) : IAdminRoutes
{
    public static readonly AdminRoute<MetricsView> GetMetrics = new("GET /admin/metrics", "Get the metrics.")
    {
        Role = ServerRole.Viewer,
    };

    public static readonly AdminRoute<HistoryView> GetMetricsHistory = new(
        "GET /admin/metrics/history",
        "Get this server's traffic and latency for the last hour."
    )
    {
        Role = ServerRole.Viewer,
    };

    public IEnumerable<BoundRoute> Routes =>
        [
            new(GetMetrics, GetAsync),
            new(GetMetricsHistory, async (_, token) =>
                AdminResponse.Ok(new HistoryView(await history.ListAsync(token)))
            ),
        ];

    private async ValueTask<AdminResponse> GetAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        await Task.WhenAll(
            gauges.RefreshAsync(cancellationToken),
            replication.RefreshAsync(cancellationToken),
            tiers.RefreshAsync(cancellationToken),
            usage?.RefreshAsync(cancellationToken) ?? Task.CompletedTask
        );
        var metrics = new Dictionary<string, SeriesView[]>(StringComparer.Ordinal);
        registry.Collect(family => metrics.Add(family.Name, [.. family.Series().Select(View)]));
        return AdminResponse.Ok(new MetricsView(metrics));
    }

    private static SeriesView View(MetricSeries series) =>
        series switch
        {
            HistogramSeries histogram => new SeriesView(series.Labels, histogram.Sum)
            {
                Bounds = histogram.Boundaries,
                Counts = [.. Enumerable.Range(0, histogram.Boundaries.Length + 1).Select(histogram.Count)],
            },
            SumSeries sum => new SeriesView(series.Labels, sum.Value),
            LastValueSeries last => new SeriesView(series.Labels, double.IsFinite(last.Value) ? last.Value : null),
            _ => throw new InvalidOperationException($"Unknown series type: {series.GetType().Name}."),
        };

    /// <summary>The samples of the last hour, oldest first.</summary>
    internal sealed record HistoryView(MetricsSample[] Samples);

    /// <summary>Metric series, keyed by family name.</summary>
    internal sealed record MetricsView(Dictionary<string, SeriesView[]> Metrics);

    /// <summary>One series.</summary>
    /// <param name="Labels">Labels in Prometheus syntax, such as <c>method="GET",status="200"</c>.</param>
    /// <param name="Value">The value of the series; for a histogram, the sum of its measurements. Null if the value is not finite.</param>
    internal sealed record SeriesView(string Labels, double? Value)
    {
        /// <summary>The upper bounds of a histogram's buckets.</summary>
        public double[]? Bounds { get; init; }

        /// <summary>The count per histogram bucket. The last entry counts values above the highest bound.</summary>
        public long[]? Counts { get; init; }
    }
}

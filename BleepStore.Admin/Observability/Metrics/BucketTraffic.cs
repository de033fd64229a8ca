using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using BleepStore.S3.Pipeline;

namespace BleepStore.Admin.Observability.Metrics;

/// <summary>
/// Counts requests and bytes for the buckets that have usage series, and sums the rest. A request only adds to its bucket's pending
/// amounts. A scrape moves them to a series, so that no counter falls when the selection of buckets changes.
/// </summary>
internal sealed class BucketTraffic : IRequestObserver
{
    // Anyone can send requests for names that do not exist.
    private const int MaxPending = 10_000;
    private const int MaxNameLength = 255;

    private static readonly KeyValuePair<string, object?>[] OtherLabels =
    [
        new("bucket", UsageReport.Other),
        new("account", UsageReport.Other),
    ];

    private readonly ConcurrentDictionary<string, Amounts> _buckets = new(StringComparer.Ordinal);
    private readonly Amounts _other = new();
    private readonly Lock _scraping = new();
    private readonly UsageGauges _usage;
    private int _count;

    public BucketTraffic(StoreInstruments instruments, UsageGauges usage)
    {
        _usage = usage;
        Add("bleepstore_bucket_requests_total", "S3 requests for a bucket on this server.", amounts =>
            amounts.Requests
        );
        Add("bleepstore_bucket_received_bytes_total", "Bytes of request bodies for a bucket.", amounts =>
            amounts.Received
        );
        Add("bleepstore_bucket_sent_bytes_total", "Bytes of response bodies for a bucket.", amounts => amounts.Sent);

        void Add(string name, string description, Func<Amounts, Amount> select) =>
            instruments.Meter.CreateObservableCounter(name, () => Observe(select), description: description);
    }

    public void Completed(in RequestSummary summary)
    {
        if (summary.Bucket is not { } bucket)
        {
            return;
        }

        var amounts = _buckets.TryGetValue(bucket, out var known) ? known : Admit(bucket);
        amounts.Requests.Add(1);
        amounts.Received.Add(summary.BytesReceived);
        amounts.Sent.Add(summary.BytesSent);
    }

    private Amounts Admit(string bucket) =>
        bucket.Length <= MaxNameLength && Interlocked.Increment(ref _count) <= MaxPending
            ? _buckets.GetOrAdd(bucket, new Amounts())
            : _other;

    private List<Measurement<long>> Observe(Func<Amounts, Amount> select)
    {
        if (_usage.FindReport() is not { } report)
        {
            return [];
        }

        var named = report
            .Buckets.Where(series => NameOf(series) != UsageReport.Other)
            .ToDictionary(NameOf, StringComparer.Ordinal);
        lock (_scraping)
        {
            foreach (var (bucket, amounts) in _buckets.Where(entry => !named.ContainsKey(entry.Key)))
            {
                if (!amounts.MoveTo(_other))
                {
                    _buckets.TryRemove(bucket, out _);
                }
            }

            Volatile.Write(ref _count, _buckets.Count);
            return
            [
                .. named.Select(entry => new Measurement<long>(
                    select(_buckets.GetOrAdd(entry.Key, _ => new Amounts())).Publish(),
                    entry.Value.Labels
                )),
                new Measurement<long>(select(_other).Publish(), OtherLabels),
            ];
        }

        static string NameOf(UsageSeries series) => (string)series.Labels[0].Value!;
    }

    private sealed class Amounts
    {
        public Amount Requests { get; } = new();

        public Amount Received { get; } = new();

        public Amount Sent { get; } = new();

        /// <summary>Moves the pending amounts. Returns false if there were no requests.</summary>
        public bool MoveTo(Amounts other)
        {
            var requests = Requests.Take();
            other.Requests.Add(requests);
            other.Received.Add(Received.Take());
            other.Sent.Add(Sent.Take());
            return requests > 0;
        }
    }

    private sealed class Amount
    {
        private long _pending;
        private long _published;

        public void Add(long value) => Interlocked.Add(ref _pending, value);

        public long Take() => Interlocked.Exchange(ref _pending, 0);

        public long Publish() => _published += Take();
    }
}

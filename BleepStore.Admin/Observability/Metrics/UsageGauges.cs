using System.Diagnostics.Metrics;
using BleepStore.Common;
using BleepStore.Maintenance.Compression;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Quotas;

namespace BleepStore.Admin.Observability.Metrics;

/// <summary>Publishes the usage of buckets and accounts, and the quotas of buckets.</summary>
internal sealed partial class UsageGauges
{
    private readonly IMetadataStore _metadata;
    private readonly StoreScanner _scanner;
    private readonly BucketQuotas _quotas;
    private readonly TimeProvider _time;
    private readonly GaugeCache<UsageReport> _cache;

    public UsageGauges(
        StoreInstruments instruments,
        IMetadataStore metadata,
        ReaderRegistry readers,
        BucketQuotas quotas,
        int limit,
        TimeProvider time,
        ILogger<UsageGauges> logger
    )
    {
        _metadata = metadata;
        _scanner = new StoreScanner(metadata, readers);
        _quotas = quotas;
        _time = time;
        _cache = new(token => CreateReportAsync(limit, token), error => Log.ReadFailed(logger, error), time);
        CompressionGauges.Add(instruments.Meter, () => _cache.Find()?.Compression ?? []);
        Add(
            "bucket_usage_bytes",
            "Size of a bucket's object versions and open multipart uploads.",
            report => report.Buckets,
            series => series.Bytes
        );
        Add(
            "bucket_usage_objects",
            "Number of object versions and open multipart uploads in a bucket.",
            report => report.Buckets,
            series => series.Objects
        );
        Add("bucket_quota_bytes", "A bucket's size limit.", report => report.Buckets, series => series.Quota.MaxBytes);
        Add(
            "bucket_quota_objects",
            "A bucket's object limit.",
            report => report.Buckets,
            series => series.Quota.MaxObjects
        );
        Add(
            "account_usage_bytes",
            "Size of the object versions and open multipart uploads in an account's buckets.",
            report => report.Accounts,
            series => series.Bytes
        );
        Add(
            "account_usage_objects",
            "Number of object versions and open multipart uploads in an account's buckets.",
            report => report.Accounts,
            series => series.Objects
        );

        void Add(
            string name,
            string description,
            Func<UsageReport, IReadOnlyList<UsageSeries>> rows,
            Func<UsageSeries, long?> value
        ) =>
            instruments.Meter.CreateObservableGauge(
                "bleepstore_" + name,
                () =>
                    (_cache.Find() is { } report ? rows(report) : [])
                        .Where(series => value(series) is not null)
                        .Select(series => new Measurement<long>(value(series) ?? 0, series.Labels)),
                description: description
            );
    }

    private static TimeSpan CountingTime => Deadlines.Scale(TimeSpan.FromSeconds(1));

    /// <summary>Refreshes values that are more than one second old, waiting at most two seconds.</summary>
    public Task RefreshAsync(CancellationToken cancellationToken) => _cache.RefreshAsync(cancellationToken);

    /// <summary>Returns the latest report, or null if the usage is unknown.</summary>
    public UsageReport? FindReport() => _cache.Find();

    private async Task<UsageReport> CreateReportAsync(int limit, CancellationToken cancellationToken)
    {
        var buckets = await ReadAsync(cancellationToken);
        var compression = new List<CompressionReport>();
        foreach (var row in buckets)
        {
            if (await CompressionReport.FindAsync(_metadata, row.Bucket, cancellationToken) is { } report)
            {
                compression.Add(report);
            }
        }

        return UsageReport.Create(buckets, limit) with
        {
            Compression = compression,
        };
    }

    private async Task<List<QuotaStatus>> ReadAsync(CancellationToken cancellationToken)
    {
        var usage = await _metadata.ListUsageAsync(cancellationToken);
        var buckets = await _scanner
            .BucketsAsync(cancellationToken)
            .Where(bucket => usage.ContainsKey(bucket.BucketId))
            .Select(bucket => new QuotaStatus(bucket, BucketQuota.Of(bucket), usage[bucket.BucketId]))
            .ToListAsync(cancellationToken);
        using var deadline = new CancellationTokenSource(CountingTime, _time);
        try
        {
            for (var index = 0; index < buckets.Count; index++)
            {
                if (!buckets[index].Usage.IsComplete)
                {
                    buckets[index] = buckets[index] with
                    {
                        Usage = await _quotas.GetUsageAsync(buckets[index].Bucket, deadline.Token),
                    };
                }
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            // GetUsageAsync scans a bucket whose usage counters are incomplete, and that scan timed out or failed. The next scrape resumes
            // the scan where it stopped. Until all scans finish, the reported usage may be too low.
        }

        return buckets;
    }

    private static partial class Log
    {
        [LoggerMessage(4401, LogLevel.Warning, "Failed to read bucket usage for metrics")]
        public static partial void ReadFailed(ILogger logger, Exception exception);
    }
}

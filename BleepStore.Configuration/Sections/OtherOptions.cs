using BleepStore.Common;
using BleepStore.Configuration.Reading;
using BleepStore.Configuration.Values;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata.Records;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.S3.Rules.Quotas;

namespace BleepStore.Configuration.Sections;

/// <summary>The <c>limits</c> section.</summary>
internal sealed record LimitsOptions
{
    /// <summary>The idle time after which a multipart upload is aborted. Zero disables expiry.</summary>
    public required TimeSpan UploadLease { get; init; }

    /// <summary>
    /// The maximum number of S3 connections across all listen addresses. Zero means no configured limit. Each connection uses a file
    /// descriptor, so the operating system's limit on open files (<c>ulimit -n</c>) still applies.
    /// </summary>
    public required int MaxConnections { get; init; }

    /// <summary>The memory budget for request buffers, in bytes. If zero, the budget is derived from the .NET heap limit.</summary>
    public long RequestMemory { get; init; }

    public RateLimitSettings Rates { get; init; } = RateLimitSettings.None;

    public BucketLimits Buckets { get; init; } = BucketLimits.None;

    public static LimitsOptions Read(SettingReader settings) =>
        new()
        {
            UploadLease = settings.Read("limits.upload_lease", TimeSpan.FromDays(7), SettingTypes.Duration),
            MaxConnections = settings.Read("limits.max_connections", 0, SettingTypes.Number(0, 1_000_000)),
            RequestMemory = ReadRequestMemory(settings),
            Rates = ReadRateLimits(settings),
            Buckets = new BucketLimits(
                settings.Read("limits.max_buckets_per_account", 0, SettingTypes.Number(0, 1_000_000)),
                new BucketQuota(
                    settings.Read("limits.default_quota.max_bytes", null, QuotaSettings.Bytes),
                    settings.Read("limits.default_quota.max_objects", null, QuotaSettings.Objects)
                )
            ),
        };

    private static long ReadRequestMemory(SettingReader settings)
    {
        // Enough for one upload to cloud storage plus some smaller concurrent requests.
        const long minBytes = 32L << 20;
        var bytes = settings.Read("limits.request_memory", 0, SettingTypes.Size(0, 1L << 40));
        if (bytes is > 0 and < minBytes)
        {
            settings.Reject(
                "limits.request_memory",
                $"must be at least {ByteSizes.Format(minBytes)}, or 0 to derive it from the available memory."
            );
        }

        return bytes;
    }

    private static RateLimitSettings ReadRateLimits(SettingReader settings)
    {
        var defaults = ReadRates(settings, "limits", fallback: default);
        var accounts = new List<(string Account, Rates Rates)>();
        foreach (var entry in settings.Entries("limits.accounts"))
        {
            var id = settings.Read(entry + ".id", "", SettingTypes.Text);
            if (settings.OriginOf(entry + ".id") is null)
            {
                settings.Reject(entry + ".id", "must be set to an account ID or a 12-digit account number.");
            }
            else if (accounts.Exists(known => known.Account == id))
            {
                settings.Reject(entry + ".id", "is listed more than once.");
            }

            accounts.Add((id, ReadRates(settings, entry, defaults)));
        }

        return new RateLimitSettings(defaults, [.. accounts]);
    }

    private static Rates ReadRates(SettingReader settings, string section, Rates fallback) =>
        new(
            settings.Read(
                section + ".requests_per_second",
                fallback.RequestsPerSecond,
                SettingTypes.Number(0, 10_000_000)
            ),
            settings.Read(
                section + ".listings_per_second",
                fallback.ListingsPerSecond,
                SettingTypes.Number(0, 10_000_000)
            )
        );
}

/// <summary>Reads the <c>scrub</c> section.</summary>
internal static class ScrubSection
{
    // Reads a full disk of 16 TB in about a week.
    private const long DefaultRatePerDisk = 25L << 20;

    private static readonly TimeSpan DefaultInterval = TimeSpan.FromDays(30);

    /// <summary>Reads the section. By default, only data on local disks is scrubbed, because a cloud provider charges for reads.</summary>
    public static ScrubOptions Read(SettingReader settings, StorageBackend backend) =>
        new()
        {
            Interval = settings.Read(
                "scrub.interval",
                backend is StorageBackend.Local or StorageBackend.Sqlite ? DefaultInterval : TimeSpan.Zero,
                SettingTypes.Duration
            ),
            IsIntervalDefault = settings.OriginOf("scrub.interval") is null,
            Rate = settings.Read("scrub.rate", DefaultRatePerDisk, SettingTypes.Size(0, long.MaxValue)),
            IsRatePerDisk = settings.OriginOf("scrub.rate") is null,
            ReadsTiers = settings.Read("scrub.tiers", false, SettingTypes.Flag),
        };
}

/// <summary>The <c>observability</c> section.</summary>
internal sealed record ObservabilityOptions
{
    /// <summary>
    /// The highest allowed value of <c>observability.usage_series</c>. A metric keeps the series of both the current and the previous
    /// scrape, so this value must be less than half of <c>MetricFamily.MaxSeries</c>.
    /// </summary>
    public const int MaxUsageSeries = 900;

    /// <summary>When false, metrics are not collected and <c>/metrics</c> returns 404.</summary>
    public required bool Metrics { get; init; }

    /// <summary>Allows remote hosts to read <c>/metrics</c> without authentication.</summary>
    public required bool MetricsPublic { get; init; }

    /// <summary>The bearer token that reads only <c>/metrics</c>, which follows its file. Empty if there is none.</summary>
    public required RotatingSecret MetricsToken { get; init; }

    /// <summary>When false, <c>/health</c> omits details and the probe endpoints are disabled.</summary>
    public required bool HealthCheck { get; init; }

    /// <summary>When false, the restart check runs only on request and does not affect the health.</summary>
    public bool RestartCheck { get; init; } = true;

    /// <summary>
    /// The maximum number of buckets that get their own usage metrics. The same limit applies to accounts. Zero turns those metrics off.
    /// </summary>
    public int UsageSeries { get; init; }

    public static ObservabilityOptions Read(SettingReader settings)
    {
        _ = settings.Read("observability.metrics_token", null, KeySettings.Token, isSecret: true);
        var options = new ObservabilityOptions
        {
            MetricsToken = settings.Watch("observability.metrics_token"),
            Metrics = settings.Read("observability.metrics", true, SettingTypes.Flag),
            MetricsPublic = settings.Read("observability.metrics_public", false, SettingTypes.Flag),
            HealthCheck = settings.Read("observability.health_check", true, SettingTypes.Flag),
            RestartCheck = settings.Read("observability.restart_check", true, SettingTypes.Flag),
        };

        // Usage metrics reveal the names of buckets and accounts, so a public endpoint omits them by default.
        var series = settings.Read(
            "observability.usage_series",
            options.MetricsPublic ? 0 : 200,
            SettingTypes.Number(0, MaxUsageSeries)
        );
        return options with { UsageSeries = series };
    }
}

/// <summary>How log lines are written.</summary>
internal enum LogFormat
{
    Text,
    Json,
}

/// <summary>The <c>logging</c> section.</summary>
internal sealed record LoggingOptions
{
    public required LogLevel Level { get; init; }

    public required LogFormat Format { get; init; }

    /// <summary>Whether to log every request.</summary>
    public required bool AccessLog { get; init; }

    /// <summary>True if the access log was turned on explicitly, so that <see cref="Level"/> does not affect it.</summary>
    public bool KeepsAccessLog { get; init; }

    /// <summary>
    /// Whether to write the audit log, which records changes and failed sign-ins. <see cref="Level"/> does not affect the audit log.
    /// </summary>
    public required bool AuditLog { get; init; }

    /// <summary>How often bucket access logs are delivered to their target buckets.</summary>
    public required TimeSpan DeliveryInterval { get; init; }

    private static readonly SettingType<TimeSpan> DeliveryIntervals = new(
        TryInterval,
        "a duration from 100ms to 1d, such as 5m",
        Durations.Format
    );

    private static bool TryInterval(string text, out TimeSpan value) =>
        Durations.TryParse(text, out value) && value >= TimeSpan.FromMilliseconds(100) && value <= TimeSpan.FromDays(1);

    public static LoggingOptions Read(SettingReader settings) =>
        new()
        {
            Level = settings.Read(
                "logging.level",
                LogLevel.Information,
                SettingTypes.OneOf(
                    ("trace", LogLevel.Trace),
                    ("debug", LogLevel.Debug),
                    ("info", LogLevel.Information),
                    ("information", LogLevel.Information),
                    ("warn", LogLevel.Warning),
                    ("warning", LogLevel.Warning),
                    ("error", LogLevel.Error),
                    ("critical", LogLevel.Critical),
                    ("none", LogLevel.None)
                )
            ),
            Format = settings.Read(
                "logging.format",
                LogFormat.Text,
                SettingTypes.OneOf(("text", LogFormat.Text), ("json", LogFormat.Json))
            ),
            AccessLog = settings.Read("logging.access_log", true, SettingTypes.Flag),
            KeepsAccessLog =
                settings.OriginOf("logging.access_log") is not null && settings.ValueOf("logging.access_log") == "true",
            AuditLog = settings.Read("logging.audit_log", true, SettingTypes.Flag),
            DeliveryInterval = settings.Read("logging.delivery_interval", TimeSpan.FromMinutes(5), DeliveryIntervals),
        };
}

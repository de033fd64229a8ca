using System.Diagnostics.Metrics;
using System.Globalization;
using BleepStore.Admin.Observability.Metrics;
using BleepStore.Common;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace BleepStore.Admin.Observability.Health;

/// <summary>A certificate that the server presents or trusts.</summary>
/// <param name="Name">The setting or role that identifies it to an operator.</param>
internal sealed record UsedCertificate(string Name, DateTimeOffset ExpiresAt);

/// <summary>Finds the certificates that the server uses.</summary>
internal interface ICertificateInventory
{
    /// <summary>Lists the certificates in memory. Does not block.</summary>
    IEnumerable<UsedCertificate> ListLoaded();

    /// <summary>Reads the files that client libraries load again for new connections.</summary>
    List<UsedCertificate> ReadFiles();

    /// <summary>Reads the certificates in the metadata.</summary>
    Task<List<UsedCertificate>> ReadStoredAsync(CancellationToken cancellationToken);
}

/// <summary>Reports certificates that expire soon as warnings, and expired ones as a health problem. Reads them only when asked.</summary>
internal sealed partial class CertificateExpiry : IHealthCheck, IGaugeSet
{
    public const string CheckName = "certificates";

    public static readonly TimeSpan WarningPeriod = TimeSpan.FromDays(14);

    private static readonly TimeSpan RereadInterval = TimeSpan.FromMinutes(1);

    private readonly ICertificateInventory _inventory;
    private readonly TimeProvider _time;
    private readonly GaugeCache<List<UsedCertificate>> _files;
    private readonly GaugeCache<List<UsedCertificate>> _stored;

    public CertificateExpiry(
        ICertificateInventory inventory,
        TimeProvider time,
        ILogger<CertificateExpiry> logger,
        StoreInstruments? instruments = null
    )
    {
        _inventory = inventory;
        _time = time;
        _files = new(_ => Task.FromResult(inventory.ReadFiles()), e => LogUnreadable(logger, e), time, RereadInterval);
        _stored = new(inventory.ReadStoredAsync, e => LogUnreadable(logger, e), time, RereadInterval);
        instruments?.Meter.CreateObservableGauge(
            "bleepstore_certificate_expiry_timestamp_seconds",
            () =>
                List()
                    .Select(used => new Measurement<long>(
                        used.ExpiresAt.ToUnixTimeSeconds(),
                        new KeyValuePair<string, object?>("certificate", used.Name)
                    )),
            description: "When a TLS certificate that the server uses expires."
        );
    }

    /// <inheritdoc/>
    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context,
        CancellationToken cancellationToken = default
    )
    {
        // Do not wait for the stored certificates. A slow database must fail only its own check.
        await _files.RefreshAsync(cancellationToken);
        return List().Any(used => used.ExpiresAt <= _time.GetUtcNow())
            ? HealthCheckResult.Degraded("A TLS certificate has expired. Run 'bleepstore status' for details.")
            : HealthCheckResult.Healthy();
    }

    /// <summary>Reads the certificates again if the last result is more than a minute old.</summary>
    public Task RefreshAsync(CancellationToken cancellationToken) =>
        Task.WhenAll(_files.RefreshAsync(cancellationToken), _stored.RefreshAsync(cancellationToken));

    /// <summary>Describes the certificates that have expired, and those that expire within <see cref="WarningPeriod"/>. Does not block.</summary>
    public IEnumerable<StatusFinding> ListFindings()
    {
        var now = _time.GetUtcNow();
        return List()
            .Where(used => used.ExpiresAt - now < WarningPeriod)
            .Select(used =>
                used.ExpiresAt <= now
                    ? StatusKinds.CertificateExpired.Create(Describe(used, "expired"))
                    : StatusKinds.CertificateExpiring.Create(Describe(used, "expires"))
            );
    }

    private static string Describe(UsedCertificate used, string verb) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"The TLS certificate {used.Name} {verb} at {used.ExpiresAt.UtcDateTime:yyyy-MM-dd HH:mm} UTC."
        );

    private IEnumerable<UsedCertificate> List() =>
        [.. _inventory.ListLoaded(), .. _files.Find() ?? [], .. _stored.Find() ?? []];

    [LoggerMessage(1333, LogLevel.Debug, "Failed to read the expiry dates of certificates")]
    private static partial void LogUnreadable(ILogger logger, Exception exception);
}

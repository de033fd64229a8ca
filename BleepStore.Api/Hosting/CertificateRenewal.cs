using System.Globalization;
using BleepStore.Admin.Observability.Health;
using BleepStore.Common;

namespace BleepStore.Api.Hosting;

/// <summary>
/// Reloads the TLS certificate when its files change. The files are polled, because file system notifications miss some ways of replacing a
/// file.
/// </summary>
internal sealed partial class CertificateRenewal(
    TlsCertificates certificates,
    JobRunner jobs,
    TimeProvider time,
    ILogger<CertificateRenewal> logger
) : BackgroundService
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private bool _hasLoggedExpiry;

    /// <summary>Reloads the certificate if it changed, and warns once if it expires soon.</summary>
    public void Check()
    {
        lock (_lock)
        {
            CheckFiles();
        }
    }

    /// <summary>Loads changed files at once. <see cref="Check"/> loads them only when it finds them for the second time.</summary>
    public void Reload()
    {
        Check();
        Check();
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        jobs.RunAsync(Job.Every("certificate_renewal", Interval, Step), stoppingToken);

    private void CheckFiles()
    {
        if (certificates.TryReload(out var error))
        {
            _hasLoggedExpiry = false;
            Log.Renewed(logger, certificates.Certificate.Subject, FormatUtc(certificates.Certificate.NotAfter));
        }
        else if (error is not null)
        {
            Log.ReloadFailed(logger, error);
        }

        if (
            !_hasLoggedExpiry
            && certificates.Certificate.NotAfter.ToUniversalTime() - time.GetUtcNow().UtcDateTime
                < CertificateExpiry.WarningPeriod
        )
        {
            _hasLoggedExpiry = true;
            Log.Expiring(logger, certificates.Certificate.Subject, FormatUtc(certificates.Certificate.NotAfter));
        }
    }

    private void Step()
    {
        Check();
        if (certificates.FileError is { } error)
        {
            JobState.Current?.ReportFailure($"Failed to load the changed TLS certificate or key: {error}");
        }
    }

    private static string FormatUtc(DateTime local) =>
        local.ToUniversalTime().ToString("yyyy-MM-dd HH:mm'Z'", CultureInfo.InvariantCulture);

    private static partial class Log
    {
        [LoggerMessage(1330, LogLevel.Information, "Loaded the renewed certificate for {Subject}, valid until {End}")]
        public static partial void Renewed(ILogger logger, string subject, string end);

        [LoggerMessage(
            1331,
            LogLevel.Error,
            "Failed to reload the TLS certificate or key; keeping the previous certificate: {Reason}"
        )]
        public static partial void ReloadFailed(ILogger logger, string reason);

        [LoggerMessage(1332, LogLevel.Warning, "The TLS certificate for {Subject} expires at {End}; renew it")]
        public static partial void Expiring(ILogger logger, string subject, string end);
    }
}

using BleepStore.Provisioning.Startup;

namespace BleepStore.Admin.Status;

/// <summary>Logs a warning after startup if <c>AWS_CA_BUNDLE</c> names an unusable file.</summary>
internal sealed partial class CaBundleWarning(HostEnvironmentValues environment, ILogger<CaBundleWarning> logger)
    : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (environment.CaBundle.FindProblem() is { } problem)
        {
            Log.Unusable(logger, problem);
        }

        return Task.CompletedTask;
    }

    private static partial class Log
    {
        [LoggerMessage(1379, LogLevel.Warning, "Failed to load the CA bundle. {Problem}")]
        public static partial void Unusable(ILogger logger, string problem);
    }
}

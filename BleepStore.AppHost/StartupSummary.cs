using BleepStore.AppHost.Groups;
using BleepStore.AppHost.Store;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace BleepStore.AppHost;

/// <summary>Ends the terminal's output with the addresses that a new user needs.</summary>
internal static partial class StartupSummary
{
    private const string Dashboard = "aspire-dashboard";

    public static void AddStartupSummary(this IDistributedApplicationBuilder builder, HostSettings settings)
    {
        if (settings.DashboardPort is not { } port)
            return;

        builder
            .GetServers()[0]
            .OnInitializeResource(
                async (server, initialize, cancellationToken) =>
                {
                    // Aspire prints its own lines when the dashboard is ready. A test host runs none.
                    if (!initialize.Services.GetRequiredService<DistributedApplicationOptions>().DisableDashboard)
                        await initialize.Notifications.WaitForResourceHealthyAsync(
                            Dashboard,
                            WaitBehavior.WaitOnResourceUnavailable,
                            cancellationToken
                        );

                    await initialize.Notifications.WaitForResourceHealthyAsync(
                        server.Name,
                        WaitBehavior.WaitOnResourceUnavailable,
                        cancellationToken
                    );
                    var logger = initialize.Services.GetRequiredService<ILoggerFactory>().CreateLogger("BleepStore");
                    var addresses = Describe(builder, server, port);
                    Log.Ready(logger, addresses);
                }
            );
    }

    private static string Describe(IDistributedApplicationBuilder builder, ProjectResource server, int dashboardPort)
    {
        var login = builder.Configuration["AppHost:BrowserToken"] is { Length: > 0 } token ? $"/login?t={token}" : "";
        List<string> lines = [$"Dashboard:  http://localhost:{dashboardPort}{login}"];
        if (server.GetEndpoint("admin") is { Exists: true } admin)
            lines.Add($"Console:    {admin.Url}");

        lines.Add($"S3:         {server.GetEndpoint("s3").Url}");
        var groups = builder.Resources.OfType<ResourceGroup>().Select(group => group.Name).ToList();
        if (groups.Count > 0)
            lines.Add($"More:       start these groups in the dashboard: {string.Join(", ", groups)}");

        return string.Concat(lines.Select(line => $"{Environment.NewLine}  {line}"));
    }

    private static partial class Log
    {
        [LoggerMessage(6463, LogLevel.Information, "BleepStore is running. Press Ctrl+C to stop it.{Addresses}")]
        public static partial void Ready(ILogger logger, string addresses);
    }
}

using BleepStore.Admin.Observability.Metrics;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Metadata;
using BleepStore.Provisioning.Restart;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Provisioning.Store.Declarations;

namespace BleepStore.Api.Hosting;

/// <summary>Registers the restart check of a server whose configuration can be read again.</summary>
internal static class RestartRegistration
{
    public static void AddRestartCheck(
        this IServiceCollection services,
        BleepStoreOptions options,
        HostEnvironmentValues environment,
        OpenedStore store
    )
    {
        if (environment.Restart is not { } inputs || options.IsFromPipe)
        {
            return;
        }

        services.AddSingleton(provider => new RestartSubject(
            options,
            environment,
            store,
            inputs,
            provider.GetRequiredService<ServerDeclarations>(),
            next => Listeners.CheckRestart(next, options.Server)
        )
        {
            ListPeers = () => provider.GetRequiredService<ReaderRegistry>().Elsewhere?.Servers ?? [],
        });
        services.AddSingleton<RestartMonitor>();

        // Without the job, nothing would clear the result of a requested check.
        if (options.Observability.RestartCheck)
        {
            services.AddHostedService(provider => provider.GetRequiredService<RestartMonitor>());
            services.AddSingleton<IHealthCondition>(provider => provider.GetRequiredService<RestartMonitor>());
            services.AddSingleton<IGaugeSet, RestartGauges>();
        }
    }
}

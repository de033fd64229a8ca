using System.Threading.Channels;
using BleepStore.Api.Hosting;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Events.Delivery;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Operations;
using BleepStore.S3.Operations.Control;
using BleepStore.S3.Pipeline;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace BleepStore.TestHost;

/// <summary>Starts a server with the test controls. BleepStore.TestServer finds <see cref="StartAsync"/> by name.</summary>
internal static class HostedStore
{
    public static async Task<StoreOutputs> StartAsync(
        StoreInputs options,
        Func<RequestValues, FaultValues?> takeFault,
        Action<RequestValues> onRequest,
        Action<EventValues> onEvent,
        CancellationToken cancellationToken
    )
    {
        var environment = new HostEnvironmentValues
        {
            OwnsProcess = false,
            Time = options.Time,
            ConfigureLogging = options.ConfigureLogging ?? (logging => logging.ClearProviders()),
            ConfigureServices = services =>
            {
                RealTimeServices.Apply(services);
                services.AddSingleton<IStartupFilter, InvariantRequests>();
                services.AddSingleton<IRequestInterceptor>(
                    new RequestInterceptor(takeFault, onRequest, options.SeedUserAgent)
                );
            },
        };
        try
        {
            var loaded = Load(options);
            return Connect(await ServerHost.StartAsync(loaded, environment, cancellationToken), loaded, onEvent);
        }
        catch (ConfigurationException e)
        {
            throw new ArgumentException(e.Message, nameof(options), e);
        }
        catch (CommandException e)
        {
            throw new InvalidOperationException(e.Message, e);
        }
    }

    private static BleepStoreOptions Load(StoreInputs inputs)
    {
        var options = ConfigurationLoader.Load(
            inputs.Settings.ToDictionary(
                setting => setting.Key,
                setting => new SourcedValue(setting.Value.Value, setting.Value.Origin),
                inputs.Settings.Comparer
            )
        );
        if (inputs.TlsPem is not null && options.Server.IsTls)
        {
            throw new ConfigurationException(
                "Https generates its own certificate. Remove either Https or server.tls from the options."
            );
        }

        return options with
        {
            Server = options.Server with { TlsPem = inputs.TlsPem },

            // Tests copy data directories freely, and bring their own targets.
            Queue = options.Queue with
            {
                OwnTargets = [.. options.Queue.Targets.Select(target => target.Name)],
            },
        };
    }

    private static StoreOutputs Connect(ServerHost server, BleepStoreOptions options, Action<EventValues> onEvent)
    {
        var forwarding = ForwardAsync(
            server.Services.GetRequiredService<LiveEvents>().Subscribe(),
            onEvent,
            server.Stopping
        );
        return (
            server.S3Url,
            options.Auth.AccessKey,
            options.Auth.SecretKey,
            options.Server.Region,
            S3Operations.All.Concat(ControlOperations.Routes).Select(route => route.Definition.Name),
            token => LifecyclePass.RunAsync(server.Services, token),
            StopAsync
        );

        async Task StopAsync()
        {
            await server.DisposeAsync();
            await forwarding.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static async Task ForwardAsync(
        ChannelReader<LiveEvent> events,
        Action<EventValues> onEvent,
        CancellationToken cancellationToken
    )
    {
        await foreach (var next in events.ReadAllAsync(cancellationToken))
        {
            // Events that S3 lacks, such as that of an uploaded part, would end a wait for a key before the object exists.
            foreach (var row in next.Rows.Where(row => row.Intent.Name.Length > 0))
            {
                onEvent((row.Intent.Name, row.Bucket, row.Key, row.VersionId, row.Size, row.Intent.Time));
            }
        }
    }
}

using BleepStore.Common;
using BleepStore.Events.Delivery;
using BleepStore.Maintenance.Pool;
using BleepStore.Maintenance.Presence;
using BleepStore.Provisioning.Store;
using BleepStore.Provisioning.Store.Conversion;
using BleepStore.S3.Requests;
using BleepStore.Transfer;

namespace BleepStore.Api.Hosting;

/// <summary>
/// Holds back writes and background work while a <see cref="DatabaseConversion"/> can be undone. The disks then stay as the Raft metadata
/// describes them, and nothing is sent that the Raft cluster would send again.
/// </summary>
internal sealed partial class ConversionHold(
    OpenedStore store,
    IHostApplicationLifetime lifetime,
    JobRunner jobs,
    ILogger<ConversionHold> logger
) : BackgroundService, IHealthCondition
{
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Queue<IHostedService> _waiting = [];
    private readonly Stack<IHostedService> _started = [];

    /// <summary>Completes when the node may change the store.</summary>
    public Task Released => _released.Task;

    public string Name => "conversion";

    /// <summary>Takes over the start of the background services that have been registered so far.</summary>
    public static void Register(IServiceCollection services)
    {
        for (var index = 0; index < services.Count; index++)
        {
            if (services[index] is var descriptor && descriptor.ServiceType == typeof(IHostedService))
            {
                services[index] = ServiceDescriptor.Singleton(provider =>
                    provider
                        .GetRequiredService<ConversionHold>()
                        .Intercept(
                            (IHostedService)(
                                descriptor.ImplementationInstance
                                ?? descriptor.ImplementationFactory?.Invoke(provider)
                                ?? ActivatorUtilities.CreateInstance(provider, descriptor.ImplementationType!)
                            )
                        )
                );
            }
        }

        services.AddSingleton<ConversionHold>();
        services.AddSingleton<IHealthCondition>(provider => provider.GetRequiredService<ConversionHold>());
        services.AddSingleton(provider => new ReadOnlyMode(IsEnabled: false)
        {
            Hold = provider.GetRequiredService<ConversionHold>().Released,
        });
        services.AddHostedService(provider => provider.GetRequiredService<ConversionHold>());
    }

    public IEnumerable<StatusFinding> ListFindings() =>
        Released.IsCompleted
            ? []
            : [StatusKinds.ConversionUnconfirmed.Create("Writes are paused until the conversion is confirmed.")];

    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await base.StopAsync(cancellationToken);
        while (_started.TryPop(out var service))
        {
            await service.StopAsync(cancellationToken);
        }
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        Log.Holding(logger);
        using (var over = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken))
        {
            var job = Job.Every("conversion_check", ConversionLedger.PollInterval, async _ =>
            {
                if (await TryEndAsync(store.Conversion!, stoppingToken))
                {
                    await over.CancelAsync();
                }
            });
            await jobs.RunAsync(job with { LogFailure = error => Log.Failed(logger, error.Message) }, over.Token);
        }

        // The host stops when a background service fails, but it watches only the services that it has started itself.
        await foreach (
            var ended in Task.WhenEach(_started.OfType<BackgroundService>().Select(service => service.ExecuteTask!))
                .WithCancellation(stoppingToken)
        )
        {
            await ended;
        }
    }

    // Hold back whole libraries, so that a new service is safe by default. The pool's worker holds back its own changes.
    private IHostedService Intercept(IHostedService service)
    {
        Type[] libraries = [typeof(ReadOnlyMode), typeof(EventDelivery), typeof(Heartbeat), typeof(TransferSettings)];
        if (
            service is Heartbeat or PoolMaintenance
            || libraries.All(library => library.Assembly != service.GetType().Assembly)
        )
        {
            return service;
        }

        _waiting.Enqueue(service);
        return new Placeholder();
    }

    private async Task<bool> TryEndAsync(DatabaseConversion conversion, CancellationToken cancellationToken)
    {
        switch (await conversion.PollAsync(cancellationToken))
        {
            case ConversionState.Undone:
                await conversion.ReleaseAsync(cancellationToken);
                Log.Undone(logger, DatabaseConversion.UndoneMessage);
                lifetime.StopApplication();
                return true;
            case ConversionState.Confirmed:
                conversion.RetireRaft();
                await StoreStartup.ApplyClaimRequestAsync(store.Cluster, store.Ownership, cancellationToken);
                await StoreStartup.RenewOwnershipAsync(store, cancellationToken);
                while (_waiting.TryPeek(out var service))
                {
                    await service.StartAsync(cancellationToken);
                    _started.Push(_waiting.Dequeue());
                }

                _released.TrySetResult();
                await conversion.ReportAsync(NodeStage.Confirmed, cancellationToken);
                Log.Confirmed(logger);
                return true;
            default:
                return false;
        }
    }

    private sealed class Placeholder : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private static partial class Log
    {
        [LoggerMessage(
            7210,
            LogLevel.Warning,
            "Serving only reads until you run 'bleepstore cluster conversion confirm' or 'bleepstore cluster conversion undo'"
        )]
        public static partial void Holding(ILogger logger);

        [LoggerMessage(
            7211,
            LogLevel.Information,
            "Confirmed the conversion to PostgreSQL; writes and background work have resumed"
        )]
        public static partial void Confirmed(ILogger logger);

        [LoggerMessage(7212, LogLevel.Warning, "Stopping the server. {Reason}")]
        public static partial void Undone(ILogger logger, string reason);

        [LoggerMessage(7213, LogLevel.Warning, "Failed to check or finish the conversion; retrying: {Reason}")]
        public static partial void Failed(ILogger logger, string reason);
    }
}

using BleepStore.Configuration;
using BleepStore.Metadata.Etcd;

namespace BleepStore.Provisioning.Store;

/// <summary>Turns on the confirmation of reads if the <c>etcd</c> engine uses a version with stale reads. A cluster has its own, continuous check.</summary>
internal sealed partial class EtcdVersionWarning(BleepStoreOptions options, ILogger<EtcdVersionWarning> logger)
    : IHostedService
{
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        using var etcd = new EtcdFailoverClient(options.Metadata.Etcd.External!, TimeProvider.System);
        if (EtcdVersions.FindWarning(await etcd.FindVersionsAsync(cancellationToken)) is { } warning)
        {
            // A read-only server's etcd user may not write, and its reads may be stale anyway.
            if (!options.Server.IsReadOnly)
            {
                options.Metadata.Etcd.External!.Confirmation.Require();
            }

            Log.UnsafeEtcd(logger, warning);
        }
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private static partial class Log
    {
        [LoggerMessage(6421, LogLevel.Warning, "Unsafe etcd version: {Warning}")]
        public static partial void UnsafeEtcd(ILogger logger, string warning);
    }
}

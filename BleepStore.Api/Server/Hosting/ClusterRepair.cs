using BleepStore.Cluster.Blobs;
using BleepStore.Metadata;

namespace BleepStore.Api.Server.Hosting;

/// <summary>Fetches this node's missing blob replicas from its peers in the background.</summary>
internal sealed class ClusterRepair(OpenedStore store, IMetadataStore metadata) : BackgroundService
{
    /// <inheritdoc/>
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await Task.Yield();
        if (store.Storage is ReplicatedObjectStorage storage)
        {
            await storage.Repair.RunAsync(metadata, stoppingToken);
        }
    }
}

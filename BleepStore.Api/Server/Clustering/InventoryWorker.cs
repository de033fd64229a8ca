using BleepStore.Cluster.Disks;

namespace BleepStore.Api.Server.Clustering;

/// <summary>Searches in the background for shards that should be on this node's disks but are missing.</summary>
internal sealed class InventoryWorker(NodeReplicas replicas) : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken) => replicas.Inventory.RunAsync(stoppingToken);
}

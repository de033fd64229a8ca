using BleepStore.Cluster.Disks;

namespace BleepStore.Api.Server.Clustering;

/// <summary>Searches in the background for shards (pieces of object data) that are missing from this node's disks.</summary>
internal sealed class InventoryWorker(NodeReplicas replicas) : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken) => replicas.Inventory.RunAsync(stoppingToken);
}

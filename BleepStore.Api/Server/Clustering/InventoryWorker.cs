using BleepStore.Cluster.Disks;

namespace BleepStore.Api.Server.Clustering;

/// <summary>Looks for absent shards on this node's disks in the background.</summary>
internal sealed class InventoryWorker(NodeReplicas replicas) : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken) => replicas.Inventory.RunAsync(stoppingToken);
}

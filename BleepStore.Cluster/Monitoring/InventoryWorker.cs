using BleepStore.Cluster.Disks;
using Microsoft.Extensions.Hosting;

namespace BleepStore.Cluster.Monitoring;

/// <summary>Searches in the background for shards (pieces of object data) that are missing from this node's disks.</summary>
internal sealed class InventoryWorker(NodeReplicas replicas) : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken) => replicas.Inventory.RunAsync(stoppingToken);
}

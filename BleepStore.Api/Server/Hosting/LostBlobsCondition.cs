using BleepStore.Api.Maintenance;
using BleepStore.Cluster.Blobs;

namespace BleepStore.Api.Server.Hosting;

/// <summary>Reports blobs that no cluster node has. A node accepts an empty disk on the assumption that its peers can refill it.</summary>
internal sealed class LostBlobsCondition(BlobRepair repair) : IHealthCondition
{
    public string Name => "lost_blobs";

    public string? FindProblem() => repair.LostBlobs is > 0 and var count
        ? $"{count} blobs are missing on every node. Check that all storage disks are mounted, then run POST /admin/fsck to list the affected objects."
        : null;
}

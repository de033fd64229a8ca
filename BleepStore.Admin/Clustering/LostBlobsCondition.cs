using BleepStore.Common;
using BleepStore.Storage.Pool;

namespace BleepStore.Admin.Clustering;

/// <summary>
/// Reports a health problem if the cluster cannot rebuild some blobs (stored object data). Startup does not detect such a loss. A node
/// starts even with an empty disk, on the assumption that repair will refill the disk.
/// </summary>
internal sealed class LostBlobsCondition(PoolObjectStorage pool) : IHealthCondition
{
    public string Name => "lost_blobs";

    // The pool's status has the finding, which concerns the whole store.
    public IEnumerable<StatusFinding> ListFindings() => [];

    public string? FindProblem() =>
        pool.Status.Lost.Blobs is > 0 and var count
            ? $"{count} blobs have too few intact shards to be restored. Run 'bleepstore status' for details."
            : null;
}

using BleepStore.Metadata.Records;
using BleepStore.Storage;
using BleepStore.Storage.Local;

namespace BleepStore.Maintenance.Background;

/// <summary>Chooses how much garbage is deleted after one check of the storage's ownership, and committed in one command. Not thread-safe.</summary>
/// <param name="isShared">True if several servers share the store.</param>
internal sealed class GarbageBatches(bool isShared, IObjectStorage storage)
{
    /// <summary>
    /// Garbage rows are committed together with client writes, so a large command delays those writes. At 3,000 PUT/s, commands of 256 rows
    /// stalled writes for half a second.
    /// </summary>
    public const int RowsPerCommand = 48;

    /// <summary>The size of a batch on a standalone server's own disks. Its deletions share their seeks and syncs.</summary>
    public const int LocalRows = 768;

    // If several servers share a store, one server collects the garbage of all of them, and each batch takes several database round trips.
    // Batches grow to this size while there is a backlog, so that the collecting server can keep up.
    private const int MaxSharedRows = 768;

    // The nodes of a cluster delete their own shards, so the batches grow with the number of nodes that produce and delete the garbage.
    private const int RowsPerNode = 256;
    private const int MaxClusterRows = 8192;

    private int _sharedRows = RowsPerCommand;

    /// <summary>The number of rows to read next.</summary>
    public int Size => HasOwnDisks ? LocalRows : _sharedRows;

    // A running server holds a lock on its disks. Another store can claim a gateway's bucket or a tier at any time.
    private bool HasOwnDisks => !isShared && storage.Name is (LocalObjectStorage.BackendName or PoolRows.Backend);

    /// <summary>Adapts <see cref="Size"/> to the number of rows that the last read has returned.</summary>
    public void OnRead(int rows, int nodes)
    {
        var max = Math.Clamp(RowsPerNode * nodes, MaxSharedRows, MaxClusterRows);
        _sharedRows = isShared && rows == _sharedRows ? Math.Min(4 * _sharedRows, max) : RowsPerCommand;
    }

    /// <summary>Divides the rows of one read into batches. Rows without a segment keep their order.</summary>
    public IEnumerable<List<GarbageEntry>> Split(List<GarbageEntry> entries)
    {
        var byPlace = entries.ToLookup(entry => !HasOwnDisks || entry.Segment is { Tier: null });
        return byPlace[false]
            .Chunk(RowsPerCommand)
            .Select(batch => batch.ToList())
            .Prepend([.. byPlace[true]])
            .Where(batch => batch.Count > 0);
    }

    /// <summary>Divides the collected rows of a batch into commands.</summary>
    public IEnumerable<GarbageEntry[]> SplitCommands(IEnumerable<GarbageEntry> done) =>
        done.Chunk(isShared ? MaxClusterRows : RowsPerCommand);
}

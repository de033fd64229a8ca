using BleepStore.Storage.FileSystem;

namespace BleepStore.Storage.Local.Packs;

/// <summary>
/// A reference-counted handle to a pack (a file that holds many small blobs). Readers can keep using the handle after compaction replaces
/// the file or the pack is evicted from the cache of open packs.
/// </summary>
/// <param name="file">The open file, which this instance owns.</param>
/// <param name="header">The pack header, which is stored twice. Null if neither copy is readable.</param>
/// <param name="table">The index of the pack's entries, if already loaded.</param>
internal sealed class PackFile(IStorageFile file, PackHeader? header, PackTable? table = null) : IDisposable
{
    // A lease is one counted reference. The first lease belongs to the Pack that opened the file.
    private int _leases = 1;
    private PackTable? _table = table;

    public IStorageFile File { get; } = file;

    public PackHeader? Header { get; } = header;

    public PackTable? Table
    {
        get => Volatile.Read(ref _table);
        set => Volatile.Write(ref _table, value);
    }

    /// <summary>Adds a lease. Returns false if the file is already closed.</summary>
    public bool TryLease()
    {
        int leases = Volatile.Read(ref _leases);
        while (leases > 0)
        {
            int before = Interlocked.CompareExchange(ref _leases, leases + 1, leases);
            if (before == leases)
            {
                return true;
            }

            leases = before;
        }

        return false;
    }

    /// <summary>Releases one lease.</summary>
    public void Dispose()
    {
        if (Interlocked.Decrement(ref _leases) == 0)
        {
            File.Dispose();
        }
    }
}

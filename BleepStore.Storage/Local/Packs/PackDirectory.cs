using System.Collections.Concurrent;
using System.Globalization;
using BleepStore.Storage.FileSystem;

namespace BleepStore.Storage.Local.Packs;

/// <summary>
/// Tracks the packs (files that hold many small blobs) and limits how many are open. Each is stored as
/// <c>{root}/packs/{number as 16 hex digits}.pack</c>.
/// </summary>
internal sealed class PackDirectory : IDisposable
{
    private const string PackExtension = ".pack";
    private const string TableExtension = ".idx";

    private static readonly byte[] Zeros = new byte[64 << 10];

    private readonly StorageRoot _root;
    private readonly int _maximumOpen;
    private readonly ConcurrentDictionary<ulong, Pack> _packs = new();
    private readonly Lock _lock = new();
    private readonly List<Pack> _open = [];
    private readonly IStorageDirectory? _handle;

    // Only Linux punches holes. Other systems must not wait for a delete to show this, or packs from an earlier run would look compact.
    private volatile bool _cannotPunch = !OperatingSystem.IsLinux();

    public PackDirectory(StorageRoot root, PackOptions options, SyncThreads syncThreads, ICrashPoints crashPoints)
    {
        _root = root;
        _maximumOpen = options.MaximumOpenPacks;
        SyncThreads = syncThreads;
        CrashPoints = crashPoints;
        foreach (var entry in root.HasPacks ? root.FileSystem.List(root.Packs) : [])
        {
            if (entry.Kind == FileKind.File && TryParse(entry.Name, out ulong number))
            {
                _packs[number] = new Pack(this, number);
            }
        }

        // Open the directory now so that syncing a rename cannot fail for lack of file descriptors.
        _handle = root.IsReadOnly ? null : FileSystem.OpenDirectory(root.Packs);
    }

    public IFileSystem FileSystem => _root.FileSystem;

    public SyncThreads SyncThreads { get; }

    public ICrashPoints CrashPoints { get; }

    /// <summary>Whether all writes are disabled, including writes of rebuilt pack indexes.</summary>
    public bool IsReadOnly => _root.IsReadOnly;

    /// <summary>The directory for temporary files, which is cleared at startup.</summary>
    public string Temporary => _root.Temporary;

    /// <summary>Whether the file system supports hole punching.</summary>
    public bool CanPunch => !_cannotPunch;

    public long FreeBytes => FileSystem.FreeBytes(_root.Path);

    public Pack? Find(ulong number) => _packs.GetValueOrDefault(number);

    /// <summary>Returns a snapshot of all packs, oldest first.</summary>
    public Pack[] All() => [.. _packs.Values.OrderBy(static pack => pack.Number)];

    public string PathOf(ulong number) => Path.Join(_root.Packs, Name(number) + PackExtension);

    public string TablePathOf(ulong number) => Path.Join(_root.Packs, Name(number) + TableExtension);

    public string TemporaryPathOf(ulong number) => Path.Join(Temporary, Name(number) + PackExtension);

    public void Add(Pack pack) => _packs[pack.Number] = pack;

    public void Remove(Pack pack)
    {
        _packs.TryRemove(pack.Number, out _);
        lock (_lock)
        {
            _open.Remove(pack);
        }
    }

    /// <summary>Registers an open pack and closes the least recently used one if the limit is exceeded.</summary>
    public void Opened(Pack pack)
    {
        Pack? oldest = null;
        lock (_lock)
        {
            if (!_open.Contains(pack))
            {
                _open.Add(pack);
            }

            if (_open.Count > _maximumOpen)
            {
                oldest = _open.Where(other => other != pack).MinBy(static other => other.LastUsed);
                _open.Remove(oldest!);
            }
        }

        oldest?.Close();
    }

    /// <summary>
    /// Releases the disk space of a deleted entry by punching a hole in the pack file. Returns false if the space was not released.
    /// </summary>
    public bool Free(IStorageFile file, long offset, long length)
    {
        var (start, count) = PackLayout.Freeable(offset, length);
        if (count == 0 || _cannotPunch)
        {
            return count == 0;
        }

        try
        {
            bool isFreed = file.PunchHole(start, count);
            _cannotPunch = !isFreed;
            return isFreed;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The entry is already marked as deleted. Compaction will reclaim the space.
            return false;
        }
    }

    /// <summary>Overwrites the data of a deleted entry that <see cref="Free"/> has left in the file.</summary>
    public static void Erase(IStorageFile file, long offset, long length, bool isFreed)
    {
        long start = offset + PackLayout.HeaderSize;
        long end = start + BlobLayout.StoredLength(length);
        var (hole, holeLength) = PackLayout.Freeable(offset, length);
        try
        {
            if (isFreed && holeLength > 0)
            {
                WriteZeros(file, start, hole);
                start = hole + holeLength;
            }

            WriteZeros(file, start, end);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // A copy-on-write file system cannot overwrite while it is full, and deletes must work then.
        }
    }

    /// <summary>Syncs the pack directory. Requires a writable root.</summary>
    public void SyncDirectory() => _handle!.Sync();

    public void Dispose()
    {
        foreach (var pack in _packs.Values)
        {
            pack.Close();
        }

        _handle?.Dispose();
    }

    private static void WriteZeros(IStorageFile file, long start, long end)
    {
        for (long at = start; at < end; at += Zeros.Length)
        {
            file.Write(Zeros.AsSpan(0, (int)Math.Min(Zeros.Length, end - at)), at);
        }
    }

    private static string Name(ulong number) => number.ToString("x16", CultureInfo.InvariantCulture);

    private static bool TryParse(string name, out ulong number)
    {
        number = 0;
        return name.EndsWith(PackExtension, StringComparison.Ordinal)
            && ulong.TryParse(
                name.AsSpan(0, name.Length - PackExtension.Length),
                NumberStyles.AllowHexSpecifier,
                CultureInfo.InvariantCulture,
                out number
            )
            && name == Name(number) + PackExtension;
    }
}

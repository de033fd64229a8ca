using BleepStore.Storage.FileSystem;

namespace BleepStore.Storage.Local.Packs;

/// <summary>
/// A pack: one file that holds many small blobs, each in its own entry. This class opens the file on demand, locates blobs in it and
/// ensures that only one change runs at a time.
/// </summary>
internal sealed class Pack
{
    private readonly PackDirectory _directory;
    private readonly BatchWorker<PackDeletion> _deletions;
    private readonly Lock _openLock = new();
    private PackFile? _current;
    private bool _isDeleted;

    /// <summary>Creates an instance for an existing pack.</summary>
    public Pack(PackDirectory directory, ulong number)
    {
        _directory = directory;
        Number = number;
        _deletions = new BatchWorker<PackDeletion>(directory.SyncThreads, new PackDeleter(this, directory).Delete);
    }

    /// <summary>Creates an instance for a new pack that is being appended to.</summary>
    /// <param name="file">The pack file. This instance takes ownership of it.</param>
    public Pack(PackDirectory directory, ulong number, PackFile file)
        : this(directory, number)
    {
        _current = file;
        IsActive = true;
    }

    public ulong Number { get; }

    // Computed on demand to save memory; a large store has thousands of packs.
    public string Path => _directory.PathOf(Number);

    public string TablePath => _directory.TablePathOf(Number);

    /// <summary>
    /// Held while blobs are deleted, while <see cref="Seal"/> runs, and while a compacted file replaces the pack file. Each of these
    /// operations keeps the lock until its syncs finish. Readers take the lock only to load the pack's table (index). Acquire it before any
    /// other lock.
    /// </summary>
    public Lock ChangeLock { get; } = new();

    /// <summary>True while new blobs are still appended to this pack.</summary>
    public bool IsActive { get; private set; }

    /// <summary>The pack's space usage, or null until its table (the index of its entries) is first read.</summary>
    public PackUsage? Usage { get; set; }

    /// <summary>Why compaction skips this pack, and the pack's live blobs at that time. Deleting one of them may remove the cause.</summary>
    public (string Reason, long? Live)? CompactionFailure { get; set; }

    /// <summary>The time of the last read, as <see cref="Environment.TickCount64"/>.</summary>
    public long LastUsed { get; private set; }

    /// <summary>
    /// Returns a counted reference to the open file, or null if the pack was deleted. The caller must dispose the result.
    /// </summary>
    public PackFile? Lease()
    {
        LastUsed = Environment.TickCount64;
        if (Volatile.Read(ref _current) is { } open && open.TryLease())
        {
            return open;
        }

        PackFile current;
        lock (_openLock)
        {
            if (_current is { } opened && opened.TryLease())
            {
                return opened;
            }

            if (_isDeleted || _directory.FileSystem.OpenFile(Path, writable: false) is not { } file)
            {
                return null;
            }

            current = Open(file);
            current.TryLease();
            Volatile.Write(ref _current, current);
        }

        _directory.Opened(this);
        return current;
    }

    /// <summary>Opens a range of a blob, or returns null if the blob does not exist.</summary>
    /// <exception cref="BlobCorruptException">The entry is corrupt or contains a different blob.</exception>
    public BlobReadStream? OpenRead(StoredBlob blob, long originalOffset, long offset, long length)
    {
        using var file = Lease();
#pragma warning disable CA2000 // The stream owns it.
        return file is not null && FindLive(file, blob, originalOffset) is long at
            ? BlobReadStream.Open(new PackedBlobFile(file, at, blob.Length), blob.Id, blob.Length, offset, length)
            : null;
#pragma warning restore CA2000
    }

    /// <summary>Durably deletes a blob. Succeeds if the blob does not exist.</summary>
    public Task DeleteAsync(StoredBlob blob, long originalOffset)
    {
        var deletion = new PackDeletion(blob.Id, blob.Length, originalOffset);
        _deletions.Add(deletion);
        return deletion.Task;
    }

    /// <summary>
    /// Returns the current table (the index of the pack's entries), or null if the pack is missing or its header is unreadable.
    /// </summary>
    public PackTable? ReadTable()
    {
        using var file = Lease();
        if (file?.Header is not null)
        {
            return file.Table ?? LoadWithoutCaching(file);
        }

        if (!IsActive && file?.File.Length == 0)
        {
            // The process crashed right after creating this file, so it never held data.
            Usage = new PackUsage(Live: 0, LiveBytes: 0, WastedBytes: 0, IsCorrupt: false);
        }

        return null;
    }

    /// <summary>Loads the table, rebuilding it from the pack if needed. The pack header must be valid.</summary>
    public PackTable TableOf(PackFile file)
    {
        if (file.Table is { } known)
        {
            return known;
        }

        lock (ChangeLock)
        {
            if (file.Table is { } loaded)
            {
                return loaded;
            }

            var header = file.Header!.Value;
            var table = PackTableFile.Load(_directory.FileSystem, TablePath, header.Id);
            bool isCurrent = Volatile.Read(ref _current) == file;
            if (table is null)
            {
                table = new PackScanner(file.File, header).Scan();
                if (isCurrent && table.ReadError is null && !_directory.IsReadOnly)
                {
                    PackTableFile.Save(_directory.FileSystem, TablePath, header.Id, table);
                }
            }

            file.Table = table;
            Usage = isCurrent ? table.Measure(_directory.CanPunch) : Usage;
            return table;
        }
    }

    /// <summary>
    /// Stops appending to the pack and moves its table (index) to a file. The pack can then be closed. Deletes the pack if it has no live
    /// blobs.
    /// </summary>
    public void Seal()
    {
        lock (ChangeLock)
        {
            IsActive = false;
            var file = _current!;
            PackTableFile.Save(_directory.FileSystem, TablePath, file.Header!.Value.Id, file.Table!);
            Usage = file.Table!.Measure(_directory.CanPunch);
            file.Table = null;
            RemoveIfEmpty();
        }

        if (!_isDeleted)
        {
            _directory.Opened(this);
        }
    }

    /// <summary>
    /// Stops appending to the pack after an error. The file may contain data past the last known entry. That data can be ignored, because
    /// its write was never acknowledged. This method writes nothing, because the disk may have failed.
    /// </summary>
    public void Abandon()
    {
        lock (ChangeLock)
        {
            IsActive = false;
            Usage = _current!.Table!.Measure(_directory.CanPunch);
        }

        _directory.Opened(this);
    }

    /// <summary>Closes the file after all readers release it.</summary>
    public void Close()
    {
        PackFile? current;
        lock (_openLock)
        {
            current = _current;
            _current = null;
        }

        current?.Dispose();
    }

    /// <summary>Atomically replaces the pack file. The caller must hold <see cref="ChangeLock"/>, and no lease.</summary>
    /// <param name="path">The temporary path of the synced replacement.</param>
    /// <param name="file">The open replacement file. This instance takes ownership of it.</param>
    public void Replace(string path, PackFile file)
    {
        Invariant.Check(
            ChangeLock.IsHeldByCurrentThread,
            "A pack must not be replaced during a deletion, which would be lost."
        );
        Invariant.Check(!IsActive, "A pack must not be replaced while it receives appends.");
        lock (_openLock)
        {
            // Windows cannot replace an open file. Closing the pack makes new readers wait for the lock while the current readers finish. If
            // the replacement fails, the next reader opens the old file again.
            Close();
            _directory.FileSystem.Replace(path, Path);
            Volatile.Write(ref _current, file);
        }
    }

    /// <summary>Deletes the pack if it has no live blobs.</summary>
    /// <remarks>
    /// This method syncs the directory after deleting the pack file, so the deletion is durable before it is reported. The deletion marks
    /// inside the pack are not enough, because an earlier process may have written them without a sync. If a power loss brought the file
    /// back, its blobs could be live again.
    /// </remarks>
    public void RemoveIfEmpty()
    {
        lock (ChangeLock)
        {
            RemoveIfEmptyCore();
        }
    }

    private void RemoveIfEmptyCore()
    {
        if (IsActive || Usage is not { Live: 0, IsCorrupt: false })
        {
            return;
        }

        _directory.FileSystem.TryDelete(TablePath);
        if (!_directory.FileSystem.TryDelete(Path))
        {
            // The next compaction pass retries.
            return;
        }

        _directory.SyncDirectory();

        lock (_openLock)
        {
            _isDeleted = true;
        }

        Close();
        _directory.Remove(this);
    }

    /// <summary>
    /// Maps an entry's original offset (where it was first written, before any compaction) to its current offset. Returns null if
    /// compaction dropped the entry.
    /// </summary>
    public long? Locate(PackFile file, long originalOffset) =>
        !file.Header!.Value.IsCompacted ? originalOffset
        : TableOf(file).Find(originalOffset) is var (_, entry) ? entry.Offset
        : null;

    // Listings and space measurements visit every pack once. Keeping their tables would make memory grow with the number of blobs.
    private PackTable LoadWithoutCaching(PackFile file)
    {
        lock (ChangeLock)
        {
            var cached = file.Table;
            var table = TableOf(file);
            file.Table = cached;
            return table;
        }
    }

    private PackFile Open(IStorageFile file)
    {
        try
        {
            return new PackFile(file, PackHeader.Read(file, Number));
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    private long? FindMoved(PackFile file, BlobId blob, long originalOffset)
    {
        var table = TableOf(file);
        if (table.Find(originalOffset) is var (_, entry))
        {
            return entry.Offset;
        }

        if (table.ReadError is { } error)
        {
            // The scan may have met an outage, so the next read repeats it.
            lock (ChangeLock)
            {
                file.Table = null;
            }

            throw new IOException(error.Message, error.HResult);
        }

        return table.IsCorrupt
            ? throw new BlobCorruptException(blob, $"its entry was not found in the corrupt pack {Path}")
            : null;
    }

    private long? FindLive(PackFile file, StoredBlob blob, long originalOffset)
    {
        if (file.Header is not { } header)
        {
            throw new BlobCorruptException(blob.Id, $"the header of {Path} is corrupt or belongs to another pack");
        }

        if ((header.IsCompacted ? FindMoved(file, blob.Id, originalOffset) : originalOffset) is not long at)
        {
            return null;
        }

        Span<byte> bytes = stackalloc byte[PackLayout.HeaderSize];
        int read = file.File.Read(bytes, at);
        if (!PackEntryHeader.TryParse(bytes[..read], header.Id, at, out var entry))
        {
            throw new BlobCorruptException(blob.Id, $"the entry header at offset {at} of {Path} is invalid");
        }

        if (entry.Id != blob.Id || entry.Length != blob.Length || entry.OriginalOffset != originalOffset)
        {
            throw new BlobCorruptException(
                blob.Id,
                $"the entry at offset {at} of {Path} contains blob {entry.Id} ({entry.Length} bytes); expected this blob with {blob.Length} bytes"
            );
        }

        return entry.State switch
        {
            PackEntryState.Live => at,
            PackEntryState.Dead => null,
            _ => throw new BlobCorruptException(blob.Id, $"the entry state at offset {at} of {Path} is invalid"),
        };
    }
}

using BleepStore.Storage.FileSystem;

namespace BleepStore.Storage.Local.Packs;

/// <summary>
/// Deletes a batch of blobs from one pack (a file that holds many small blobs). It marks each entry as deleted, frees the entry's disk
/// pages by punching a hole in the file, syncs once, and zeroes the rest of the data. This works on a full disk because it only overwrites existing data.
/// </summary>
internal sealed class PackDeleter(Pack pack, PackDirectory directory)
{
    public void Delete(List<PackDeletion> batch)
    {
        try
        {
            lock (pack.ChangeLock)
            {
                using var file = pack.Lease();
                if (file is not null)
                {
                    Delete(file, batch);
                }
            }
        }
        // The exception is propagated to the waiting callers.
        catch (Exception exception)
        {
            batch.ForEach(deletion => deletion.TrySetException(exception));
        }

        batch.ForEach(static deletion => deletion.TrySetResult());
    }

    private void Delete(PackFile file, List<PackDeletion> batch)
    {
        if (file.Header is not { } header)
        {
            throw new BlobCorruptException(
                batch[0].Id,
                $"the header of {pack.Path} is corrupt or belongs to another pack"
            );
        }

        var table = pack.TableOf(file);
        using var writable = directory.FileSystem.OpenFile(pack.Path, writable: true);
        if (writable is null)
        {
            return;
        }

        var marked = new List<(int Index, bool IsFreed)>(batch.Count);
        bool hasRepaired = false;

        // In this order, a hard disk reads the entries' headers in one sweep.
        foreach (var deletion in batch.OrderBy(static deletion => deletion.OriginalOffset))
        {
            try
            {
                hasRepaired |=
                    pack.Locate(file, deletion.OriginalOffset) is long at
                    && Mark(writable, header, table, deletion, at, marked);
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                deletion.SetException(exception);
            }
        }

        directory.CrashPoints.Hit(BlobCrashPoints.PackMarked);
        writable.Sync();
        directory.CrashPoints.Hit(BlobCrashPoints.PackDeleted);

        // Erase after the sync, so that a power loss cannot leave a live entry without its data.
        foreach (var (index, isFreed) in marked)
        {
            table.MarkDead(index, isFreed);
            var entry = table.EntryAt(index);
            PackDirectory.Erase(writable, entry.Offset, entry.Length, isFreed);
        }

        if (hasRepaired && !pack.IsActive)
        {
            // A corrupt entry header was just overwritten. Rebuild the index, because the pack may no longer contain any corruption.
            directory.FileSystem.TryDelete(pack.TablePath);
            file.Table = null;
            table = pack.TableOf(file);
        }
        else if (!pack.IsActive)
        {
            PackTableFile.MarkDead(
                directory.FileSystem,
                pack.TablePath,
                table.Count,
                marked.ConvertAll(static entry => entry.Index)
            );
        }

        pack.Usage = table.Measure(directory.CanPunch);
        pack.RemoveIfEmpty();
    }

    /// <summary>Marks an entry as deleted. Returns true if writing the mark also repaired a corrupt entry header or state field.</summary>
    private bool Mark(
        IStorageFile writable,
        PackHeader pack,
        PackTable table,
        PackDeletion deletion,
        long at,
        List<(int, bool)> marked
    )
    {
        Span<byte> bytes = stackalloc byte[PackLayout.HeaderSize];
        int read = writable.Read(bytes, at);
        if (!PackEntryHeader.TryParse(bytes[..read], pack.Id, at, out var entry))
        {
            return RepairHeader(writable, pack, table, deletion, at, marked);
        }

        if (entry.Id != deletion.Id)
        {
            return false;
        }

        // Write the deletion mark even if the entry already has one. An earlier process may have failed to sync its mark, leaving it only in the page cache.
        writable.Write(PackEntryHeader.DeadState, at + PackEntryHeader.StateOffset);

        bool isFreed = directory.Free(writable, at, entry.Length);
        if (table.Find(entry.OriginalOffset) is var (index, _))
        {
            marked.Add((index, isFreed));
        }

        return entry.State == PackEntryState.Corrupt;
    }

    /// <summary>
    /// Deletes a blob whose entry header is corrupt, by writing a valid header that marks the entry as deleted. A corrupt header would keep
    /// the pack from being compacted. The blob's length comes from the metadata database and is checked against the pack's index. The
    /// entry's disk pages are not freed.
    /// </summary>
    private static bool RepairHeader(
        IStorageFile writable,
        PackHeader pack,
        PackTable table,
        PackDeletion deletion,
        long at,
        List<(int, bool)> marked
    )
    {
        var known = table.Find(deletion.OriginalOffset);
        bool isOwnEntry = known is var (_, entry)
            ? entry.Id == deletion.Id && entry.Length == deletion.Length
            : at + PackLayout.HeaderSize <= writable.Length
                && !table.Overlaps(at, at + PackLayout.EntryLength(deletion.Length));
        if (!isOwnEntry)
        {
            return false;
        }

        Span<byte> bytes = stackalloc byte[PackLayout.HeaderSize];
        new PackEntryHeader(deletion.Id, deletion.Length, deletion.OriginalOffset, PackEntryState.Dead).Write(
            bytes,
            pack.Id,
            at
        );
        writable.Write(bytes, at);
        if (known is var (index, _))
        {
            marked.Add((index, false));
        }

        return true;
    }
}

using System.Buffers;
using BleepStore.Storage.FileSystem;

namespace BleepStore.Storage.Local.Packs;

/// <summary>
/// Compacts a pack (a file that holds many small blobs) by copying its live entries to a new file and renaming that over the original.
/// Blobs can still be deleted from the original during the copy. Those deletions are applied to the new file just before the rename. All
/// methods block the calling thread. Not thread-safe.
/// </summary>
internal sealed class PackCopy : IDisposable
{
    private const long Stride = 1024 * 1024;

    private readonly PackDirectory _directory;
    private readonly Pack _pack;
    private readonly PackFile _source;
    private readonly PackEntry[] _live;
    private readonly string _path;
    private readonly IStorageFile _file;
    private readonly PackHeader _header;
    private readonly PackTable _table = new();
    private long _tail = PackLayout.FirstEntry;
    private int _next;
    private bool _isSourceReleased;
    private bool _isPublished;

    /// <summary>Starts copying a pack's live entries.</summary>
    /// <param name="source">The current pack file, which must have a valid header. This instance takes its own lease.</param>
    /// <param name="live">The entries to keep, in order.</param>
    public PackCopy(PackDirectory directory, Pack pack, PackFile source, PackEntry[] live)
    {
        _directory = directory;
        _pack = pack;
        _source = source;
        _live = live;
        _path = directory.TemporaryPathOf(pack.Number);
        directory.FileSystem.Delete(_path);
        _file = directory.FileSystem.CreateFile(_path, preallocateBytes: 0);
        _header = PackHeader.Create(pack.Number, isCompacted: true, length: 0);
        source.TryLease();
    }

    public bool IsComplete => _next == _live.Length;

    /// <summary>Whether a corrupt or unreadable entry was found. If so, the pack must be left unchanged.</summary>
    public bool IsCorrupt { get; private set; }

    public long CopiedBytes => _tail - PackLayout.FirstEntry;

    /// <summary>Verifies and copies about 1 MiB of entries.</summary>
    public void CopyStride()
    {
        long end = _tail + Stride;
        for (; _next < _live.Length && _tail < end && !IsCorrupt; _next++)
        {
            Copy(_live[_next]);
        }
    }

    /// <summary>Syncs the copy and replaces the pack with it.</summary>
    public void Publish()
    {
        Invariant.Check(IsComplete && !IsCorrupt, "A compacted pack must contain every live entry.");
        Invariant.Check(!_isPublished, "A published pack must not be rewritten in place.");
        var header = _header with { Length = _tail };
        header.Write(_file);
        _file.SetLength(_tail);
        _file.Sync();
        _directory.CrashPoints.Hit(BlobCrashPoints.PackCopied);
        lock (_pack.ChangeLock)
        {
            using (var current = _pack.Lease())
            {
                if (current?.Header?.Id != _source.Header?.Id)
                {
                    return;
                }

                ApplyConcurrentDeletes(_pack.TableOf(current!));
            }

            ReleaseSource();
#pragma warning disable CA2000 // The pack owns it.
            _pack.Replace(_path, new PackFile(_file, header, _table));
#pragma warning restore CA2000
            _isPublished = true;
            _directory.CrashPoints.Hit(BlobCrashPoints.PackReplaced);
            _directory.SyncDirectory();
            _directory.CrashPoints.Hit(BlobCrashPoints.PackCompacted);
            PackTableFile.Save(_directory.FileSystem, _pack.TablePath, header.Id, _table);
            _pack.Usage = _table.Measure(_directory.CanPunch);
            _pack.RemoveIfEmpty();
        }
    }

    /// <summary>Deletes the copy unless <see cref="Publish"/> has replaced the pack with it.</summary>
    public void Dispose()
    {
        ReleaseSource();
        if (!_isPublished)
        {
            _file.Dispose();
            _directory.FileSystem.TryDelete(_path);
        }
    }

    private void ReleaseSource()
    {
        if (!_isSourceReleased)
        {
            _isSourceReleased = true;
            _source.Dispose();
        }
    }

    private void Copy(in PackEntry entry)
    {
        int size = PackLayout.HeaderSize + (int)BlobLayout.StoredLength(entry.Length);
        byte[] buffer = ArrayPool<byte>.Shared.Rent(size);
        try
        {
            var bytes = buffer.AsSpan(0, size);
            if (
                TryRead(bytes, entry.Offset)
                && StateOf(bytes, entry) == PackEntryState.Live
                && BlobLayout.IsValid(bytes[PackLayout.HeaderSize..], entry.Id, (int)entry.Length)
            )
            {
                Append(bytes, entry);
                return;
            }

            // Verification also fails for an entry that was deleted during the copy. Reread the entry's header. If it is marked as deleted,
            // skip the entry. Otherwise, report corruption.
            IsCorrupt =
                !TryRead(bytes[..PackLayout.HeaderSize], entry.Offset) || StateOf(bytes, entry) != PackEntryState.Dead;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private bool TryRead(Span<byte> bytes, long offset)
    {
        try
        {
            return _source.File.Read(bytes, offset) == bytes.Length;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private void Append(Span<byte> bytes, in PackEntry entry)
    {
        new PackEntryHeader(entry.Id, entry.Length, entry.OriginalOffset, PackEntryState.Live).Write(
            bytes,
            _header.Id,
            _tail
        );
        _file.Write(bytes, _tail);
        _table.Add(new PackEntry(entry.Id, entry.OriginalOffset, _tail, entry.Length, isDead: false));
        _tail += entry.Size;
    }

    private PackEntryState StateOf(ReadOnlySpan<byte> bytes, in PackEntry entry) =>
        PackEntryHeader.TryParse(bytes, _source.Header!.Value.Id, entry.Offset, out var header)
        && header.Id == entry.Id
        && header.OriginalOffset == entry.OriginalOffset
        && header.Length == entry.Length
            ? header.State
            : PackEntryState.Corrupt;

    private void ApplyConcurrentDeletes(PackTable current)
    {
        bool hasMarked = false;
        var entries = _table.ToArray();
        for (int i = 0; i < entries.Length; i++)
        {
            if (current.Find(entries[i].OriginalOffset) is (_, { IsDead: true }))
            {
                _file.Write(PackEntryHeader.DeadState, entries[i].Offset + PackEntryHeader.StateOffset);
                bool isFreed = _directory.Free(_file, entries[i].Offset, entries[i].Length);
                PackDirectory.Erase(_file, entries[i].Offset, entries[i].Length, isFreed);
                _table.MarkDead(i, isFreed);
                hasMarked = true;
            }
        }

        if (hasMarked)
        {
            _file.Sync();
        }
    }
}

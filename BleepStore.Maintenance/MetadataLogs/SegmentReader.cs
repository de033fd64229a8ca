using System.Security.Cryptography;
using BleepStore.Metadata.Engines;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Maintenance.MetadataLogs;

/// <summary>Reads a segment one record at a time. Each record comes from the first copy in which it is intact. All methods block.</summary>
internal sealed class SegmentReader : IDisposable
{
    private readonly List<IStorageFile> _copies;
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly byte[] _recordHeader = new byte[SegmentFormat.RecordHeaderBytes];
    private byte[] _changes = [];
    private long _offset;

    private SegmentReader(List<IStorageFile> copies, SegmentHeader header, int offset)
    {
        _copies = copies;
        Header = header;
        Position = header.Previous;
        _offset = offset;
    }

    public SegmentHeader Header { get; }

    /// <summary>The position of the last record read.</summary>
    public LogPosition Position { get; private set; }

    /// <summary>The total size of the records read.</summary>
    public long RecordBytes { get; private set; }

    /// <summary>Drops a copy from the page cache. After a failed sync, the cache may hold records that the disk does not.</summary>
    public static void Evict(MetadataDisk disk, SegmentId id)
    {
        using var file = disk.Files.OpenFile(Path.Join(disk.Path, id.RelativePath), writable: false);
        file?.Forget();
    }

    /// <summary>Returns null if no copy has an intact header.</summary>
    /// <param name="disks">The directories that may hold a copy.</param>
    /// <exception cref="InvalidDataException">The segment is from a newer release.</exception>
    public static SegmentReader? Open(IFileSystem files, IEnumerable<string> disks, SegmentId id, string storeId)
    {
        List<IStorageFile> copies =
        [
            .. disks
                .Select(disk => TryRead(() => files.OpenFile(Path.Join(disk, id.RelativePath), writable: false)))
                .OfType<IStorageFile>(),
        ];
        SegmentReader? reader = null;
        try
        {
            var found = copies
                .Select(copy => TryRead(() => SegmentFormat.ReadHeader(copy)))
                .FirstOrDefault(read => read?.Header is { } header && header.Id == id && header.StoreId == storeId);
            return reader = found is var (header, bytes) ? new SegmentReader(copies, header, bytes) : null;
        }
        finally
        {
            if (reader is null)
            {
                copies.ForEach(copy => copy.Dispose());
            }
        }
    }

    /// <summary>Returns the next record, which is valid until the next call, or null if no copy has it.</summary>
    public LoggedCommit? Next()
    {
        foreach (var copy in _copies)
        {
            if (TryRead(() => Read(copy)) is { } commit)
            {
                Position = commit.Position;
                _offset = _offset + SegmentFormat.RecordHeaderBytes + commit.Changes.Length;
                RecordBytes += SegmentFormat.RecordHeaderBytes + commit.Changes.Length;
                return commit;
            }
        }

        return null;
    }

    /// <summary>After <see cref="Next"/> has returned null, tells a corrupt record from the end of the log by looking for its successor.</summary>
    public bool HasLaterRecord() =>
        _copies.Exists(copy =>
            TryRead(() =>
                SegmentFormat.ReadRecordHeader(copy, _offset, Position.Index + 1, _recordHeader) is { } length
                && SegmentFormat.ReadRecordHeader(
                    copy,
                    _offset + SegmentFormat.RecordHeaderBytes + length,
                    Position.Index + 2,
                    _recordHeader
                )
                    is not null
            )
        );

    public void Dispose()
    {
        _copies.ForEach(copy => copy.Dispose());
        _hash.Dispose();
    }

    // An unreadable copy is treated like a corrupt one.
    private static T? TryRead<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException && !DiskHealth.IsProcessError(e))
        {
            return default;
        }
    }

    private LoggedCommit? Read(IStorageFile copy)
    {
        if (SegmentFormat.ReadRecordHeader(copy, _offset, Position.Index + 1, _recordHeader) is not { } length)
        {
            return null;
        }

        _changes = _changes.Length < length ? new byte[length] : _changes;
        return copy.Read(_changes.AsSpan(0, length), _offset + SegmentFormat.RecordHeaderBytes) == length
            ? SegmentFormat.Decode(_recordHeader, _hash, Position, Header.Term, _changes.AsMemory(0, length))
            : null;
    }
}

using System.Collections.Concurrent;
using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Maintenance.MetadataLogs;

/// <summary>The index of a log record and its offset in a segment. The offset is 0 if there is no record.</summary>
internal readonly record struct RecordPlace(long Index, long Offset);

/// <summary>Tracks which disks hold a file that a restore needs: a snapshot or a log segment. Thread-safe.</summary>
/// <param name="path">The path within each disk.</param>
internal sealed class StoredCopies(string path)
{
    private readonly ConcurrentDictionary<MetadataDisk, RecordPlace> _reached = new();
    private readonly ConcurrentDictionary<MetadataDisk, UnreadSegment> _unread = new();
    private long _neededIndex;

    /// <summary>A copy is complete once it contains the log record with this index. It is 0 for a snapshot and for an empty segment.</summary>
    public long NeededIndex
    {
        get => Volatile.Read(ref _neededIndex);
        set => Volatile.Write(ref _neededIndex, value);
    }

    /// <summary>The online disks with a complete copy.</summary>
    public List<MetadataDisk> Disks =>
        NeededIndex is var needed
            ? [.. _reached.Where(copy => copy.Value.Index >= needed && copy.Key.IsOnline).Select(copy => copy.Key)]
            : [];

    /// <summary>The disks whose copy counts as complete, but has not been verified yet.</summary>
    public IEnumerable<MetadataDisk> UnreadDisks => _unread.Select(copy => copy.Key);

    public static StoredCopies Of(string path, IEnumerable<MetadataDisk> disks)
    {
        var copies = new StoredCopies(path);
        foreach (var disk in disks)
        {
            copies.Add(disk, last: default);
        }

        return copies;
    }

    /// <summary>Records that a disk's copy is durable up to a log record.</summary>
    public void Add(MetadataDisk disk, RecordPlace last) => _reached[disk] = last;

    /// <summary>Counts a disk's copy as complete, unless <see cref="ForgetIfUnread"/> is called before it has been verified.</summary>
    public void AddUnread(MetadataDisk disk, UnreadSegment segment)
    {
        _unread[disk] = segment;
        Add(disk, last: default);
    }

    /// <summary>Verifies a disk's copy if it is unread. A corrupt or incomplete copy stays unread. Blocks.</summary>
    public void VerifyUnread(MetadataDisk disk, Action onProgress)
    {
        if (_unread.TryGetValue(disk, out var segment) && segment.IsIntactOn(disk, onProgress))
        {
            _unread.TryRemove(disk, out _);
        }
    }

    /// <summary>Forgets a disk's copy if it is still unread. Returns true in that case.</summary>
    public bool ForgetIfUnread(MetadataDisk disk) => _unread.TryRemove(disk, out _) && _reached.TryRemove(disk, out _);

    /// <summary>Forgets a disk's copy if it is gone, unreadable or was replaced by an earlier version. Returns true in that case. Blocks.</summary>
    public bool ForgetIfLost(MetadataDisk disk)
    {
        if (!_reached.TryGetValue(disk, out var last))
        {
            return false;
        }

        try
        {
            using var file = disk.Files.OpenFile(Path.Join(disk.Path, path), writable: false);
            var isIntact =
                file is { Length: > 0 }
                && (
                    last.Offset == 0
                    || SegmentFormat.ReadRecordHeader(
                        file,
                        last.Offset,
                        last.Index,
                        new byte[SegmentFormat.RecordHeaderBytes]
                    )
                        is not null
                );
            return !isIntact && _reached.TryRemove(disk, out _);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return !DiskHealth.IsProcessError(e) && _reached.TryRemove(disk, out _);
        }
    }

    public void Forget(MetadataDisk disk) => _reached.TryRemove(disk, out _);

    /// <summary>Forgets the copies on failed disks. Returns their number.</summary>
    public int ForgetOffline() => _reached.Keys.Count(disk => !disk.IsOnline && _reached.TryRemove(disk, out _));
}

using System.Collections.Immutable;
using BleepStore.Maintenance.MetadataLogs;
using BleepStore.Metadata.Engines;

namespace BleepStore.Maintenance.Snapshots;

/// <summary>The snapshots and log segments that the disks held when the store was opened, and how they relate to the database.</summary>
internal sealed class DiskHistory
{
    /// <summary>A disk's segments are verified, newest first, until their records have this size. Of the others, only the header is read.</summary>
    public const int TailBytes = 16 << 20;

    private readonly Lock _lock = new();
    private readonly List<(MetadataDisk Disk, SnapshotInfo Info)> _snapshots = [];
    private readonly List<SegmentCopy> _segments = [];

    private DiskHistory(LogMark? mark) => Mark = mark;

    public LogMark? Mark { get; }

    /// <summary>The highest term in the name of any file, including unreadable ones.</summary>
    public long HighestTerm { get; private set; }

    /// <summary>The time of the newest change on the disks, or null if they hold no metadata.</summary>
    public DateTimeOffset? Time =>
        _segments
            .Select(segment => segment.Time)
            .Concat(_snapshots.Select(copy => (DateTimeOffset?)copy.Info.Time))
            .Max();

    /// <summary>
    /// True if the disks hold commits that the database lacks. A crash leaves the log at most one record ahead, so anything more means that
    /// the database is an older copy.
    /// </summary>
    public bool IsNewer =>
        Mark is { Position: var own }
        && End is { } end
        && (end.Term > own.Term ? end.Index != own.Index + 1 : end.Term == own.Term && end.Index > own.Index + 1);

    /// <summary>True if the database is known to contain everything that the disks hold.</summary>
    public bool IsContained =>
        Time is null || (Mark is { Position: var own } && End == own && NewestSnapshot?.Log is not null);

    /// <summary>The commit that was logged just before a crash, but is not in the database.</summary>
    public LoggedCommit? Tail =>
        Mark is { IsCurrent: true } && _segments.MaxBy(segment => segment.Header.Term)?.Header.Term is { } term
            ? _segments
                .Where(segment => segment.Header.Term == term)
                .Select(segment => segment.Next)
                .FirstOrDefault(next => next?.Position == End)
            : null;

    private SnapshotInfo? NewestSnapshot => _snapshots.Select(copy => copy.Info).MaxBy(info => info.Order);

    // A segment without records says nothing new if its predecessor was never logged, so only records and snapshots count.
    private LogPosition? End =>
        _segments
            .Where(segment => segment.Time is not null)
            .Select(segment => (LogPosition?)segment.Last)
            .Concat(_snapshots.Select(copy => copy.Info.Log).Where(position => position is not null))
            .MaxBy(position => (position!.Value.Term, position.Value.Index));

    /// <summary>Reads and verifies the end of the log on every disk. Skips a disk that fails.</summary>
    /// <param name="keptTerm">Files of earlier terms are ignored (see <see cref="KeptMetadata"/>).</param>
    public static async Task<DiskHistory> ReadAsync(
        IEnumerable<MetadataDisk> disks,
        string storeId,
        LogMark? mark,
        long keptTerm,
        DiskCalls calls,
        CancellationToken cancellationToken
    )
    {
        var history = new DiskHistory(mark);
        await Task.WhenAll(
            disks.Select(async disk =>
            {
                var part = new DiskHistory(mark);
                if (
                    await calls.TryRunAsync(
                        disk,
                        onProgress => part.Read(disk, storeId, keptTerm, onProgress),
                        cancellationToken
                    )
                    is null
                )
                {
                    history.Add(part);
                }
            })
        );
        return history;
    }

    /// <summary>Returns the snapshot and the segments from which the database can be restored, or an empty list.</summary>
    /// <param name="isUsable">Checks the rest of the snapshot's description.</param>
    public ImmutableList<StoredCopies> FindCopies(Func<SnapshotInfo, bool> isUsable)
    {
        List<SegmentHeader> headers =
        [
            .. _segments.Select(segment => segment.Header).Distinct().OrderBy(header => (header.Term, header.Number)),
        ];
        if (
            Mark is not { IsCurrent: true }
            || NewestSnapshot is not { Log: { } start } newest
            || !isUsable(newest)
            || LogChain.Connect(headers, start, Mark.Position) is not { } links
        )
        {
            return [];
        }

        return
        [
            StoredCopies.Of(
                SnapshotFolder.DatabasePathOf(newest),
                _snapshots.Where(copy => copy.Info.Order == newest.Order).Select(copy => copy.Disk)
            ),
            .. links.Select(link => FindSegmentCopies(link.Header, link.Last.Index)),
        ];
    }

    private StoredCopies FindSegmentCopies(SegmentHeader header, long lastIndex)
    {
        var copies = new StoredCopies(header.Id.RelativePath);
        foreach (var segment in _segments.Where(segment => segment.Header == header))
        {
            if (segment.IsUnread)
            {
                copies.AddUnread(segment.Disk, new UnreadSegment(header, lastIndex));
            }
            else if (segment.Last.Index >= lastIndex)
            {
                copies.Add(segment.Disk, last: default);
            }
        }

        return copies;
    }

    private void Add(DiskHistory part)
    {
        lock (_lock)
        {
            _snapshots.AddRange(part._snapshots);
            _segments.AddRange(part._segments);
            HighestTerm = Math.Max(HighestTerm, part.HighestTerm);
        }
    }

    private void Read(MetadataDisk disk, string storeId, long keptTerm, Action onProgress)
    {
        HighestTerm = UnloggedMark.List(disk.Files, disk.Path).Select(mark => mark.Term).DefaultIfEmpty().Max();
        foreach (
            var info in new SnapshotFolder(disk.Path).List().Select(SnapshotFolder.FindInfo).OfType<SnapshotInfo>()
        )
        {
            HighestTerm = Math.Max(HighestTerm, info.Term);
            if (info.StoreId == storeId && info.Term >= keptTerm)
            {
                _snapshots.Add((disk, info));
            }
        }

        // No segment has a later record than its successor, so the unread ones cannot change where the log ends.
        var verifiedBytes = 0L;
        var ids = SegmentId.List(disk.Files, disk.Path).Where(id => id.Term >= keptTerm);
        foreach (var id in ids.OrderByDescending(id => (id.Term, id.Number)))
        {
            onProgress();
            HighestTerm = Math.Max(HighestTerm, id.Term);
            var isUnread = verifiedBytes >= TailBytes;
            if (!isUnread)
            {
                SegmentReader.Evict(disk, id);
            }

            using var reader = SegmentReader.Open(disk.Files, [disk.Path], id, storeId);
            if (reader is null)
            {
                continue;
            }

            if (isUnread)
            {
                _segments.Add(
                    new SegmentCopy(disk, reader.Header, reader.Position, Time: null, Next: null, IsUnread: true)
                );
            }
            else
            {
                _segments.Add(Scan(disk, reader, onProgress));
                verifiedBytes += reader.RecordBytes;
            }
        }
    }

    private SegmentCopy Scan(MetadataDisk disk, SegmentReader reader, Action onProgress)
    {
        var time = default(DateTimeOffset?);
        var next = default(LoggedCommit?);
        while (reader.Next() is { } commit)
        {
            onProgress();
            time = commit.Time;
            next = commit.Previous == Mark?.Position ? commit with { Changes = commit.Changes.ToArray() } : next;
        }

        return new SegmentCopy(disk, reader.Header, reader.Position, time, next, IsUnread: false);
    }

    /// <summary>One disk's copy of a log segment.</summary>
    /// <param name="Time">The time of the last intact record, or null if there is none.</param>
    /// <param name="Next">The record that follows the database's last commit, if this copy has it.</param>
    /// <param name="IsUnread">True if only the header was read. The other values are then those of an empty segment.</param>
    private sealed record SegmentCopy(
        MetadataDisk Disk,
        SegmentHeader Header,
        LogPosition Last,
        DateTimeOffset? Time,
        LoggedCommit? Next,
        bool IsUnread
    );
}

namespace BleepStore.Storage.Local.Packs;

/// <summary>
/// The thread-safe in-memory index of a pack (a file that holds many small blobs). Entries are sorted by original offset (their offset
/// before any compaction), which matches their order in the file. The index is built during appends, loaded by <see cref="PackTableFile"/>,
/// or rebuilt by scanning the pack.
/// </summary>
/// <param name="isCorrupt">Whether the pack contains unrecognized data or entries with a corrupt state.</param>
internal sealed class PackTable(bool isCorrupt = false, int capacity = 0)
{
    private readonly Lock _lock = new();
    private readonly List<PackEntry> _entries = new(capacity);
    private int _live;
    private long _liveBytes;
    private long _deadBytes;
    private long _deadFreed;

    /// <summary>Whether the pack is corrupt. Such a pack is never compacted or deleted, because it may hold the only copy of a blob.</summary>
    public bool IsCorrupt { get; } = isCorrupt;

    /// <summary>The error that kept a scan from reading part of the pack, or null. A later scan may find more entries.</summary>
    public Exception? ReadError { get; init; }

    public int Count
    {
        get
        {
            lock (_lock)
            {
                return _entries.Count;
            }
        }
    }

    public void Add(PackEntry entry)
    {
        lock (_lock)
        {
            _entries.Add(entry);
            _live++;
            _liveBytes += entry.Size;
            if (entry.IsDead)
            {
                CountAsDead(entry, isFreed: true);
            }
        }
    }

    /// <summary>Finds the entry with the given original offset. Also returns the entry's position in the sorted list.</summary>
    public (int Index, PackEntry Entry)? Find(long originalOffset)
    {
        lock (_lock)
        {
            int low = 0;
            int high = _entries.Count - 1;
            while (low <= high)
            {
                int middle = low + ((high - low) / 2);
                var entry = _entries[middle];
                if (entry.OriginalOffset == originalOffset)
                {
                    return (middle, entry);
                }

                (low, high) = entry.OriginalOffset < originalOffset ? (middle + 1, high) : (low, middle - 1);
            }

            return null;
        }
    }

    /// <summary>Returns whether any entry overlaps the range.</summary>
    public bool Overlaps(long start, long end)
    {
        lock (_lock)
        {
            return _entries.Exists(entry => entry.Offset < end && start < entry.End);
        }
    }

    /// <summary>Marks an entry as deleted. Whether its pages were freed is tracked only in memory.</summary>
    public void MarkDead(int index, bool isFreed)
    {
        lock (_lock)
        {
            var entry = _entries[index];
            if (!entry.IsDead)
            {
                _entries[index] = entry with { IsDead = true };
                CountAsDead(entry, isFreed);
            }
        }
    }

    public PackEntry[] ToArray()
    {
        lock (_lock)
        {
            return [.. _entries];
        }
    }

    /// <summary>Lists the live entries without copying the table. Omits entries that are added during the enumeration.</summary>
    public IEnumerable<PackEntry> ListLive() =>
        Enumerable.Range(0, Count).Select(EntryAt).Where(static entry => !entry.IsDead);

    /// <summary>Computes the pack's space usage.</summary>
    /// <param name="canPunch">Whether the file system supports hole punching. If it does not, the full size of each deleted entry
    /// counts as wasted space.</param>
    public PackUsage Measure(bool canPunch)
    {
        lock (_lock)
        {
            return new PackUsage(_live, _liveBytes, canPunch ? _deadBytes - _deadFreed : _deadBytes, IsCorrupt);
        }
    }

    public PackEntry EntryAt(int index)
    {
        lock (_lock)
        {
            return _entries[index];
        }
    }

    private void CountAsDead(in PackEntry entry, bool isFreed)
    {
        _live--;
        _liveBytes -= entry.Size;
        _deadBytes += entry.Size;
        _deadFreed += isFreed ? PackLayout.Freeable(entry.Offset, entry.Length).Length : 0;
    }
}

/// <summary>The space usage of a pack.</summary>
/// <param name="Live">The number of live blobs.</param>
/// <param name="LiveBytes">The total size of live entries.</param>
/// <param name="WastedBytes">The space that deleted entries still occupy.</param>
/// <param name="IsCorrupt">See <see cref="PackTable.IsCorrupt"/>.</param>
internal sealed record PackUsage(int Live, long LiveBytes, long WastedBytes, bool IsCorrupt)
{
    /// <summary>True if the pack is intact and more than half of its space is wasted.</summary>
    public bool IsWorthCompacting => !IsCorrupt && WastedBytes > LiveBytes;
}

using BleepStore.Storage.FileSystem;

namespace BleepStore.Storage.Local;

/// <summary>
/// Limits the page cache that large uploads fill. The newest files stay cached, because they are the most likely to be read. Older ones are
/// dropped, so that a stream of uploads reuses their memory instead of evicting the metadata. Thread-safe.
/// </summary>
/// <param name="maxBytes">The total size of the files that stay cached.</param>
internal sealed class RecentWrites(long maxBytes, TimeProvider time)
{
    /// <summary>Blobs up to this size are left to the operating system. Every part of a multipart upload but the last is larger.</summary>
    public const long SmallBlobBytes = 4 << 20;

    /// <summary>A file that stays cached for less than this is not worth caching.</summary>
    public static readonly TimeSpan MinUsefulTime = TimeSpan.FromSeconds(3);

    // A larger limit slows uploads on virtual machines that return free memory to their host, because each new page then costs a fault.
    private const long MaxSharedBytes = 384 << 20;
    private const int MemoryShare = 16;

    private readonly Lock _lock = new();
    private readonly Queue<(Entry Entry, long AddedAt)> _entries = new();
    private long _bytes;
    private long? _lastEvictedAddedAt;

    /// <summary>The instance that all disks of the process share, as they share the page cache.</summary>
    public static RecentWrites Shared { get; } =
        new(
            Math.Min(MaxSharedBytes, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / MemoryShare),
            TimeProvider.System
        );

    /// <summary>True if uploads arrive so fast that they push each other out of the cache within <see cref="MinUsefulTime"/>.</summary>
    public bool IsOverrun
    {
        get
        {
            lock (_lock)
            {
                return _lastEvictedAddedAt is { } at && time.GetElapsedTime(at) < MinUsefulTime;
            }
        }
    }

    /// <summary>Makes room for a file that is about to be written.</summary>
    /// <param name="length">The file's length, or null if unknown. Such a file stays cached only if it turns out to be small.</param>
    /// <param name="forget">Starts to drop the finished file from the page cache. It must neither block nor throw.</param>
    public Entry Add(long? length, Action forget)
    {
        if (length is not { } bytes)
        {
            return Entry.UnknownLength;
        }

        if (bytes > maxBytes)
        {
            return Entry.Uncached;
        }

        var added = new Entry(bytes, forget);
        lock (_lock)
        {
            _entries.Enqueue((added, time.GetTimestamp()));
            _bytes += bytes;
        }

        while (TakeSurplus() is { } oldest)
        {
            oldest.Evict();
        }

        return added;
    }

    private Entry? TakeSurplus()
    {
        lock (_lock)
        {
            if (_bytes <= maxBytes)
            {
                return null;
            }

            var (oldest, addedAt) = _entries.Dequeue();
            _lastEvictedAddedAt = addedAt;
            _bytes -= oldest.Bytes;
            return oldest;
        }
    }

    /// <summary>One file's share of the page cache.</summary>
    internal sealed class Entry(long bytes, Action? forget)
    {
        private Action? _forget = forget;

        public static Entry Uncached { get; } = new(bytes: 0, forget: null);

        public static Entry UnknownLength { get; } = new(bytes: 0, forget: null);

        public long Bytes => bytes;

        /// <summary>True if the file must not stay cached. Until the file has its final name, only its writer can drop the pages.</summary>
        public bool IsEvicted => Volatile.Read(ref _forget) is null;

        /// <summary>Returns true if the writer must drop the pages of its finished file.</summary>
        public bool MustDrop(IStorageFile file) => this == UnknownLength ? file.Length > SmallBlobBytes : IsEvicted;

        public void Evict() => Interlocked.Exchange(ref _forget, value: null)?.Invoke();
    }
}

namespace BleepStore.Storage.Local.Packs;

/// <summary>Settings for storing small blobs together in shared files called packs, and for compacting those files.</summary>
internal sealed record PackOptions
{
    /// <summary>The default <see cref="Threshold"/>. For a blob of this size, a separate file is about as efficient as a pack.</summary>
    public const int DefaultThreshold = 256 * 1024;

    /// <summary>
    /// The upper limit for <see cref="Threshold"/>. A limit is needed because each packed blob is first buffered whole in memory.
    /// </summary>
    public const int MaximumThreshold = 1024 * 1024;

    /// <summary>Disables packing and compaction. Blobs in existing packs can still be read and deleted.</summary>
    public static PackOptions Off { get; } = new() { Threshold = 0, UpkeepInterval = null };

    /// <summary>
    /// The size in bytes up to which a blob is stored in a pack, if its size is known in advance. A value of 0 disables packing.
    /// </summary>
    public int Threshold { get; init; } = DefaultThreshold;

    /// <summary>The size at which a pack stops accepting new blobs.</summary>
    public long PackSizeBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>
    /// The memory limit for all blobs that are waiting to be written to a pack. At the limit, further blobs are written as separate files.
    /// </summary>
    public long MaximumBufferedBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>
    /// The number of blobs at which a pack stops accepting more. Appending, listing and deleting need memory for each blob in a pack, and a
    /// pack of tiny blobs would have 131,000.
    /// </summary>
    internal int MaxEntries { get; init; } = 16_384;

    /// <summary>The maximum number of packs kept open for reading.</summary>
    public int MaximumOpenPacks { get; init; } = 128;

    /// <summary>The interval between compaction passes, or null to disable compaction.</summary>
    public TimeSpan? UpkeepInterval { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The compaction rate limit.</summary>
    public long UpkeepBytesPerSecond { get; init; } = 16 * 1024 * 1024;

    /// <summary>The free space that must remain after a pack's compacted copy is written. If less would remain, the pack is not compacted.</summary>
    public long UpkeepFreeBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>Runs the compaction, or null if nothing reads its status.</summary>
    internal JobRunner? Jobs { get; init; }
}

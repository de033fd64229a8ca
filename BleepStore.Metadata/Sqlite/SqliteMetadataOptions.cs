using BleepStore.Metadata.Shared;

namespace BleepStore.Metadata.Sqlite;

/// <summary>File locations and limits for the <c>sqlite</c> metadata engine.</summary>
internal sealed record SqliteMetadataOptions
{
    internal const long DefaultReserveBytes = 64L << 20;

    /// <summary>
    /// The directory for the database, WAL, lock file and reserve file (see <see cref="ReserveBytes"/>). Created with mode 0700 if missing.
    /// </summary>
    public required string Path { get; init; }

    /// <summary>The name of the database file in <see cref="Path"/>.</summary>
    public string FileName { get; init; } = "metadata.db";

    /// <summary>
    /// The id for a new store (32 hex digits), or null for a random id. When a backup is restored, this is the id of the original store.
    /// </summary>
    public string? NewStoreId { get; init; }

    /// <summary>The maximum number of queued commands. Further commands fail with <see cref="MetadataBusyException"/>.</summary>
    public int QueueLimit { get; init; } = 8192;

    /// <summary>The maximum estimated size of all queued commands.</summary>
    public long QueueBytesLimit { get; init; } = 64L << 20;

    /// <summary>
    /// The size of the reserve file, or 0 for no such file. The file only occupies disk space. It is removed when the disk fills up, so
    /// that the database has enough space to commit deletions.
    /// </summary>
    public long ReserveBytes { get; init; } = DefaultReserveBytes;

    /// <summary>
    /// A checkpoint starts when the WAL reaches this size, or earlier if checkpoints are slow. The WAL file keeps up to this much disk
    /// space between checkpoints.
    /// </summary>
    public long JournalSoftLimitBytes { get; init; } = 8L << 20;

    /// <summary>The maximum time spent applying commands before a batch is committed. This limits the latency that batching adds.</summary>
    public TimeSpan BatchTime { get; init; } = TimeSpan.FromMilliseconds(20);

    /// <summary>How long the files keep a deleted inline body. One checkpoint erases all that were deleted in this time.</summary>
    internal TimeSpan EraseDelay { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The clock for <see cref="BatchTime"/>, replaceable in tests.</summary>
    internal TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Keeps a jump of the server's clock from ending a retention or expiration period. Null to trust the clock.</summary>
    internal ClockGuard? Clock { get; init; }

    /// <summary>Receives the outcome of each commit, or null if nothing reads it.</summary>
    internal JobRunner? Jobs { get; init; }

    /// <summary>
    /// True to open an existing store read-only. Only the lock file is written, and all commands are rejected. A WAL left by a crash is read but not
    /// modified.
    /// </summary>
    public bool IsReadOnly { get; init; }

    /// <summary>True for a database under its final name, which an operator may copy. See <see cref="ClosedFile.LeaveEmptyWal"/>.</summary>
    internal bool LeavesEmptyWal { get; init; }

    /// <summary>Receives a message if a stale WAL is set aside.</summary>
    internal Action<string>? OnWarning { get; init; }

    /// <summary>The database size limit in pages, for simulating a full disk in tests. 0 means no limit.</summary>
    internal long MaxPageCount { get; init; }

    /// <summary>Overrides the free space measurement, for tests.</summary>
    internal Func<long>? MeasureFreeBytes { get; init; }
}

namespace BleepStore.Transfer.Backups.Targets;

/// <summary>
/// The Object Lock of a target's files. All members are thread-safe. They throw a <see cref="BackupTargetException"/> that names the
/// permission if one is missing.
/// </summary>
internal interface ILockableFiles
{
    /// <summary>Returns the lock that new files get, or null if they get none.</summary>
    Task<DefaultLock?> FindDefaultAsync(CancellationToken cancellationToken);

    /// <summary>Returns when a file was written, by the provider's clock.</summary>
    Task<DateTimeOffset> GetWriteTimeAsync(string name, CancellationToken cancellationToken);

    /// <summary>Returns a file's lock, which may have expired, or null if it has none.</summary>
    Task<FileLock?> FindAsync(string name, CancellationToken cancellationToken);

    Task SetAsync(string name, FileLock value, CancellationToken cancellationToken);
}

/// <summary>The default retention of a bucket.</summary>
internal sealed record DefaultLock(string Mode, TimeSpan Period);

/// <summary>The retention of a file.</summary>
internal sealed record FileLock(string Mode, DateTimeOffset Until);

using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Backups.Targets;

/// <summary>
/// Stores backup files. File names are relative to the target and consist of lowercase letters, digits, <c>-</c>, <c>.</c> and <c>/</c>.
/// All members are thread-safe and throw <see cref="BackupTargetException"/> on I/O errors.
/// </summary>
internal interface IBackupTarget : IAsyncDisposable
{
    /// <summary>The display name: a path or <c>s3://bucket/prefix</c>.</summary>
    string Name { get; }

    /// <summary>Limits and reports the target's traffic.</summary>
    TransferLine Line { get; }

    /// <summary>The path of a folder target, or null for other targets.</summary>
    string? Folder => null;

    /// <summary>Null if the target cannot be encrypted.</summary>
    TargetKey? Key => null;

    /// <summary>True if the target's files are encrypted, or will be by its first backup.</summary>
    bool IsEncrypted => Key is { HasPassword: true };

    /// <summary>Null if the target cannot have Object Lock.</summary>
    ILockableFiles? Locks => null;

    /// <summary>The size of the ranges of a file that a media error makes unreadable.</summary>
    int BlockBytes => 4096;

    /// <summary>Sets a check that must pass before a write or deletion follows a failed request or a wait for its turn, or none for null.</summary>
    void GuardChanges(Func<CancellationToken, Task>? check) { }

    /// <summary>Returns the bucket and key of a file in an S3 target, or null for other targets.</summary>
    (string Bucket, string Key)? ObjectOf(string name) => null;

    /// <summary>Deletes the temporary files of interrupted writes. The caller must hold the target's lock.</summary>
    /// <param name="isOwn">
    /// Returns true if a temporary file may be deleted. The argument is the name that the file would have had after a successful write.
    /// </param>
    ValueTask RemoveUnfinishedAsync(Func<string, bool> isOwn, CancellationToken cancellationToken) =>
        ValueTask.CompletedTask;

    /// <summary>Atomically creates or replaces a file. It is durable on return.</summary>
    ValueTask WriteAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken);

    /// <summary>
    /// Fills the buffer, stopping early only at the end of the file. Returns the byte count, or null if the file does not exist.
    /// </summary>
    /// <exception cref="MediaErrorException">The range is damaged.</exception>
    ValueTask<int?> ReadAsync(string name, long offset, Memory<byte> buffer, CancellationToken cancellationToken);

    /// <summary>Lists a folder recursively, in name order.</summary>
    IAsyncEnumerable<BackupFile> ListAsync(string folder, CancellationToken cancellationToken);

    /// <summary>Deletes a file if it exists.</summary>
    ValueTask DeleteAsync(string name, CancellationToken cancellationToken);

    /// <summary>Deletes a file if it exists, with a check that replaces the one of <see cref="GuardChanges"/> for this deletion alone.</summary>
    ValueTask DeleteGuardedAsync(
        string name,
        Func<CancellationToken, Task> check,
        CancellationToken cancellationToken
    ) => DeleteAsync(name, cancellationToken);
}

/// <summary>Opens a target with a server's credentials and password for it, without any I/O.</summary>
/// <exception cref="BackupTargetException">The name is invalid, or there are no credentials.</exception>
internal delegate IBackupTarget TargetOpener(string name);

/// <summary>The name and size of a file in a backup target.</summary>
/// <param name="Version">A value that changes when the file is rewritten, or empty if it is unknown.</param>
internal readonly record struct BackupFile(string Name, long Length, string Version = "");

/// <summary>A backup or restore cannot proceed. The message is written for the operator.</summary>
internal sealed class BackupTargetException(string message, Exception? innerException = null)
    : IOException(message, innerException)
{
    /// <summary>True if the target has no free space.</summary>
    public bool IsFull { get; private init; }

    /// <summary>True if pruning has stopped because a restore or verification is reading the target.</summary>
    public bool IsHeldByReader { get; init; }

    /// <summary>True if a snapshot was removed while it was being read.</summary>
    public bool IsPruned { get; init; }

    public static BackupTargetException Full(string message, Exception? innerException = null) =>
        new(
            $"{message.TrimEnd('.')}. The target is full. Add space, or remove old snapshots with 'bleepstore backup prune TARGET --keep N'.",
            innerException
        )
        {
            IsFull = true,
        };
}

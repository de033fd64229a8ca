namespace BleepStore.Storage;

/// <summary>Lets recovery tests terminate the process between two specific steps of a write.</summary>
internal interface ICrashPoints
{
    /// <summary>Called after the named step completes. Thread-safe; a no-op in production.</summary>
    void Hit(string name);
}

/// <summary>The no-op implementation used in production.</summary>
internal sealed class NoCrashPoints : ICrashPoints
{
    private NoCrashPoints() { }

    public static NoCrashPoints Instance { get; } = new();

    /// <inheritdoc/>
    public void Hit(string name) { }
}

/// <summary>The names that storage backends pass to <see cref="ICrashPoints.Hit"/>, in execution order.</summary>
internal static class BlobCrashPoints
{
    /// <summary>The data is written but not synced.</summary>
    public const string Written = "blob.written";

    /// <summary>The file is synced, but its directory is not. A new blob is renamed before this step, and a replacement after it.</summary>
    public const string Synced = "blob.synced";

    /// <summary>The file is renamed, but the directory is not synced.</summary>
    public const string Renamed = "blob.renamed";

    /// <summary>A copy is linked to its source's file, but is not verified, and the directory is not synced.</summary>
    public const string Linked = "blob.linked";

    /// <summary>The blob is durable, but the write is not acknowledged.</summary>
    public const string DirectorySynced = "blob.directory-synced";

    /// <summary>The file is unlinked, but the directory is not synced.</summary>
    public const string Deleted = "blob.deleted";

    /// <summary>The deletion is durable but not acknowledged.</summary>
    public const string DeleteSynced = "blob.delete-synced";

    /// <summary>A batch of entries is appended to a pack (a file that holds many small blobs) but not synced.</summary>
    public const string PackWritten = "pack.written";

    /// <summary>The batch and the pack's directory entry are durable, but the writes are not acknowledged.</summary>
    public const string PackSynced = "pack.synced";

    /// <summary>Pack entries are marked as deleted, but the marks are not synced.</summary>
    public const string PackMarked = "pack.marked";

    /// <summary>The deletion marks are durable but not acknowledged.</summary>
    public const string PackDeleted = "pack.deleted";

    /// <summary>Compaction has copied a pack's remaining entries to a temporary file and synced that file.</summary>
    public const string PackCopied = "pack.copied";

    /// <summary>The compacted file is renamed over the pack, but the directory is not synced.</summary>
    public const string PackReplaced = "pack.replaced";

    /// <summary>The compacted pack is durable, but its index file is not written.</summary>
    public const string PackCompacted = "pack.compacted";
}

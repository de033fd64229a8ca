namespace BleepStore.Storage;

/// <summary>
/// The small file next to the blobs that records which metadata database owns them. Callers must not write it concurrently.
/// </summary>
internal interface IOwnerFile
{
    const string Name = "owner.json";

    const int MaximumBytes = 16 * 1024;

    /// <summary>Reads the file from the storage backend, never from a cache. Returns null if it does not exist.</summary>
    ValueTask<byte[]?> ReadAsync(CancellationToken cancellationToken);

    /// <summary>Replaces the file atomically and durably.</summary>
    ValueTask WriteAsync(byte[] content, CancellationToken cancellationToken);

    /// <summary>Sets the check that must pass before the storage sends a deletion that has failed or waited. A disk needs none.</summary>
    void GuardRetries(Func<CancellationToken, ValueTask<bool>> isOwned) { }

    /// <summary>True if the last read found the disk out of place, so that its result says nothing about the owner.</summary>
    bool WasUnmounted => false;
}

using BleepStore.Storage.Gateways;

namespace BleepStore.Storage.Sqlite;

/// <summary>Opens a storage backend that keeps all blobs in one SQLite database.</summary>
internal static class SqliteObjectStorage
{
    /// <summary>Opens or creates the database, locks it and reads the identity of the store that owns it.</summary>
    /// <param name="path">The database file. The lock file and WAL are created in the same directory.</param>
    /// <param name="mayRemove">
    /// False to keep the unreferenced data that an earlier process left behind, such as incomplete uploads, for inspection.
    /// </param>
    /// <param name="maxSizeBytes">A limit on the total size of the blobs, or null.</param>
    /// <exception cref="FileSystem.StoreLockedException">Another process has locked the database.</exception>
    internal static ValueTask<GatewayObjectStorage> OpenAsync(
        string path,
        bool mayRemove,
        long? maxSizeBytes,
        TimeProvider time,
        CancellationToken cancellationToken
    )
#pragma warning disable CA2000 // The returned storage disposes the provider.
        =>
        GatewayObjectStorage.OpenAsync(
            new SqliteBlobProvider(path, mayRemove, maxSizeBytes),
            cancellationToken,
            new ProviderTimeouts { InFlightGrace = TimeSpan.Zero, IsMonitored = false },
            time
        );
#pragma warning restore CA2000
}

using BleepStore.Storage;

namespace BleepStore.Maintenance.Tiering;

/// <summary>An open connection to the directory or bucket of a tier.</summary>
internal interface ITierLocation : IAsyncDisposable
{
    IObjectStorage Storage { get; }

    IOwnerFile OwnerFile { get; }

    /// <summary>The store that the location's <c>store.json</c> names, or null if it has none.</summary>
    string? StoreId { get; }

    /// <summary>Allows writes, and creates <c>store.json</c> if necessary. Cheap after the first call.</summary>
    /// <exception cref="IOException">The location cannot be written safely.</exception>
    ValueTask PrepareAsync(string storeId, CancellationToken cancellationToken);
}

/// <summary>Opens a tier's location. Returns null instead of creating a directory unless <paramref name="mayCreate"/> is true.</summary>
internal delegate ValueTask<ITierLocation?> TierConnector(bool mayCreate, CancellationToken cancellationToken);

namespace BleepStore.Metadata.Records;

/// <summary>A store-managed key that wraps object data keys.</summary>
/// <param name="Id">The key number, starting at 1.</param>
/// <param name="WrappedKey">The key, wrapped by the root key (the store's master encryption key). Opaque to the metadata layer.</param>
/// <remarks>The row with ID 0 is not a store key. It holds the keys that external key services have wrapped.</remarks>
internal sealed record StoreKeyRecord(int Id, ReadOnlyMemory<byte> WrappedKey);

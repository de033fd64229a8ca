using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>
/// Adds a store key unless its id is taken. A store key encrypts the per-object data keys. Returns the encrypted store key with that id:
/// the existing one if the id was taken, or else the new one.
/// </summary>
internal sealed record AddStoreKey : MetadataCommand<ReadOnlyMemory<byte>>
{
    public required int Id { get; init; }

    public required ReadOnlyMemory<byte> WrappedKey { get; init; }

    /// <inheritdoc/>
    public override ReadOnlyMemory<byte> Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindStoreKey(Id) is { } present)
        {
            return present;
        }

        transaction.PutStoreKey(Id, WrappedKey);
        return WrappedKey;
    }
}

/// <summary>
/// Replaces a store key with a copy that is encrypted with a new root key (the master encryption key). Returns false if the store key has
/// changed since the caller read it.
/// </summary>
internal sealed record RewrapStoreKey : MetadataCommand<bool>
{
    public required StoreKeyRecord Before { get; init; }

    public required ReadOnlyMemory<byte> WrappedKey { get; init; }

    /// <inheritdoc/>
    public override bool Apply(IMetadataTransaction transaction)
    {
        if (
            transaction.FindStoreKey(Before.Id) is not { } present
            || !present.Span.SequenceEqual(Before.WrappedKey.Span)
        )
        {
            return false;
        }

        transaction.PutStoreKey(Before.Id, WrappedKey);
        return true;
    }
}

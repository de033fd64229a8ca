namespace BleepStore.Storage.Tiers;

/// <summary>
/// Sends each call to primary storage or to a tier, and owns them all. The name, free space, health and listing are those of primary
/// storage, so that a tier's outage affects only its own blobs.
/// </summary>
internal sealed class TieredStorage(IObjectStorage primary, StorageTiers tiers) : IObjectStorage, IStorageWrapper
{
    public IObjectStorage Inner => primary;

    public StorageTiers Tiers => tiers;

    public string Name => primary.Name;

    public bool IsDurable => primary.IsDurable;

    public long? FreeBytes => primary.FreeBytes;

    public ValueTask<StoredBlob> WriteAsync(
        BlobAddress address,
        Stream content,
        long? length,
        CancellationToken cancellationToken
    ) => Select(address.Tier).WriteAsync(address, content, length, cancellationToken);

    public ValueTask<Stream?> OpenAsync(
        StoredBlob blob,
        long offset,
        long length,
        CancellationToken cancellationToken
    ) => Select(StorageTier.NameIn(blob.Backend)).OpenAsync(blob, offset, length, cancellationToken);

    public async ValueTask<StoredBlob> CopyAsync(
        StoredBlob source,
        long offset,
        long length,
        BlobAddress address,
        CancellationToken cancellationToken
    )
    {
        var from = Select(StorageTier.NameIn(source.Backend));
        var to = Select(address.Tier);
        if (from == to)
        {
            return await to.CopyAsync(source, offset, length, address, cancellationToken);
        }

        await using var content = await from.OpenAsync(source, offset, length, cancellationToken)
            ?? throw new FileNotFoundException($"Blob {source.Id} does not exist.");
        return await to.WriteAsync(address, content, length, cancellationToken);
    }

    public bool CanLink(StoredBlob source) => StorageTier.NameIn(source.Backend) is null && primary.CanLink(source);

    public ValueTask<StoredBlob?> TryLinkAsync(StoredBlob source, BlobId id, CancellationToken cancellationToken) =>
        CanLink(source) ? primary.TryLinkAsync(source, id, cancellationToken) : ValueTask.FromResult<StoredBlob?>(null);

    public ValueTask DeleteAsync(StoredBlob blob, CancellationToken cancellationToken) =>
        Select(StorageTier.NameIn(blob.Backend)).DeleteAsync(blob, cancellationToken);

    public IAsyncEnumerable<StoredBlob> ListAsync(CancellationToken cancellationToken) =>
        primary.ListAsync(cancellationToken);

    public ValueTask RemoveUnfinishedAsync(uint node, uint boot, CancellationToken cancellationToken) =>
        primary.RemoveUnfinishedAsync(node, boot, cancellationToken);

    public ValueTask CheckHealthAsync(CancellationToken cancellationToken) =>
        primary.CheckHealthAsync(cancellationToken);

    public async ValueTask DisposeAsync()
    {
        foreach (var tier in tiers.All)
        {
            await tier.DisposeAsync();
        }

        await primary.DisposeAsync();
    }

    private IObjectStorage Select(string? tier) => tier is null ? primary : tiers.Require(tier);
}

/// <summary>Looks inside a <see cref="TieredStorage"/>.</summary>
internal static class TieredStorageExtensions
{
    /// <summary>Returns the storage without its tiers and other wrappers.</summary>
    public static IObjectStorage Primary(this IObjectStorage storage) =>
        storage is IStorageWrapper wrapper ? wrapper.Inner.Primary() : storage;
}

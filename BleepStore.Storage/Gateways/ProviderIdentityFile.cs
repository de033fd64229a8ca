using BleepStore.Storage.Local;

namespace BleepStore.Storage.Gateways;

/// <summary>Reads and writes <c>store.json</c> at a storage provider. The file records which store the blobs belong to.</summary>
internal sealed class ProviderIdentityFile(IBlobProvider provider, ProviderCalls calls)
{
    public const string Name = "store.json";

    private const int MaximumBytes = 4096;

    /// <summary>Records a store and its boot number, unless another store came first. Returns what the file then holds.</summary>
    public async Task<StoreIdentity> ClaimAsync(string storeId, uint boot, CancellationToken cancellationToken)
    {
        var identity = new StoreIdentity(storeId, boot);
        var existing = await ReadAsync(cancellationToken);
        // Several servers of the same store may start concurrently. Keep the highest boot number.
        while (existing is null || (existing.StoreId == storeId && existing.HighestBoot < boot))
        {
            try
            {
                using var content = Part.Of(identity.ToBytes());
                await calls.RunAsync(
                    token => provider.PutAsync(new NewObject(Name, MustBeNew: existing is null), content, token),
                    cancellationToken,
                    content
                );
                // If the provider lacks conditional writes, two stores can both create the file. Read the file back to see which store wrote last.
                existing = existing is null ? await ReadAsync(cancellationToken) ?? identity : identity;
            }
            catch (ProviderFaultException) when (existing is null)
            {
                // Either another server created store.json first, or this write succeeded and its response was lost.
                existing = await ReadAsync(cancellationToken);
            }
        }

        return existing;
    }

    public async Task<StoreIdentity?> ReadAsync(CancellationToken cancellationToken) =>
        await calls.ReadSmallObjectAsync(Name, MaximumBytes, cancellationToken) is { } bytes
            ? StoreIdentity.Parse(bytes, $"{provider.Location}/{Name}")
            : null;
}

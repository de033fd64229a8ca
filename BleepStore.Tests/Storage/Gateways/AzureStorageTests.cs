using BleepStore.Storage.Azure;
using BleepStore.Storage.Gateways;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>Blobs in a container of Azure Blob Storage.</summary>
public sealed class AzureStorageTests(Azurite azurite) : ProviderContract, IClassFixture<Azurite>
{
    private protected override ValueTask<IBlobProvider> ConnectAsync(string prefix)
    {
        azurite.Require();
        return ValueTask.FromResult<IBlobProvider>(AzureObjectStorage.Connect(azurite.ConnectionString, azurite.Container, prefix));
    }
}

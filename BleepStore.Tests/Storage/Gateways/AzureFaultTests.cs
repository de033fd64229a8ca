using BleepStore.Storage.Azure;
using BleepStore.Storage.Gateways;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>An Azure Blob Storage that fails.</summary>
[Part(Parts.Services)]
public sealed class AzureFaultTests(Azurite azurite) : ProviderFaultTests, IClassFixture<Azurite>
{
    private protected override ValueTask<Uri> StartAsync()
    {
        azurite.Require();
        return ValueTask.FromResult(new Uri($"http://127.0.0.1:{azurite.Port}"));
    }

    private protected override IBlobProvider Connect(Uri endpoint, string prefix) =>
        AzureObjectStorage.Connect(Azurite.ConnectionStringAt(endpoint.Port), azurite.Container, prefix);
}

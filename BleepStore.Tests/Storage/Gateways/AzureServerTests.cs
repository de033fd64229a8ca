namespace BleepStore.Tests.Storage.Gateways;

/// <summary>Tests a server process on Azure with realistic credentials.</summary>
[Part(Parts.Services)]
public sealed class AzureServerTests(Azurite azurite) : IClassFixture<Azurite>
{
    [Fact]
    [Part(Parts.Lengthy)]
    public async Task A_server_stores_object_data_in_Azure()
    {
        azurite.Require();
        await ProcessClient.ShouldServeAsync(
            new Dictionary<string, string?>
            {
                ["BLEEPSTORE__STORAGE__BACKEND"] = "azure",
                ["BLEEPSTORE__STORAGE__AZURE__CONTAINER"] = azurite.Container,
                ["BLEEPSTORE__STORAGE__AZURE__PREFIX"] = "server/",
                ["AZURE_STORAGE_CONNECTION_STRING"] = azurite.ConnectionString,
            }
        );
    }
}

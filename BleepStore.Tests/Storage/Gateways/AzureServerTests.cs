namespace BleepStore.Tests.Storage.Gateways;

/// <summary>The real process over Azure, with keys as people have them.</summary>
public sealed class AzureServerTests(Azurite azurite) : IClassFixture<Azurite>
{
    [Fact]
    public async Task Azure_keeps_the_bytes_of_a_server()
    {
        azurite.Require();
        await ProcessClient.ShouldServeAsync(new Dictionary<string, string?>
        {
            ["BLEEPSTORE__STORAGE__BACKEND"] = "azure",
            ["BLEEPSTORE__STORAGE__AZURE__CONTAINER"] = azurite.Container,
            ["BLEEPSTORE__STORAGE__AZURE__PREFIX"] = "server/",
            ["AZURE_STORAGE_CONNECTION_STRING"] = azurite.ConnectionString,
        });
    }
}

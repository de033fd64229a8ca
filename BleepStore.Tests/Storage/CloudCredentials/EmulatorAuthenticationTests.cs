using BleepStore.Emulators;
using BleepStore.Storage;
using BleepStore.Storage.Azure;
using BleepStore.Storage.Gateways;
using BleepStore.Tests.Storage.Gateways;

namespace BleepStore.Tests.Storage.CloudCredentials;

/// <summary>Verifies that the emulators cannot hide missing or incorrect credentials.</summary>
public sealed class EmulatorAuthenticationTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_wrong_Azure_account_key_is_a_permanent_failure()
    {
        await using var azure = await AzureServer.StartAsync();
        var connection = Azurite
            .ConnectionStringAt(azure.Port)
            .Replace("AccountKey=E", "AccountKey=X", StringComparison.Ordinal);

        var failure = await Should.ThrowAsync<StorageUnavailableException>(async () =>
            await GatewayObjectStorage.OpenAsync(
                AzureObjectStorage.Connect(connection, AzureServer.Container, ""),
                Token
            )
        );

        failure.Message.ShouldContain("AuthenticationFailed");
        failure.IsPermanent.ShouldBeTrue();
    }

    [Fact]
    public async Task DynamoDB_rejects_an_unsigned_request()
    {
        await using var dynamo = await DynamoServer.StartAsync();
        using var client = new HttpClient();
        using var body = new StringContent("{}");

        using var response = await client.PostAsync(dynamo.Endpoint, body, Token);

        (await response.Content.ReadAsStringAsync(Token)).ShouldContain("MissingAuthenticationToken");
    }
}

using System.Security.Cryptography;
using System.Text;
using BleepStore.Emulators;
using BleepStore.Metadata.Cosmos;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Processes;
using Microsoft.AspNetCore.Http;
using Npgsql;

namespace BleepStore.Tests.Storage.CloudCredentials;

/// <summary>Runs the server with each kind of Microsoft Entra ID identity.</summary>
[Part(Parts.Processes)]
public sealed class AzureCredentialTests : IAsyncLifetime
{
    private IdentityServer _identity = null!;
    private AzureServer _azure = null!;
    private AccessProxy _blobs = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _identity = await IdentityServer.StartAsync();
        _azure = await AzureServer.StartAsync();
        _azure.AccessToken = () => _identity.TokenFor(IdentityServer.StorageAudience);
        _blobs = await AccessProxy.StartAsync(_azure.Port, ProxyProtocol.Https);
    }

    public async ValueTask DisposeAsync()
    {
        await _blobs.DisposeAsync();
        await _azure.DisposeAsync();
        await _identity.DisposeAsync();
    }

    [Fact]
    [Part(Parts.Lengthy)]
    [RealDeadlines]
    public async Task Blob_Storage_and_PostgreSQL_renew_a_managed_identity_and_survive_an_outage()
    {
        await using var postgres = await PostgresServer.StartAsync(isDurable: false, Token);
        await using var admin = NpgsqlDataSource.Create(postgres.ConnectionString);
        await File.WriteAllTextAsync(
            (string)(await QueryAsync("SHOW hba_file"))!,
            "host all app 127.0.0.1/32 password\nhost all bleep 127.0.0.1/32 trust\n",
            Token
        );
        await QueryAsync("CREATE ROLE app LOGIN; GRANT CREATE ON DATABASE postgres TO app; SELECT pg_reload_conf()");
        await RequireCurrentTokenAsync();
        // The Blob Storage SDK keeps using a token until it expires.
        _identity.Lifetime = TimeSpan.FromSeconds(5);

        await RenewalScenario.RunAsync(
            _identity,
            new(WithBlobStorage(_identity.AzureManagedIdentity))
            {
                ["AZURE_CLIENT_ID"] = IdentityServer.ClientId,
                ["BLEEPSTORE__METADATA__ENGINE"] = "postgres",
                ["BLEEPSTORE__METADATA__POSTGRES__CONNECTION_STRING"] =
                    $"postgres://app@127.0.0.1:{postgres.Port}/postgres",
                ["BLEEPSTORE__METADATA__POSTGRES__USE_MANAGED_IDENTITY"] = "true",
            },
            RequireCurrentTokenAsync
        );

        _identity.Requests.ShouldAllBe(path =>
            path.StartsWith("/msi", StringComparison.Ordinal) && path.Contains(IdentityServer.ClientId)
        );

        // Reconnecting during the outage must not succeed with a token that the server obtained just before it.
        Task RequireCurrentTokenAsync() =>
            QueryAsync(
                $"""
                ALTER ROLE app PASSWORD '{_identity.TokenFor(IdentityServer.PostgresAudience)}' CONNECTION LIMIT {(
                    _identity is { FailureStatus: not null, Generation: 0 } ? 0 : -1
                )};
                COMMIT;
                SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'app'
                """
            );

        async Task<object?> QueryAsync(string sql)
        {
            await using var command = admin.CreateCommand(sql);
            return await command.ExecuteScalarAsync(Token);
        }
    }

    [Fact]
    [Part(Parts.Matrix)]
    [RealDeadlines]
    public async Task Blob_Storage_and_Cosmos_DB_renew_a_workload_identity_and_survive_an_outage()
    {
        var cosmos = await SharedServers.GetCosmosAsync();
        var container = SharedEngines.NewName("c");
        await (
            await CosmosRowStore.OpenAsync(
                new CosmosOptions(cosmos.CosmosConnectionString, "bleepstore", container),
                Token
            )
        ).DisposeAsync();
        await using var account = await AccessProxy.StartAsync(cosmos.Port, ProxyProtocol.Https);
        account.Authenticate = request =>
            TryExchangeCosmosToken(request, cosmos.CosmosConnectionString.Split("AccountKey=")[1]);
        // The Cosmos DB SDK keeps using a token until it expires.
        _identity.Lifetime = TimeSpan.FromSeconds(5);

        await RenewalScenario.RunAsync(
            _identity,
            new(WithBlobStorage(_identity.AzureWorkloadIdentity))
            {
                ["BLEEPSTORE__METADATA__ENGINE"] = "cosmos",
                ["BLEEPSTORE__METADATA__COSMOS__ENDPOINT"] = account.Url.ToString(),
                ["BLEEPSTORE__METADATA__COSMOS__CONTAINER"] = container,
                ["BLEEPSTORE__METADATA__COSMOS__USE_MANAGED_IDENTITY"] = "true",
            }
        );

        _identity.Requests.Distinct().ShouldAllBe(path => path.Contains("/oauth2/v2.0/token"));
    }

    [Fact]
    public async Task A_virtual_machine_gets_its_token_from_the_instance_metadata_service()
    {
        await using var server = await ServerProcess.StartAsync(
            new ServerProcessOptions { Environment = WithBlobStorage(_identity.Variables) },
            Token
        );

        _identity.Requests.ShouldHaveSingleItem().ShouldStartWith("/metadata/identity/oauth2/token");
    }

    [Fact]
    public async Task A_service_principal_starts_only_with_the_correct_secret()
    {
        var environment = WithBlobStorage(
            new(_identity.AzureWorkloadIdentity)
            {
                ["AZURE_FEDERATED_TOKEN_FILE"] = null,
                ["AZURE_CLIENT_SECRET"] = "wrong",
            }
        );
        await using var server = ServerProcess.Launch(new ServerProcessOptions { Environment = environment });

        (await server.WaitForExitAsync(TestTimeout.Limit, Token)).ShouldBe(4, server.Log.Tail(20));
        server.Log.Tail(20).ShouldContain("The identity was rejected");

        environment["AZURE_CLIENT_SECRET"] = IdentityServer.Proof;
        await server.RestartAsync(Token);
    }

    private Dictionary<string, string?> WithBlobStorage(Dictionary<string, string?> environment) =>
        new(environment)
        {
            ["BLEEPSTORE__STORAGE__BACKEND"] = "azure",
            ["BLEEPSTORE__STORAGE__AZURE__ENDPOINT_URL"] = _blobs.Url + "devstoreaccount1",
            ["BLEEPSTORE__STORAGE__AZURE__CONTAINER"] = AzureServer.Container,
            ["BLEEPSTORE__STORAGE__AZURE__USE_MANAGED_IDENTITY"] = "true",
        };

    /// <summary>Replaces a valid token with an account key signature, which the emulator requires.</summary>
    private bool TryExchangeCosmosToken(HttpRequest request, string key)
    {
        if (
            Uri.UnescapeDataString(request.Headers.Authorization.ToString())
            != $"type=aad&ver=1.0&sig={_identity.TokenFor(IdentityServer.CosmosAudience)}"
        )
        {
            return false;
        }

        var path = request.Path.Value!.Split('/', StringSplitOptions.RemoveEmptyEntries);
        var (type, owner) = path.Length % 2 == 1 ? (path[^1], path[..^1]) : (path.ElementAtOrDefault(^2), path);
        var text =
            $"{request.Method.ToLowerInvariant()}\n{type}\n{string.Join('/', owner)}\n{request.Headers["x-ms-date"].ToString().ToLowerInvariant()}\n\n";
        request.Headers.Authorization =
            "type=master&ver=1.0&sig="
            + Convert.ToBase64String(HMACSHA256.HashData(Convert.FromBase64String(key), Encoding.UTF8.GetBytes(text)));
        return true;
    }
}

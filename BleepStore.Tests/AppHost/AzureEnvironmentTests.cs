using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Amazon.S3;
using Azure.Core.Pipeline;
using Azure.Storage.Blobs;
using BleepStore.Aspire.Client;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Storage.CloudCredentials;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.AppHost;

/// <summary>Starts servers with the environment that <c>app.bicep</c> deploys. PostgreSQL and Azurite require TLS, and the servers have only a managed identity.</summary>
[Part(Parts.Services)]
public sealed class AzureEnvironmentTests
{
    private const string Identity = "bleepstore-identity";
    private const string Vault = "https://vault.example/";
    private const string AccessKey = "GENERATED0ACCESS0KEY";
    private const string SecretKey = "Generated0Secret0Key0Of0Forty0Characters";

    private static readonly Dictionary<string, string> Secrets = new()
    {
        [Vault + "secrets/access-key"] = AccessKey,
        [Vault + "secrets/secret-key"] = SecretKey,
        [Vault + "secrets/root-key"] = new string('7', 64),
    };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task Two_servers_with_the_published_environment_share_a_store_that_outlives_their_disks()
    {
        await using var identity = await IdentityServer.StartAsync();
        await using var postgres = await PostgresServer.StartAsync(isDurable: false, Token);
        await using var azurite = await NodeEmulator.StartAzuriteAsync(
            "--oauth",
            "basic",
            "--cert",
            identity.CertificateFile,
            "--key",
            identity.KeyFile
        );
        await CreateDatabaseAsync(postgres, identity);
        await CreateBlobContainerAsync(azurite);
        var apps = await Bicep.EvaluateAsync(
            "BleepStore.AppHost/Publishing/app.bicep",
            new Dictionary<string, string>
            {
                ["image"] = "registry.example/bleepstore:1",
                ["registry"] = "registry.example",
                ["domain"] = "apps.example",
                ["environmentId"] = "environment",
                ["identityName"] = Identity,
                ["identityClientId"] = IdentityServer.ClientId,
                ["postgresHost"] = postgres.Address,
                ["blobEndpoint"] = $"https://127.0.0.1:{azurite.Port}/devstoreaccount1/",
                ["vaultUri"] = Vault,
            }
        );
        apps.Select(app => (string?)app!["name"]).ShouldBe(["bleepstore", "bleepstore-console"]);
        var (s3App, consoleApp) = (apps[0]!["properties"]!, apps[1]!["properties"]!);
        ((int)s3App["template"]!["scale"]!["minReplicas"]!).ShouldBeGreaterThanOrEqualTo(2);

        await using var first = Launch(s3App, "BLEEPSTORE__SERVER__PORT", identity);
        await using var console = Launch(consoleApp, "BLEEPSTORE__SERVER__ADMIN_PORT", identity);
        await WaitForProbesAsync(first, s3App);
        await WaitForProbesAsync(console, consoleApp);
        using var writer = CreateClient(first);
        using var reader = CreateClient(console);
        await writer.PutBucketAsync("photos", Token);
        await writer.PutSampleAsync("photos", "cat", ServerSideEncryptionMethod.AES256);
        await reader.ShouldHaveSampleAsync("photos", "cat");

        using var browser = new HttpClient
        {
            BaseAddress = console.AdminUrl,
            DefaultRequestHeaders = { Host = "bleepstore-console.apps.example" },
        };
        (await browser.GetStringAsync("/console/settings.json", Token)).ShouldContain(
            "https://bleepstore.apps.example"
        );

        // A new revision starts on an empty disk while the old one is running.
        await using var next = Launch(s3App, "BLEEPSTORE__SERVER__PORT", identity);
        await WaitForProbesAsync(next, s3App);
        await first.KillAsync(Token);
        using var nextClient = CreateClient(next);
        await nextClient.ShouldHaveSampleAsync("photos", "cat");
        next.Log.StandardError.ShouldBeEmpty();
        identity.Requests.ShouldNotBeEmpty();
        identity.Requests.ShouldAllBe(path => path.Contains(IdentityServer.ClientId));
    }

    private static ServerProcess Launch(JsonNode app, string ingressPortVariable, IdentityServer identity)
    {
        var secrets = app["configuration"]!["secrets"]!
            .AsArray()
            .ToDictionary(secret => (string)secret!["name"]!, secret => Secrets[(string)secret!["keyVaultUrl"]!]);
        var container = app["template"]!["containers"]![0]!;
        var environment = identity.AzureManagedIdentity;
        foreach (var variable in container["env"]!.AsArray())
        {
            environment[(string)variable!["name"]!] = (string?)variable["value"]
                ?? secrets[(string)variable["secretRef"]!];
        }

        app["configuration"]!["ingress"]!["targetPort"]!.ToString().ShouldBe(environment[ingressPortVariable]);
        container["probes"]!
            .AsArray()
            .Select(probe => probe!["httpGet"]!["port"]!.ToString())
            .Distinct()
            .ShouldHaveSingleItem()
            .ShouldBe(environment["BLEEPSTORE__SERVER__PORT"]);

        // Remove the test defaults, and move the admin listener to a free loopback port. ServerProcess does the same for the S3 listener.
        environment.Add("BLEEPSTORE__METADATA__SQLITE__PATH", null);
        environment.Add("BLEEPSTORE__STORAGE__LOCAL__ROOT_DIR", null);
        (environment["BLEEPSTORE__SERVER__ADMIN_HOST"], environment["BLEEPSTORE__SERVER__ADMIN_PORT"]) = (
            "127.0.0.1",
            "0"
        );
        return ServerProcess.Launch(new() { Environment = environment });
    }

    private static async Task WaitForProbesAsync(ServerProcess server, JsonNode app)
    {
        await server.WaitUntilReadyAsync(Token);
        var probes = app["template"]!["containers"]![0]!["probes"]!.AsArray();
        probes.Select(probe => (string?)probe!["type"]).ShouldBe(["Startup", "Liveness", "Readiness"]);
        using var http = new HttpClient { BaseAddress = server.S3Url };
        foreach (var path in probes.Select(probe => (string)probe!["httpGet"]!["path"]!))
        {
            await TestTimeout.UntilAsync(
                async () =>
                {
                    using var response = await http.GetAsync(path, Token);
                    return response.StatusCode == HttpStatusCode.OK;
                },
                path
            );
        }
    }

    private static async Task CreateDatabaseAsync(PostgresServer postgres, IdentityServer identity)
    {
        await postgres.WriteFileAsync(
            "server.crt",
            await File.ReadAllTextAsync(identity.CertificateFile, Token),
            Token
        );
        await postgres.WriteFileAsync("server.key", await File.ReadAllTextAsync(identity.KeyFile, Token), Token);
        await postgres.WriteFileAsync(
            "pg_hba.conf",
            $"hostssl bleepstore {Identity} 127.0.0.1/32 password\nhost all bleep 127.0.0.1/32 trust\n",
            Token
        );
        await postgres.QueryAsync(
            $"CREATE ROLE \"{Identity}\" LOGIN PASSWORD '{identity.TokenFor(IdentityServer.PostgresAudience)}'",
            $"CREATE DATABASE bleepstore OWNER \"{Identity}\"",
            "ALTER SYSTEM SET ssl = on",
            "SELECT pg_reload_conf()"
        );
        await TestTimeout.UntilAsync(async () => await postgres.QueryAsync("SHOW ssl") is "on");
    }

    private static async Task CreateBlobContainerAsync(NodeEmulator azurite)
    {
        using var handler = new SocketsHttpHandler();
        handler.SslOptions.CertificateChainPolicy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { LoopbackCertificate.Instance },
            RevocationMode = X509RevocationMode.NoCheck,
        };
        using var transport = new HttpClientTransport(handler);
        var connectionString = Azurite
            .ConnectionStringAt(azurite.Port)
            .Replace("=http", "=https", StringComparison.Ordinal);
        await new BlobContainerClient(
            connectionString,
            "blobs",
            new BlobClientOptions { Transport = transport }
        ).CreateAsync(cancellationToken: Token);
    }

    private static EndpointS3Client CreateClient(ServerProcess server) =>
        new(AccessKey, SecretKey, new EndpointS3Config(server.S3Url, ServerProcess.Region));
}

using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using BleepStore.Emulators;
using BleepStore.Provisioning.Startup;
using BleepStore.Storage.CloudCredentials;
using BleepStore.Tests.EndToEnd.Rotation;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Servers;
using Microsoft.AspNetCore.Http;

namespace BleepStore.Tests.Storage.CloudCredentials;

/// <summary>Runs Firestore and Cloud Storage with Google credentials files and the metadata server.</summary>
public sealed class GoogleCredentialTests : IAsyncLifetime
{
    private IdentityServer _identity = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _identity = await IdentityServer.StartAsync();
        _identity.Map("/token", request => IsSigned(request.Form["assertion"]!) ? IssueToken() : null);
        _identity.Map("/sts", request => request.Form["subject_token"] == IdentityServer.Proof ? IssueToken() : null);
        _identity.Map("/computeMetadata/v1/instance/service-accounts/default/token", request =>
            request.Headers["Metadata-Flavor"] == "Google" ? IssueToken() : null
        );
    }

    public ValueTask DisposeAsync() => _identity.DisposeAsync();

    [Theory]
    [Part(Parts.Services)]
    [InlineData("service_account")]
    [InlineData("external_account")]
    public async Task Firestore_and_Cloud_Storage_accept_a_credentials_file(string type)
    {
        await using var google = await GcsServer.StartAsync();
        await using var bucket = await RequireTokenAsync(google.Endpoint.Port, ProxyProtocol.Http);
        await using var database = await RequireTokenAsync(
            (await SharedServers.GetFirestoreAsync()).Port,
            ProxyProtocol.Grpc
        );
        await using var server = await TestServer.StartAsync(options =>
        {
            options.Variables["FIRESTORE_EMULATOR_HOST"] = database.Url.Authority;
            options.Variables["GOOGLE_APPLICATION_CREDENTIALS"] = WriteCredentials(type);
            options.Variables["BLEEPSTORE_ROOT_KEY"] = new string('1', 64);
            options
                .Set("data", _identity.Variables["HOME"]!)
                .Set("metadata.engine", "firestore")
                .Set("metadata.firestore.project", "test")
                .Set("metadata.firestore.collection", SharedEngines.NewName("c"))
                .Set("storage.backend", "gcp")
                .Set("storage.gcp.bucket", GcsServer.Bucket)
                .Set("storage.gcp.endpoint_url", bucket.Url.ToString());
        });

        await server.Client.PutBucketAsync("bucket", Token);
        await server.Client.PutObjectAsync(
            new()
            {
                BucketName = "bucket",
                Key = "key",
                ContentBody = "data",
            },
            Token
        );

        _identity.Requests.Count.ShouldBe(2, "each service gets one token and reuses it");
    }

    [Fact]
    [Part(Parts.Matrix)]
    [RealDeadlines]
    public async Task Firestore_and_Cloud_Storage_renew_a_workload_identity_and_survive_an_outage()
    {
        await using var google = await GcsServer.StartAsync();
        await using var bucket = await RequireTokenAsync(google.Endpoint.Port, ProxyProtocol.Http);
        await using var database = await RequireTokenAsync(
            (await SharedServers.GetFirestoreAsync()).Port,
            ProxyProtocol.Grpc
        );
        // The SDK does not reuse a token that expires within a minute.
        _identity.Lifetime = TimeSpan.FromSeconds(30);

        await RenewalScenario.RunAsync(
            _identity,
            new(_identity.Variables)
            {
                ["FIRESTORE_EMULATOR_HOST"] = database.Url.Authority,
                ["BLEEPSTORE__METADATA__ENGINE"] = "firestore",
                ["BLEEPSTORE__METADATA__FIRESTORE__PROJECT"] = "test",
                ["BLEEPSTORE__METADATA__FIRESTORE__COLLECTION"] = SharedEngines.NewName("c"),
                ["BLEEPSTORE__METADATA__FIRESTORE__USE_MANAGED_IDENTITY"] = "true",
                ["BLEEPSTORE__STORAGE__BACKEND"] = "gcp",
                ["BLEEPSTORE__STORAGE__GCP__BUCKET"] = GcsServer.Bucket,
                ["BLEEPSTORE__STORAGE__GCP__ENDPOINT_URL"] = bucket.Url.ToString(),
                ["BLEEPSTORE__STORAGE__GCP__USE_MANAGED_IDENTITY"] = "true",
            }
        );
    }

    [Theory]
    [InlineData("")]
    [InlineData("[]")]
    [InlineData("{}")]
    [InlineData("""{"type":null}""")]
    [InlineData("""{"type":"unknown"}""")]
    [InlineData("""{"type":"external_account"}""")]
    [InlineData(
        """{"type":"service_account","client_email":"a@b","private_key":"-----BEGIN PRIVATE KEY-----\nMIIE\n-----END PRIVATE KEY-----"}"""
    )]
    public async Task An_invalid_credentials_file_is_reported_by_name(string json) =>
        (
            await Should.ThrowAsync<InvalidDataException>(() => FindAsync(_identity.WriteFile("bad.json", json)))
        ).Message.ShouldContain("bad.json");

    [Theory]
    [InlineData(400, false)]
    [InlineData(502, true)]
    public async Task Startup_retries_an_outage_but_not_a_revoked_key(int status, bool isRetried)
    {
        _identity.FailureStatus = status;

        var failure = await Should.ThrowAsync<CloudCredentialsException>(() =>
            FindAsync(WriteCredentials("service_account"))
        );

        StartupRetry.IsTransient(failure).ShouldBe(isRetried);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Firestore_and_Cloud_Storage_read_the_credentials_file_again_when_its_key_is_revoked()
    {
        await using var google = await GcsServer.StartAsync();
        await using var bucket = await RequireTokenAsync(google.Endpoint.Port, ProxyProtocol.Http);
        await using var site = new RotationSite();
        _identity.Lifetime = TimeSpan.FromSeconds(1);
        var file = WriteCredentials("service_account");
        var firestore = (await FindAsync(file)).ShouldNotBeNull();
        await site.StartAsync(options =>
            options
                .Set("storage.backend", "gcp")
                .Set("storage.gcp.bucket", GcsServer.Bucket)
                .Set("storage.gcp.endpoint_url", bucket.Url.ToString())
                .Set("storage.gcp.credentials_file", file)
        );

        WriteCredentials("external_account");
        _identity.Map("/token", _ => null);

        await site.FinishAsync();
        await TestTimeout.UntilAsync(async () =>
            await firestore.GetTokenAsync(Token) is not null && firestore.Secret.WasReplaced
        );
    }

    [Fact]
    public async Task The_gcloud_credentials_are_not_used_for_a_custom_endpoint()
    {
        WriteCredentials("service_account", ".config/gcloud/application_default_credentials.json");

        (await FindAsync(file: null, isGoogle: false)).ShouldBeNull();
        (await FindAsync(file: null, isGoogle: true)).ShouldNotBeNull();
    }

    private static bool IsSigned(string jwt) =>
        jwt.Split('.') is [var header, var claims, var signature]
        && LoopbackCertificate.Key.VerifyData(
            Encoding.ASCII.GetBytes($"{header}.{claims}"),
            Base64Url.DecodeFromChars(signature),
            HashAlgorithmName.SHA256,
            RSASignaturePadding.Pkcs1
        );

    private Task<GoogleCredentials?> FindAsync(string? file, bool isGoogle = true) =>
        GoogleCredentials.FindAsync(
            GoogleCredentials.FirestoreScope,
            file,
            useManagedIdentity: false,
            isGoogle,
            _identity.Variables!,
            TimeProvider.System,
            Token
        );

    private IResult IssueToken() =>
        Results.Json(
            new
            {
                access_token = _identity.TokenFor("google"),
                token_type = "Bearer",
                expires_in = (long)_identity.Lifetime.TotalSeconds,
            }
        );

    private async Task<AccessProxy> RequireTokenAsync(int port, ProxyProtocol protocol)
    {
        var proxy = await AccessProxy.StartAsync(port, protocol);
        proxy.Authenticate = request => request.Headers.Authorization == $"Bearer {_identity.TokenFor("google")}";
        return proxy;
    }

    private string WriteCredentials(string type, string name = "google.json") =>
        _identity.WriteFile(
            name,
            type == "service_account"
                ? JsonSerializer.Serialize(
                    new
                    {
                        type,
                        client_email = "store@example.com",
                        private_key = LoopbackCertificate.Key.ExportPkcs8PrivateKeyPem(),
                        token_uri = _identity.Url + "/token",
                    }
                )
                : JsonSerializer.Serialize(
                    new
                    {
                        type,
                        audience = "//iam.googleapis.com/projects/1/locations/global/workloadIdentityPools/pool/providers/provider",
                        subject_token_type = "urn:ietf:params:oauth:token-type:jwt",
                        token_url = _identity.Url + "/sts",
                        credential_source = new { file = _identity.ProofFile },
                    }
                )
        );
}

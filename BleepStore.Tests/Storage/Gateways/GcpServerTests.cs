using System.Security.Cryptography;
using System.Text.Json.Nodes;
using BleepStore.Emulators;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>Tests a server process on Google Cloud Storage with realistic credentials.</summary>
[Part(Parts.Processes)]
public sealed class GcpServerTests(GcsFixture google) : IClassFixture<GcsFixture>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task A_server_stores_object_data_in_GCS_with_a_service_account_key()
    {
        using var directory = new TemporaryDirectory();
        using var key = RSA.Create(2048);
        var file = directory.Join("google.json");
        var credentials = new JsonObject
        {
            ["type"] = "service_account",
            ["project_id"] = "project",
            ["private_key_id"] = "1",
            ["private_key"] = key.ExportPkcs8PrivateKeyPem(),
            ["client_email"] = "store@project.iam.gserviceaccount.com",
            ["client_id"] = "1",
            ["token_uri"] = new Uri(google.Endpoint, GcsServer.TokenPath).ToString(),
        };
        await File.WriteAllTextAsync(file, credentials.ToJsonString(), Token);
        await ProcessClient.ShouldServeAsync(
            new Dictionary<string, string?>
            {
                ["BLEEPSTORE__STORAGE__BACKEND"] = "gcp",
                ["BLEEPSTORE__STORAGE__GCP__BUCKET"] = GcsServer.Bucket,
                ["BLEEPSTORE__STORAGE__GCP__PREFIX"] = "server/",
                ["BLEEPSTORE__STORAGE__GCP__ENDPOINT_URL"] = google.Endpoint.ToString(),
                ["GOOGLE_APPLICATION_CREDENTIALS"] = file,
            }
        );
        google.Tokens.ShouldBeGreaterThan(0);
    }
}

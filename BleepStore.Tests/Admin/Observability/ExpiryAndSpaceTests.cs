using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using BleepStore.Admin.Observability.Health;
using BleepStore.Api.CommandLine;
using BleepStore.Api.Hosting;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.S3.Accounts;
using BleepStore.ServiceDefaults;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace BleepStore.Tests.Admin.Observability;

/// <summary>Certificates that expire and a metadata disk that fills up appear in the status, the health and the metrics.</summary>
public sealed class ExpiryAndSpaceTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(15, 0, 0)]
    [InlineData(13, 0, 1)]
    [InlineData(-1, 1, 0)]
    public async Task The_servers_certificate_is_a_warning_for_14_days_and_then_a_problem(
        int daysLeft,
        int problems,
        int warnings
    )
    {
        var path = Write("server", daysLeft);
        await using var server = await TestServer.StartAsync(options =>
            options.Set("server.tls.cert", path).Set("server.tls.key", path + ".key")
        );

        var expiry = server.Services.GetRequiredService<CertificateExpiry>();
        await expiry.RefreshAsync(Token);
        var found = expiry.ListFindings().ToLookup(finding => finding.IsProblem);
        var health = await server.Services.GetRequiredService<HealthMonitor>().CheckAsync(Token);

        (found[true].Count(), found[false].Count()).ShouldBe((problems, warnings));
        health.Status.ShouldBe(problems > 0 ? HealthStatus.Degraded : HealthStatus.Healthy);
    }

    [Fact]
    public async Task The_certificates_of_event_and_replication_targets_count_but_a_retired_CA_in_a_bundle_does_not()
    {
        var (client, bundle) = (Write("client", daysLeft: -1), Write("bundle", daysLeft: 100));
        await File.AppendAllTextAsync(bundle, await File.ReadAllTextAsync(client, Token), Token);
        await using var server = await TestServer.StartAsync(options =>
            options
                .Set("queue.enabled", "true")
                .Set("queue.backend", "webhook")
                .Set("queue.webhook.url", "https://127.0.0.1:1/")
                .Set("queue.webhook.allow_private", "true")
                .Set("queue.webhook.ca_file", bundle)
                .Set("queue.webhook.cert_file", client)
                .Set("queue.webhook.key_file", client + ".key")
        );
        var target = new RemoteTarget("peer", "https://127.0.0.1:1", "key", ["*"])
        {
            Region = RemoteTarget.DefaultRegion,
            Protocol = RemoteTarget.AutoProtocol,
            RecheckSeconds = RemoteTarget.DefaultRecheckSeconds,
            CaCertificate = await File.ReadAllTextAsync(Write("peer", daysLeft: 3), Token),
        };
        (
            await server
                .Services.GetRequiredService<RemoteTargets>()
                .PutAsync(target, "secret-key", replaces: false, Token)
        ).ShouldBeNull();

        var status = await StatusAsync(server, exitCode: 1);

        status.ShouldContain("queue.webhook.cert_file expired");
        status.ShouldContain("replication.target.peer expires");
        status.ShouldNotContain("ca_file");
        (await GetAsync(server, "/health")).ShouldContain("A TLS certificate has expired");
        (await GetAsync(server, "/metrics")).ShouldContain(
            "bleepstore_certificate_expiry_timestamp_seconds{certificate=\"queue.webhook.ca_file\"}"
        );
    }

    [Fact]
    public async Task The_certificates_of_the_database_connection_are_found()
    {
        var (client, authority) = (Write("client", daysLeft: 3), Write("authority", daysLeft: 100));
        await using var server = await TestServer.StartAsync();

        Find(
                "postgres",
                (
                    "connection_string",
                    $"postgres://db.test/store?sslmode=verify-ca&sslcert={client}&sslrootcert={authority}"
                )
            )
            .ShouldBe(["metadata.postgres.sslcert", "metadata.postgres.sslrootcert"]);
        Find(
                "etcd",
                ("endpoints:0", "https://db.test:2379"),
                ("ca_file", authority),
                ("cert_file", client),
                ("key_file", client + ".key")
            )
            .ShouldBe(["metadata.etcd.cert_file", "metadata.etcd.ca_file"]);

        IEnumerable<string> Find(string engine, params (string Key, string Value)[] settings)
        {
            var options = ConfigurationLoader.Load(
                settings
                    .Select(setting => (Key: $"metadata:{engine}:{setting.Key}", setting.Value))
                    .Concat<(string Key, string Value)>([
                        ("metadata:engine", engine),
                        ("storage:backend", "aws"),
                        ("storage:aws:bucket", "upstream"),
                    ])
                    .ToDictionary(
                        setting => setting.Key,
                        setting => new SourcedValue(setting.Value, "test"),
                        StringComparer.Ordinal
                    )
            );
            var inventory = ActivatorUtilities.CreateInstance<CertificateInventory>(server.Services, options);
            return inventory
                .ListLoaded()
                .Concat(inventory.ReadFiles())
                .OrderBy(used => used.ExpiresAt)
                .Select(used => used.Name);
        }
    }

    [Theory]
    [InlineData(11, 100, false, false)]
    [InlineData(9, 100, true, false)]
    [InlineData(1, 100, true, true)]
    [InlineData(100, 4000, false, false)]
    [InlineData(19, 4000, true, false)]
    public void The_metadata_disk_is_low_before_it_is_critical(
        long availableGiB,
        long capacityGiB,
        bool isLow,
        bool isCritical
    )
    {
        var space = new MetadataSpace(availableGiB << 30, capacityGiB << 30);

        (space.IsLow, space.IsCritical).ShouldBe((isLow, isCritical));
    }

    [Fact]
    public async Task A_metadata_disk_that_is_low_on_space_is_a_warning()
    {
        var limit = Math.Min(Volume.GetTotalBytes(_directory.Path) / 10, 20L << 30);
        var reserve = Math.Max(0, Volume.GetFreeBytes(_directory.Path) - (limit * 6 / 10));
        await using var server = await StartAsync(reserve.ToString(CultureInfo.InvariantCulture));

        (await StatusAsync(server, exitCode: 0)).ShouldContain("The metadata disk is nearly full");
    }

    [Fact]
    public async Task A_full_metadata_disk_degrades_the_health_but_the_server_stays_ready()
    {
        await using var server = await StartAsync(minFree: "900TiB");

        (await GetAsync(server, "/health")).ShouldMatch("^{\"status\":\"degraded\".*The metadata disk is full");
        (await GetAsync(server, "/metrics")).ShouldContain("\nbleepstore_metadata_disk_available_bytes 0\n");
        await GetAsync(server, "/readyz");
    }

    private static async Task<string> StatusAsync(TestServer server, int exitCode)
    {
        await using var output = new StringWriter();
        var actual = await CommandLineApp.RunAsync(
            ["status", "--json", "--url", server.AdminEndpoint!.ToString()],
            new Dictionary<string, string>(),
            output,
            output
        );
        actual.ShouldBe(exitCode, output.ToString());
        return output.ToString();
    }

    private static async Task<string> GetAsync(TestServer server, string path)
    {
        using var http = new HttpClient { BaseAddress = server.Endpoint };
        using var response = await http.GetAsync(path, Token);
        response.StatusCode.ShouldBe(HttpStatusCode.OK);
        return await response.Content.ReadAsStringAsync(Token);
    }

    private Task<TestServer> StartAsync(string minFree) =>
        TestServer.StartAsync(options =>
        {
            (options.IsDurable, options.DataDirectory) = (true, _directory.Path);
            options.Set("storage.min_free", minFree);
        });

    private string Write(string name, int daysLeft)
    {
        var (path, now) = (_directory.Join(name), TimeProvider.System.GetUtcNow());
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            now.AddDays(-30),
            now.AddDays(daysLeft)
        );
        File.WriteAllText(path, certificate.ExportCertificatePem() + "\n");
        File.WriteAllText(path + ".key", key.ExportPkcs8PrivateKeyPem());
        return path;
    }
}

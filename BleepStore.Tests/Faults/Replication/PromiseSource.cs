using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using BleepStore.Api.CommandLine;
using BleepStore.Maintenance.Tiering;
using BleepStore.Metadata.Listing;
using BleepStore.S3.Accounts;
using BleepStore.Storage;
using BleepStore.Tests.EndToEnd.Tiers;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;
using BleepStore.Tests.Transfer.Import;
using BleepStore.Tests.Transfer.Replication;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Faults.Replication;

/// <summary>The server to which a <see cref="PromiseRun"/> replicates.</summary>
/// <param name="Server">The server, if it runs in this process, so that the run can apply its lifecycle actions.</param>
internal sealed record PromiseDestination(
    Uri Endpoint,
    string AccessKey,
    string SecretKey,
    bool IsVersioned,
    string Protocol = RemoteTarget.AutoProtocol,
    TestServer? Server = null
);

/// <summary>The source of a <see cref="PromiseRun"/>, with plain S3 clients for its bucket, the destination's, and a bucket to import from.</summary>
internal sealed class PromiseSource : IAsyncDisposable
{
    public const string Bucket = ReplicationSource.Bucket;

    private readonly TemporaryDirectory _directory;
    private readonly ReplicationSource _site;
    private readonly TestServer _legacy;

    private PromiseSource(
        TestServer server,
        TestServer legacy,
        TemporaryDirectory directory,
        PromiseDestination destination,
        int seed
    )
    {
        var signer = new TestSigner(server.AccessKey, server.SecretKey);
        (_site, _legacy, _directory) = (new ReplicationSource(server), legacy, directory);
        Own = new CrashClient
        {
            Name = Bucket,
            Endpoint = server.Endpoint,
            Signer = signer,
        };
        Legacy = new CrashClient
        {
            Name = "legacy",
            Endpoint = legacy.Endpoint,
            Signer = signer,
        };
        Copy = new CrashClient
        {
            Name = $"copy-{seed}",
            Endpoint = destination.Endpoint,
            Signer = new TestSigner(destination.AccessKey, destination.SecretKey),
        };
    }

    public ReplicationSource Site => _site;

    public CrashClient Own { get; }

    public CrashClient Legacy { get; }

    public CrashClient Copy { get; }

    public string Backups => _directory.Join("store");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static async Task<PromiseSource> StartAsync(PromiseDestination destination, int seed)
    {
        var directory = new TemporaryDirectory();
        var server = await TestServer.StartAsync(options =>
        {
            // Only blobs move to a tier. The shortest bodies stay inline.
            options
                .Set("encryption.allow_customer_keys_over_http", "true")
                .Set("storage.inline_threshold", "8")
                .IsDurable = true;
            foreach (var (key, value) in TieredBucket.TierSettings("local", ("root_dir", directory.Join("tier"))))
            {
                options.Set(key, value);
            }
        });
        var source = new PromiseSource(server, await TestServer.StartAsync(), directory, destination, seed);
        foreach (var client in new[] { source.Own, source.Legacy, source.Copy })
        {
            await client.CreateBucketAsync(Token);
        }

        await SetVersioningAsync(source.Legacy, "Enabled");
        if (destination.IsVersioned)
        {
            await SetVersioningAsync(source.Copy, "Enabled");
        }

        var target = new RemoteTarget(
            "peer",
            destination.Endpoint.ToString(),
            destination.AccessKey,
            [server.AccessKey]
        )
        {
            Region = RemoteTarget.DefaultRegion,
            Protocol = destination.Protocol,
            RecheckSeconds = 1,
            AllowUnversioned = true,
            AllowUnencrypted = true,
        };
        (
            await server
                .Services.GetRequiredService<RemoteTargets>()
                .PutAsync(target, destination.SecretKey, replaces: false, Token)
        ).ShouldBeNull();
        return source;
    }

    public static Task SetVersioningAsync(CrashClient client, string status) =>
        new SiteBucket(client).PutDocumentAsync(
            "?versioning",
            $"<VersioningConfiguration xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"><Status>{status}</Status></VersioningConfiguration>"
        );

    public static string PathOf(string key) => string.Join('/', key.Split('/').Select(Uri.EscapeDataString));

    /// <summary>Returns a key's current object as text, null if it has none, or the status of any other response.</summary>
    public static async Task<string?> ReadAsync(CrashClient client, string key)
    {
        var response = await client.SendAsync("GET", $"/{client.Name}/{PathOf(key)}", [], Token);
        return response.Status switch
        {
            HttpStatusCode.OK =>
                $"{Encoding.UTF8.GetString(response.Body)} {response.Headers.GetValueOrDefault("x-amz-meta-write")}",
            HttpStatusCode.NotFound => null,
            _ => response.Status.ToString(),
        };
    }

    /// <summary>Returns the cause for each key that the command lists as differing.</summary>
    public async Task<Dictionary<string, string>> ListDifferencesAsync()
    {
        var page = await _site.RunAsync(0, "differences", Bucket);
        return JsonNode.Parse(page)!["differences"]!
            .AsArray()
            .ToDictionary(row => (string)row!["key"]!, row => (string)row!["cause"]!, StringComparer.Ordinal);
    }

    /// <summary>Moves every version of a key to the tier, or back if it is there. Returns the number of versions moved.</summary>
    public async Task<int> MoveAsync(string key)
    {
        var (bucket, moved) = ((await _site.Metadata.FindBucketAsync(Bucket, Token))!, 0);
        var page = await _site.Metadata.ListVersionsAsync(
            bucket.BucketId,
            new VersionListQuery(key, "", null, null, 1000),
            Token
        );
        using var budget = new MoveBudget(new LineRate(bytesPerSecond: 0, TimeProvider.System));
        foreach (
            var (version, isLatest) in page.Versions.Where(row => row.Version.Key == key && !row.Version.IsDeleteMarker)
        )
        {
            var move =
                version.StorageClass == "STANDARD"
                    ? new VersionMove(bucket, version, isLatest, "cold", TieredBucket.Infrequent)
                    : new VersionMove(bucket, version, isLatest, Tier: null, "STANDARD");
            moved += await _site.Server.Services.GetRequiredService<VersionMover>().MoveAsync(move, budget, Token)
                ? 1
                : 0;
        }

        return moved;
    }

    /// <summary>Runs a command that may skip objects, such as those with SSE-C. Returns its exit code and its last line.</summary>
    public async Task<string> RunAsync(params string[] arguments)
    {
        var server = _site.Server;
        await using var output = new StringWriter();
        var url = arguments[0] == "import" ? server.Endpoint : server.AdminEndpoint!;
        var environment = ImportFixture.CreateEnvironment(server.AccessKey, server.SecretKey, server);
        var exitCode = await CommandLineApp.RunAsync(
            [.. arguments, "--url", url.ToString()],
            environment,
            output,
            output
        );
        exitCode.ShouldNotBe(2, output.ToString());
        return $"exit {exitCode}, {output.ToString().Trim().Split('\n')[^1]}";
    }

    public async ValueTask DisposeAsync()
    {
        Own.Dispose();
        Legacy.Dispose();
        Copy.Dispose();
        await _site.DisposeAsync();
        await _legacy.DisposeAsync();
        _directory.Dispose();
    }
}

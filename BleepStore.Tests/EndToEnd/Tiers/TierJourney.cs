using System.Net;
using BleepStore.Api.CommandLine;
using BleepStore.Tests.Cluster.Database;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.EndToEnd.Tiers;

/// <summary>The server that holds a tier's blobs.</summary>
/// <param name="Settings">The tier's configuration.</param>
/// <param name="ListAsync">Lists the names of everything in the tier's location.</param>
/// <param name="SetDownAsync">Starts or ends an outage.</param>
internal sealed record TierProvider(
    Dictionary<string, string> Settings,
    Func<Task<IEnumerable<string>>> ListAsync,
    Func<bool, Task> SetDownAsync
);

/// <summary>
/// Takes server processes through the whole life of a tier: uploads, transitions, an outage, a kill, a backup, a recall and the tier's removal.
/// It writes through the first server, and reads through the last.
/// </summary>
internal sealed class TierJourney(TestDeployment[] nodes, TierProvider provider) : IAsyncDisposable
{
    private readonly HttpClient _http = new();
    private ServerProcess[] _servers = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async Task RunAsync()
    {
        using var backups = new TemporaryDirectory();
        using var writer = new TieredBucket(() => _servers[0].S3Url);
        using var reader = new TieredBucket(() => _servers[^1].S3Url) { Objects = writer.Objects };
        await StartAsync(provider.Settings);
        await writer.PutSamplesAsync("put/", TieredBucket.Infrequent);
        await writer.PutSamplesAsync("moved/");
        await writer.TransitionAsync("moved/");
        await reader.ShouldBeIntactAsync(TieredBucket.Infrequent);
        (await CountBlobsAsync()).ShouldBe(8);

        await provider.SetDownAsync(true);
        (await reader.SendAsync("GET", "moved/plain")).Status.ShouldBe(HttpStatusCode.ServiceUnavailable);
        await writer.PutAsync("local");
        (await reader.SendAsync("GET", "local")).Expect(HttpStatusCode.OK);
        await TestTimeout.UntilAsync(() => HasTierProblemAsync(_servers[^1]));
        await _http.GetStringAsync(new Uri(_servers[^1].S3Url, "/readyz"), Token);
        await provider.SetDownAsync(false);
        await _servers[^1].KillAsync(Token);
        await _servers[^1].RestartAsync(Token);
        await WaitForTierAsync();
        await reader.ShouldBeIntactAsync();
        await RunAsync("check", "--deep", "--tiers");
        await RunAsync("backup", backups.Join("store"), "--with-root-key");

        await RunAsync("tier", "recall", "cold");
        await reader.ShouldBeIntactAsync("STANDARD");
        await TestTimeout.UntilAsync(async () => await CountBlobsAsync() == 0);
        await TestTimeout.UntilAsync(async () =>
            (await RunAsync("tier", "recall", "cold")).Contains("You can remove it", StringComparison.Ordinal)
        );
        await StopAsync();
        await StartAsync(tier: []);
        await reader.ShouldBeIntactAsync("STANDARD");
        (await RunAsync("check")).ShouldContain("no damage found");
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        foreach (var server in _servers)
        {
            await server.DisposeAsync();
        }
    }

    private async Task StartAsync(Dictionary<string, string> tier)
    {
        _servers = [.. nodes.Select(node => ServerProcess.Launch(DatabaseCluster.ProcessOptionsOf(Configure(node))))];
        await Task.WhenAll(_servers.Select(server => server.WaitUntilReadyAsync(Token)));
        await WaitForTierAsync();

        TestDeployment Configure(TestDeployment node)
        {
            foreach (var key in provider.Settings.Keys)
            {
                node.Settings.Remove(key);
            }

            foreach (var (key, value) in tier.Append(new("lifecycle.day", "5s")))
            {
                node.Settings[key] = value;
            }

            return node;
        }
    }

    private async Task StopAsync()
    {
        await Task.WhenAll(_servers.Select(server => server.StopAsync(Token)));
        await Task.WhenAll(_servers.Select(server => server.DisposeAsync().AsTask()));
        _servers = [];
    }

    private Task WaitForTierAsync() =>
        Task.WhenAll(_servers.Select(server => TestTimeout.UntilAsync(async () => !await HasTierProblemAsync(server))));

    private async Task<bool> HasTierProblemAsync(ServerProcess server)
    {
        using var response = await _http.GetAsync(new Uri(server.S3Url, "/health"), Token);
        return (await response.Content.ReadAsStringAsync(Token)).Contains(
            "tiers are unreachable",
            StringComparison.Ordinal
        );
    }

    private async Task<int> CountBlobsAsync() =>
        (await provider.ListAsync()).Count(name => !name.EndsWith(".json", StringComparison.Ordinal));

    private async Task<string> RunAsync(params string[] arguments)
    {
        await using var output = new StringWriter();
        var exitCode = await CommandLineApp.RunAsync(
            [.. arguments, "--url", _servers[0].AdminUrl!.ToString()],
            new Dictionary<string, string>(),
            output,
            output
        );
        exitCode.ShouldBe(0, $"{output}\n{_servers[0].Log.Tail(20)}");
        return output.ToString();
    }
}

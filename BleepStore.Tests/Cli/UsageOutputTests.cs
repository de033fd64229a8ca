using BleepStore.Admin.Routes;
using BleepStore.Api.CommandLine;
using BleepStore.Cli.Clustering;
using BleepStore.Cluster;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Cli;

/// <summary>The metrics and commands that show who uses what.</summary>
public sealed class UsageOutputTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Traffic_is_counted_for_buckets_with_a_series_and_summed_for_the_rest()
    {
        await using var server = await TestServer.StartAsync(options =>
            options.Set("observability.usage_series", "1").Set("server.buckets", "large,small")
        );
        var root = new QueryClient(server);
        await root.S3Async("PUT", "/large/a", "1234567");
        await root.S3Async("PUT", "/small/a", "1");
        await root.S3Async("GET", "/missing/a");
        using var http = server.CreateHttpClient();

        string[] expected =
        [
            """bleepstore_bucket_received_bytes_total{bucket="large",account="bleepstore"} 7""",
            """bleepstore_bucket_requests_total{bucket="large",account="bleepstore"} 1""",
            """bleepstore_bucket_requests_total{bucket="_other",account="_other"} 2""",
        ];
        await TestTimeout.UntilAsync(async () =>
            !expected.Except((await http.GetStringAsync("/metrics", Token)).Split('\n')).Any()
        );

        (await http.GetStringAsync("/metrics", Token)).ShouldNotMatch("bucket=.(small|missing)");
    }

    [Fact]
    public async Task A_terminal_gets_the_sizes_of_buckets_and_a_new_bucket_can_be_versioned()
    {
        await using var server = await TestServer.StartAsync();
        var root = new QueryClient(server);

        await RunAsync(server, "bucket create photos --versioning", isTerminal: false);
        await root.S3Async("PUT", "/photos/a", "1234567");

        (await root.S3TextAsync("GET", "/photos?versioning")).ShouldContain("Enabled");
        (await RunAsync(server, "bucket list", isTerminal: true)).ShouldMatch("^NAME .*\nphotos +1 +7 ");
        (await RunAsync(server, "bucket list", isTerminal: false)).ShouldStartWith("{");
        (await RunAsync(server, "bucket list --json", isTerminal: true)).ShouldStartWith("{");
    }

    [Fact]
    public void The_table_of_a_cluster_shows_its_leader_and_its_problems()
    {
        var status = ClientJson.Parse<ClusterStatus>(
            """{"node_id":"a","nodes":[{"id":"a","addr":"a:9100","state":"leader"}],"has_quorum":true,"problems":["Node b is unreachable."]}"""
        );

        var table = ClusterStatusCommand.FormatTable(status, shownElsewhere: []);

        table.ShouldMatch("\na +a:9100 +leader ");
        table.ShouldEndWith("Quorum: yes\ndegraded: Node b is unreachable.");
    }

    private static async Task<string> RunAsync(TestServer server, string command, bool isTerminal)
    {
        await using var output = new StringWriter();
        var variables = new Dictionary<string, string>
        {
            ["BLEEPSTORE__SERVER__PORT"] = $"{server.Endpoint.Port}",
            ["BLEEPSTORE__SERVER__ADMIN_PORT"] = $"{server.AdminEndpoint!.Port}",
        };
        var exitCode = await CommandLineApp.RunAsync(
            command.Split(' '),
            variables,
            output,
            TextWriter.Null,
            readAnswer: isTerminal ? () => "" : null
        );
        exitCode.ShouldBe(0);
        return output.ToString();
    }
}

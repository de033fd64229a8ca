using System.Text.Json.Nodes;
using BleepStore.Admin.Disks;
using BleepStore.Admin.Routes;
using BleepStore.Admin.Status;
using BleepStore.Api.CommandLine;
using BleepStore.Cli.Connection;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Storage.Pool.Status;
using BleepStore.Tests.Admin.Disks;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace BleepStore.Tests.Cli;

/// <summary><c>bleepstore status</c> and the <c>/admin/overview</c> route behind it.</summary>
public sealed class StatusCommandTests
{
    private const string Gateway = "storage:backend=aws storage:aws:bucket=upstream";
    private const string Postgres =
        "metadata:engine=postgres metadata:postgres:connection_string=postgres://user:password@localhost/store";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_store_on_one_disk_is_healthy_but_has_no_redundancy()
    {
        await using var server = await TestServer.StartAsync(options =>
            options.Set("storage.min_free", "0").Set("server.buckets", "files").IsDurable = true
        );
        await server.Client.PutObjectAsync(
            new()
            {
                BucketName = "files",
                Key = "a",
                ContentBody = "12345",
            },
            Token
        );

        var screen = await RunAsync(0, server.AdminEndpoint!);
        var json = JsonNode.Parse(await RunAsync(0, server.AdminEndpoint!, "--json"))!;

        screen.ShouldMatch(
            @"(?s)^Health +Healthy.*Stored +5 B in 1 object and 1 bucket.*Capacity +\[[#-]{20}\] \d+% used.*Redundancy +No redundancy"
        );
        ((string?)json["redundancy"]!["level"], (long)json["usage"]!["bytes"]!).ShouldBe(("none", 5));
    }

    [Fact]
    public async Task A_terminal_gets_a_summary_unless_it_asks_for_everything()
    {
        await using var server = await TestServer.StartAsync();

        var summary = await RunInTerminalAsync();

        summary.TrimEnd().Split('\n').Length.ShouldBe(5, summary);
        summary.ShouldMatch(
            $"(?s)^Healthy .*:{server.Endpoint.Port}, up.*Space.*No redundancy.*Last backup.*Last scrub"
        );
        (await RunInTerminalAsync("--verbose")).ShouldMatch("(?s)^Health +Healthy.*Jobs");

        async Task<string> RunInTerminalAsync(params string[] options)
        {
            await using var output = new StringWriter();
            string[] line = ["status", "--url", server.AdminEndpoint!.AbsoluteUri, .. options];
            await CommandLineApp.RunAsync(line, new Dictionary<string, string>(), output, output, readAnswer: () =>
                null
            );
            return output.ToString();
        }
    }

    [Fact]
    public async Task A_disk_that_is_too_full_for_uploads_is_a_problem()
    {
        await using var server = await TestServer.StartAsync(options =>
            options.Set("storage.min_free", "900TiB").IsDurable = true
        );

        var screen = await RunAsync(1, server.AdminEndpoint!);

        screen.ShouldMatch("(?s)DEGRADED.*The object storage is full.*100% used");
        screen.ShouldContain("The metadata disk is full");
    }

    [Fact]
    public async Task Failed_checks_fit_on_the_screen_and_stay_text()
    {
        await using var server = await TestServer.StartAsync(options =>
            options.ConfigureServices = services =>
            {
                services
                    .AddHealthChecks()
                    .AddCheck("broken", HealthCheckResult () => throw new IOException("a\u001b[2K\nHealth"));
                foreach (var number in Enumerable.Range(0, 20))
                    services.AddSingleton<IHealthCondition>(new Condition($"condition-{number}"));
            }
        );

        var screen = await RunAsync(1, server.AdminEndpoint!);

        screen.ShouldMatch(
            @"(?s)^Health +UNAVAILABLE\s+Findings +CRITICAL health_check_failed.*a\\u001B\[2K.+Health.*\.\.\. and 11 more"
        );
        screen.Split('\n').Length.ShouldBeLessThan(48);
        var view = JsonNode.Parse(await RunAsync(1, server.AdminEndpoint!, "--json"))!;
        view["problems"]!.AsArray().Count.ShouldBe(21);
        view["findings"]!.AsArray().Count.ShouldBe(21);
    }

    [Fact]
    public async Task The_S3_port_works_and_a_stopped_server_exits_1()
    {
        Uri admin;
        await using (var server = await TestServer.StartAsync())
        {
            admin = server.AdminEndpoint!;
            await RunAsync(0, server.Endpoint);
        }

        (await RunAsync(1, admin)).ShouldContain("Cannot connect");
    }

    [Fact]
    public async Task A_pool_counts_a_shared_device_once_and_reports_an_offline_disk()
    {
        await using var store = new PoolDeployment(disks: 3, "2+1");
        await store.StartAsync();
        await store.PutAsync("a", 300_000);
        using var admin = new AdminClient(Load(""), store.Server.AdminEndpoint!.ToString());
        JsonNode view = null!;
        await TestTimeout.UntilAsync(async () => (string?)(view = await ReadAsync())["health"] == "healthy");
        ((long)view["capacity"]!["total_bytes"]!).ShouldBe(new DriveInfo(store.Disks[0]).TotalSize);
        (await store.RunAsync(0, "status")).ShouldMatch(
            "(?s)Disks +3 active.*No redundancy, because disks share a device.*Log +.*since the snapshot.*Repair +0 blobs queued.*Rebalancing +balanced"
        );

        store.Unmount(store.Disks[1]);

        await TestTimeout.UntilAsync(async () => (string?)(await ReadAsync())["redundancy"]!["level"] == "reduced");
        var screen = await store.RunAsync(1, "status");
        screen.ShouldMatch(@"(?s)DEGRADED.*is\s+offline.*Disks +2 active, 1 offline");
        screen.ShouldMatch("Restart +Not safe now, because of [^.]*disk_offline");

        async Task<JsonNode> ReadAsync() =>
            JsonNode.Parse(await admin.SendAsync(OverviewRoutes.GetOverview.Call(), Token))!;
    }

    [Theory]
    [InlineData("metadata:engine=memory", "none", "lost when the server stops")]
    [InlineData(Gateway, "none", "for the metadata")]
    [InlineData(Postgres, "none", "No redundancy")]
    [InlineData(Gateway + " " + Postgres, "external", "provider and the database")]
    public void A_store_without_a_pool_is_only_as_redundant_as_its_weakest_part(
        string settings,
        string level,
        string text
    )
    {
        var view = new DisksView(
            Code: null,
            [],
            new RedundancyView("", "", Survives: null),
            Repair: null,
            MetadataSnapshot: null,
            []
        );

        var summary = RedundancySummary.Of(view, cluster: null, Load(settings));

        summary.Level.ShouldBe(level);
        summary.Summary.ShouldContain(text);
    }

    [Theory]
    [InlineData(null, false, 0, 0, "protected", "any 2 disks")]
    [InlineData(null, true, 0, 0, "unverified", "not verified")]
    [InlineData(null, false, 1, 0, "reduced", "reduced")]
    [InlineData(null, false, 1, 1, "unreadable", "cannot be read")]
    [InlineData("ok ok ok", false, 0, 0, "protected", "any 1 node")]
    [InlineData("ok ok unreachable", false, 0, 0, "reduced", "no other node can fail")]
    [InlineData("isolated unreachable unreachable", false, 0, 0, "reduced", "the cluster has no quorum")]
    [InlineData("isolated isolated unreachable", false, 0, 0, "reduced", "the cluster has no quorum")]
    public void A_pool_is_protected_only_if_it_is_complete_and_a_cluster_keeps_its_quorum(
        string? nodes,
        bool isCounting,
        int underReplicated,
        int unreadable,
        string level,
        string text
    )
    {
        var repair = new RepairView(
            new(underReplicated, 1),
            new(unreadable, 1),
            Lost: default,
            Queued: default,
            isCounting,
            RepairedShards: 0
        );
        var view = new DisksView(
            "1+2",
            [],
            new RedundancyView("", "", new FailureTolerance(2, 2, 2, 0)),
            repair,
            MetadataSnapshot: null,
            []
        );

        var summary = RedundancySummary.Of(view, nodes is null ? null : ClusterAssessmentTests.Assess(nodes), Load(""));

        summary.SpareNodes.ShouldBe(
            nodes is null ? null
            : level is "protected" ? 1
            : 0
        );
        summary.Level.ShouldBe(level);
        summary.Summary.ShouldContain(text);
    }

    private static BleepStoreOptions Load(string settings) =>
        ConfigurationLoader.Load(
            settings
                .Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Select(setting => setting.Split('='))
                .ToDictionary(pair => pair[0], pair => new SourcedValue(pair[1], "test"), StringComparer.Ordinal)
        );

    private static async Task<string> RunAsync(int exitCode, Uri url, params string[] arguments)
    {
        await using var output = new StringWriter();
        var actual = await CommandLineApp.RunAsync(
            ["status", "--url", url.ToString(), .. arguments],
            new Dictionary<string, string>(),
            output,
            output
        );
        actual.ShouldBe(exitCode, output.ToString());
        return output.ToString();
    }

    private sealed class Condition(string name) : IHealthCondition
    {
        public string Name => name;

        public IEnumerable<StatusFinding> ListFindings() => [StatusKinds.JobFailing.Create(name)];
    }
}

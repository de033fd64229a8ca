using System.Collections.Immutable;
using BleepStore.Api.CommandLine;
using BleepStore.Maintenance.Presence;
using BleepStore.Metadata.Records;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Status;

/// <summary>Any server gives the status of all servers, and <c>status --wait</c> paces a rolling restart.</summary>
[Part(Parts.Slow)]
public sealed class SeveralServersStatusTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_wait_outlasts_a_server_that_has_not_started_and_ignores_a_failed_backup()
    {
        var port = TestPorts.Allocate();
        await using var output = new StringWriter();
        string[] wait = ["status", "--wait", "--url", $"http://127.0.0.1:{port}"];
        var environment = new Dictionary<string, string>();
        (await CommandLineApp.RunAsync([.. wait, "--timeout", "100ms"], environment, output, output)).ShouldBe(1);
        var waiting = CommandLineApp.RunAsync(wait, environment, output, output);

        await using var server = await TestServer.StartAsync(options =>
        {
            options.Set("server.admin_port", $"{port}");
            options.ConfigureServices = services => services.AddSingleton<IHealthCondition>(new FailedBackup());
        });

        (await waiting.WaitAsync(TestTimeout.Limit, Token)).ShouldBe(0, output.ToString());
        output.ToString().ShouldMatch("(?s)did not become safe.*DEGRADED.*Restart +Safe, but");
    }

    [Fact]
    [Part(Parts.Cluster)]
    public async Task A_cluster_node_reports_the_findings_and_the_absence_of_another()
    {
        await using var cluster = new InProcessCluster(count: 3);
        TestServerOptions? onDisk = null;
        Array.ForEach(cluster.Nodes, node => node.Configure = options => options.HasRestartCheck = true);
        cluster.Nodes[1].Configure += options => onDisk = options;
        await cluster.StartAsync();
        var first = cluster.Nodes[0];
        (await first.RunSuccessfullyAsync("status", "--wait", "--timeout", StatusProbe.WaitLimit)).ShouldMatch(
            "Restart +Safe, one server at a time. Restart check: ok"
        );

        onDisk!.Set("cluster.secret", "a-mistyped-secret-of-this-test-cluster-0123");

        // A node that takes four seconds to respond counts as unreachable. The first status that has heard every node must have the verdict.
        var view = await first.Server.WaitForOverviewAsync(found => ListUnreachable(found) is []);
        view.Findings!.Single(finding => finding.Code == "restart_would_fail").Servers.ShouldBe(["n1"]);
        view.Restart!.IsSafe.ShouldBeFalse();
        onDisk.Set("cluster.secret", InProcessCluster.Secret);

        await cluster.Nodes[2].StopAsync();
        view = await first.Server.WaitForOverviewAsync(found => ListUnreachable(found) is ["n2"]);
        view.Servers!.Single(server => server.Name == "n2").Version.ShouldBeNull();
        view.Restart!.IsSafe.ShouldBeFalse();
        await StatusProbe.ShouldCureAsync(() => first.Server, StatusKinds.NodeUnreachable, cluster.Nodes[2].StartAsync);
        await cluster.Nodes[2].RunSuccessfullyAsync("status", "--wait", "--timeout", StatusProbe.WaitLimit);

        static string[] ListUnreachable(StatusFinding[] findings) =>
            [
                .. findings
                    .Where(finding => finding.Code == StatusKinds.NodeUnreachable.Code)
                    .SelectMany(finding => finding.Servers),
            ];
    }

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task Stateless_servers_share_their_findings_and_show_what_is_unknown()
    {
        using var directory = new TemporaryDirectory();
        await using var postgres = await PostgresServer.StartAsync(isDurable: false, Token);
        await using var provider = await TestServer.StartAsync(_ => { });
        await using var first = new TestDeployment(directory.Path);
        await first.UseProviderAsync(provider);
        first.Settings["metadata.engine"] = "postgres";
        first.Settings["metadata.postgres.connection_string"] = postgres.ConnectionString;
        first.Settings["encryption.root_key_file"] = directory.Join("root.key");
        await File.WriteAllTextAsync(directory.Join("root.key"), new string('a', 64), Token);
        await using var second = first.At(directory.Path);
        second.Settings["lifecycle.enabled"] = "false";
        first.Configure = options =>
            options.ConfigureServices = services => services.AddSingleton<IHealthCondition>(new FailedBackup());
        var disguise = new Disguise();
        TestServerOptions? onDisk = null;
        second.Configure = options =>
        {
            onDisk = options;
            options.HasRestartCheck = true;
            options.ConfigureServices = services =>
                services.AddSingleton<IHealthCondition>(new FailedBackup()).AddSingleton<IHeartbeatPart>(disguise);
        };
        await first.StartAsync();
        await second.StartAsync();

        await first.Server.WaitForFindingsAsync(found =>
            found.Any(finding => finding is { Code: "backup_failed", Servers.Length: 2 })
            && found.Any(finding => finding.Code == "settings_rolling_out")
        );
        (await second.RunSuccessfullyAsync("status", "--wait", "--timeout", StatusProbe.WaitLimit)).ShouldMatch(
            "Restart +Safe, one server at a time",
            "Neither a failed backup nor a setting that differs may block a restart."
        );

        // Each change must show in the very next status, because an operator restarts a server on its word.
        onDisk!.Set("server.port", "mistyped");
        var failing = Get(await ReadNextAsync(), "restart_would_fail", "the other server has a mistyped port");
        var name = failing.Servers.ShouldHaveSingleItem("Only one server has the mistyped port.");

        disguise.OmitsReport = true;
        var unknown = Get(await ReadNextAsync(), "server_unknown", "the other server's heartbeats have no report");
        unknown.BlocksRestart.ShouldBeFalse("A server that still sends heartbeats must not block a restart.");

        disguise.IsSilent = true;
        var findings = (await first.Server.ReadOverviewAsync()).Findings;
        var unresponsive = Get(findings, "server_unresponsive", "the other server sends no heartbeats");
        unresponsive.BlocksRestart.ShouldBeTrue("A silent server must block a restart.");
        Get(findings, "settings_rolling_out", "a silent server has another setting").Message.ShouldContain(name);

        static StatusFinding Get(StatusFinding[] found, string code, string situation) =>
            found
                .FirstOrDefault(finding => finding.Code == code)
                .ShouldNotBeNull($"Expected {code}, because {situation}: {string.Join<StatusFinding>('\n', found)}");

        async Task<StatusFinding[]> ReadNextAsync()
        {
            var reading = first.Server.ReadOverviewAsync();
            await TestTimeout.UntilAsync(() =>
            {
                second.Server.Services.GetRequiredService<Heartbeat>().SendNow();
                return reading.IsCompleted;
            });
            return (await reading).Findings;
        }
    }

    /// <summary>Removes the report from a server's heartbeats, or keeps them from arriving.</summary>
    private sealed class Disguise : IHeartbeatPart
    {
        public bool OmitsReport { get; set; }

        public bool IsSilent { get; set; }

        public ServerRecord AddTo(ServerRecord heartbeat)
        {
            if (IsSilent)
            {
                throw new IOException("The heartbeat was lost.");
            }

            return OmitsReport ? heartbeat with { Report = null } : heartbeat;
        }

        public void Observe(ServerRecord own, ImmutableArray<ServerRecord> peers) { }
    }

    private sealed class FailedBackup : IHealthCondition
    {
        public string Name => "example";

        public IEnumerable<StatusFinding> ListFindings() => [StatusKinds.BackupFailed.Create("The backup failed.")];
    }
}

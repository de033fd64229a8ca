using BleepStore.Cluster;
using BleepStore.Cluster.Coordination;
using BleepStore.Cluster.Members;
using BleepStore.Metadata.Shared.Lanes;
using BleepStore.Provisioning.Startup;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Storage;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.Logging.Abstractions;
using static BleepStore.Tests.Cluster.Database.DatabaseCluster;

namespace BleepStore.Tests.Cluster.Database;

/// <summary>A wiped or mistyped node of a database cluster must never start a second store, or displace a member.</summary>
public sealed class DatabaseMistakeTests
{
    private const string SchemaKey = "metadata.postgres.schema";
    private const string NewSecret = "another-secret-of-at-least-32-characters";

    [Fact]
    [Part(Parts.Cluster)]
    public async Task A_node_with_data_and_a_wrong_setting_does_not_start()
    {
        await using var cluster = await CreateAsync(count: 2);
        await using var other = await CreateAsync(count: 1);
        var (first, node, empty, copy) = (cluster.Nodes[0], cluster.Nodes[1], NewSchema(), NewSchema());
        await Task.WhenAll(cluster.StartAsync(), other.StartAsync());
        await other.StopAsync();
        await first.PutAsync("key", TestBytes.Make(50_000));
        await node.StopAsync();
        ListPeers(node);

        await ShouldFailAsync(
            With(node, SchemaKey, empty),
            "The metadata database is empty, but this node's disks belong to a store"
        );
        (await CountStoresAsync(cluster, empty)).ShouldBe(0);
        await ShouldFailAsync(With(node, SchemaKey, other.Schema), "but the metadata database contains store");
        await ShouldFailAsync(With(node, "cluster.secret", NewSecret), "cluster.secret is not the secret");
        var withOtherKey = new TestDeployment(node.Home) { Settings = node.Settings, Configure = node.Configure };
        withOtherKey.Variables["BLEEPSTORE_ROOT_KEY"] = new string('a', 64);
        await ShouldFailAsync(withOtherKey, "This node takes its key from BLEEPSTORE_ROOT_KEY");
        await ShouldFailAsync(With(node, "cluster.node_id", "n7"), "belongs to node n1, but cluster.node_id is n7");
        await ShouldFailAsync(With(node, "cluster.enabled", "false"), "database belongs to a cluster");
        await ShouldFailAsync(With(node, "metadata.engine", "raft"), "Set metadata.engine to postgres");
        await cluster.CopyAsync(cluster.Schema, copy);
        await ShouldWaitAsync(With(node, SchemaKey, copy), "uses another copy of the metadata database");

        // The previous release opens formats up to 3.
        SharedHead
            .Decode(
                (byte[])(await cluster.Postgres.QueryAsync($"SELECT value FROM {cluster.Schema}.head ORDER BY id"))!
            )
            .Format.ShouldBe(4);

        // The secret changes, and the database moves, only while all nodes are stopped.
        foreach (var member in cluster.Nodes)
        {
            (member.Settings["cluster.previous_secret"], member.Settings["cluster.secret"]) = (
                InProcessCluster.Secret,
                NewSecret
            );
        }

        await ShouldWaitAsync(node, "Waiting for n0 to stop");
        await first.StopAsync();
        await cluster.CopyAsync(cluster.Schema, copy);
        Array.ForEach(cluster.Nodes, member => member.Settings[SchemaKey] = copy);
        await cluster.StartAsync();
        await node.ShouldHaveAsync("key", TestBytes.Make(50_000));
        (await node.RunAsync("storage", "status")).Output.ShouldContain("\"owned\": false");
        (await node.RunSuccessfullyAsync("storage", "claim", "--all")).ShouldContain("Claimed the primary storage");
        (await node.RunSuccessfullyAsync("storage", "status")).ShouldContain("\"owned\": true");
        cluster.ListExits().ShouldBeEmpty();
    }

    [Theory]
    [Part(Parts.Cluster)]
    [InlineData("127.0.0.1", "Check that this node is not already running")]
    [InlineData("192.0.2.1", "Check cluster.bind_addr")]
    public async Task A_peer_port_that_cannot_be_bound_fails_startup_with_the_remedy(string host, string remedy)
    {
        await using var cluster = await CreateAsync(count: 1);
        await cluster.StartAsync();

        await ShouldFailAsync(With(cluster.Nodes[0], "cluster.bind_addr", host), remedy, ExitCodes.AddressUnavailable);
    }

    [Fact]
    [Part(Parts.Cluster)]
    public async Task A_node_warns_when_it_changes_the_root_credentials_of_all_nodes()
    {
        await using var cluster = await CreateAsync(count: 1);
        var node = cluster.Nodes[0];
        using var log = new TestLog();
        node.Configure += options => options.Log = log;

        foreach (
            var (key, value, warnings) in new[]
            {
                ("secret", "first", 0),
                ("secret", "first", 0),
                ("secret", "second", 1),
                ("access", "other", 2),
            }
        )
        {
            node.Settings[$"auth.{key}_key"] = value + "-root-credential";
            await node.StartAsync();
            log.Lines.Count(line => line.Contains("replaces them on all servers", StringComparison.Ordinal))
                .ShouldBe(warnings);
        }
    }

    [Fact]
    [Part(Parts.Cluster)]
    public async Task Offline_commands_on_one_node_say_that_they_cannot_read_the_other_nodes()
    {
        await using var cluster = await CreateAsync(count: 3);
        var node = cluster.Nodes[0];
        await cluster.StartAsync();
        await node.RunSuccessfullyAsync("disk", "code", "2+1");
        await node.PutAsync("key", TestBytes.Make(600_000));
        await node.StopAsync();

        foreach (
            var command in (string[][])
                [
                    ["check"],
                    ["check", "--deep", "--checksums"],
                    ["backup", cluster.Scratch],
                ]
        )
        {
            var (exitCode, output) = await node.RunAsync(command);
            exitCode.ShouldBe(ExitCodes.Failure, output);
            output.ShouldContain("use a running node instead");
            output.ShouldContain("blob-unreadable");
        }
    }

    [Fact]
    [Part(Parts.Cluster)]
    public async Task A_wiped_node_with_a_wrong_setting_waits()
    {
        await using var cluster = await CreateAsync(count: 2);
        var (node, running, empty) = (cluster.Nodes[0], cluster.Nodes[1], NewSchema());
        await cluster.StartAsync();
        await WipeAsync(node);

        await ShouldWaitAsync(With(node, SchemaKey, empty), "belongs to a running cluster");
        ListPeers(node, node);
        await ShouldWaitAsync(With(node, SchemaKey, empty), "belongs to a running cluster");
        ListPeers(node);
        await ShouldWaitAsync(With(node, SchemaKey, empty), "contains no cluster");
        (await CountStoresAsync(cluster, empty)).ShouldBe(0);
        await ShouldWaitAsync(With(node, "cluster.node_id", "n7"), "is the address of node n0");

        var impostor = With(cluster.CreateNode(), "cluster.node_id", "n1");
        await ShouldWaitAsync(impostor, "Node n1 already exists");

        // The same configuration on another host, where the port is free.
        (impostor.Settings["cluster.advertise_addr"], impostor.Settings["cluster.bind_addr"]) = (
            AddressOf(running),
            "127.0.0.2"
        );
        await ShouldWaitAsync(impostor, "Another server is running at");
        cluster.ListExits().ShouldBeEmpty();
    }

    [Fact]
    [Part(Parts.Cluster)]
    public async Task New_nodes_create_no_store_until_all_of_them_name_the_same_empty_database()
    {
        await using var cluster = await CreateAsync(count: 2);
        var (first, second, wrong) = (cluster.Nodes[0], cluster.Nodes[1], NewSchema());
        await ShouldWaitAsync(first, "Waiting for " + AddressOf(second));

        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        var mistyped = With(second, SchemaKey, wrong);
        mistyped.Configure += options => options.Cancellation = cancellation.Token;
        var start = mistyped.StartAsync();
        await ShouldWaitAsync(first, "Node n1 uses another metadata database");
        await cancellation.CancelAsync();
        await Should.ThrowAsync<OperationCanceledException>(() => start);
        (await CountStoresAsync(cluster, wrong) + await CountStoresAsync(cluster, cluster.Schema)).ShouldBe(0);

        await using var standalone = With(cluster.CreateNode(), "cluster.enabled", "false");
        await standalone.StartAsync();
        await ShouldFailAsync(first, "contains a store that is not a cluster");
    }

    [Fact]
    public async Task A_node_with_data_never_agrees_to_a_new_store()
    {
        var self = new ClusterPeer("n1", "127.0.0.1", 1);
        var settings = new ClusterSettings
        {
            Self = self,
            Others = [],
            BindHost = self.Host,
            Directory = "unused",
            Secret = NewSecret,
        };
        using var certificates = ClusterCertificates.Create(NewSecret, self.Host, TimeProvider.System.GetUtcNow());
        var probes = new DatabaseProbes(self, certificates, TimeProvider.System);
        var founding = new StoreFounding(settings, certificates, probes, TimeProvider.System, NullLogger.Instance);
        var joiner = new DatabaseJoiner(
            settings,
            hasBlobs: true,
            probes,
            founding,
            TimeProvider.System,
            NullLogger.Instance
        );
        await using var empty = new FaultyRowStore(seed: 1, isBad: false).Open();

        var error = await Should.ThrowAsync<IOException>(() =>
            joiner.PrepareAsync(empty, TestContext.Current.CancellationToken)
        );
        error.Message.ShouldContain("database is empty");
        probes.Database.ShouldBeNull();
    }

    [Fact]
    public async Task The_reason_to_wait_stays_the_same_while_several_members_greet_a_wiped_node()
    {
        var (self, time) = (new ClusterPeer("n0", "127.0.0.1", 1), new FakeTimeProvider());
        var settings = new ClusterSettings
        {
            Self = self,
            IsListed = true,
            Others = [],
            BindHost = self.Host,
            Directory = "unused",
            Secret = NewSecret,
        };
        using var certificates = ClusterCertificates.Create(NewSecret, self.Host, time.GetUtcNow());
        var founding = new StoreFounding(
            settings,
            certificates,
            new DatabaseProbes(self, certificates, time),
            time,
            NullLogger.Instance
        );

        foreach (var sender in (string[])["n1", "n2"])
        {
            time.Advance(TimeSpan.FromSeconds(3));
            founding.OnGreeting(new ClusterPeer(sender, "127.0.0.1", 2));
            (await founding.FindObstacleAsync(TestContext.Current.CancellationToken)).ShouldStartWith("Node n1 at");
        }
    }

    private static TestDeployment With(TestDeployment node, string key, string value) =>
        new(node.Home)
        {
            Settings = new(node.Settings, StringComparer.Ordinal) { [key] = value },
            Configure = node.Configure,
        };

    private static async Task ShouldFailAsync(
        TestDeployment node,
        string reason,
        int exitCode = ExitCodes.StoreUnavailable
    )
    {
        var error = await Should.ThrowAsync<CommandException>(node.StartAsync);
        error.Message.ShouldContain(reason);
        error.ExitCode.ShouldBe(exitCode);
    }

    private static async Task<long> CountStoresAsync(DatabaseCluster cluster, string schema) =>
        (long)(await cluster.Postgres.QueryAsync($"SELECT count(*) FROM {schema}.head"))!;
}

using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using BleepStore.Metadata.Postgres;
using BleepStore.S3.Rules.Clones;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.EndToEnd.Formats;

/// <summary>Verifies that clusters written by earlier releases open intact. The tests share fixed ports, so they belong in one class.</summary>
[Part(Parts.Cluster)]
[LongRun]
public sealed class ClusterFormatTests
{
    // The fixtures' membership records contain these addresses.
    private static readonly string[] PeerAddresses = ["127.0.0.1:20910", "127.0.0.1:20913", "127.0.0.1:20916"];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static TheoryData<string> Fixtures(string prefix) => FormatFixture.List(prefix);

    [Theory]
    [MemberData(nameof(Fixtures), "cluster-")]
    public async Task A_cluster_opens_intact_on_every_node(string name)
    {
        ThreeNodeCluster.RequireEtcd();
        using var fixture = new FormatFixture(name);
        await RunClusterAsync(id => GetNodeSettings(fixture, id), nodes => VerifyAsync(fixture, nodes));
    }

    [Fact]
    public async Task A_cluster_whose_nodes_keep_their_recorded_addresses_stays_the_original()
    {
        ThreeNodeCluster.RequireEtcd();
        using var fixture = new FormatFixture("cluster-4/stopped");
        var replica = Directory.GetFiles(fixture.Join("n0", "cluster", "metadata"), "*.db").ShouldHaveSingleItem();
        var rows = await File.ReadAllTextAsync(replica, Encoding.Latin1, Token);
        foreach (var (index, address) in PeerAddresses.Index())
        {
            // A place is the node's address, the inode and birth time of its directory, and that directory's path.
            rows.ShouldMatch($@"cluster/places/n{index}{address}\n\d+ \d+\n/tmp/\w+/n{index}/cluster");
        }

        await RunClusterAsync(
            id => GetNodeSettings(fixture, id),
            async nodes =>
            {
                foreach (var node in nodes)
                {
                    (await node.Services.GetRequiredService<CloneGuard>().IsOriginalAsync(Token)).ShouldBeTrue();
                }
            }
        );
    }

    [Fact]
    [Part(Parts.Upgrades)]
    public async Task A_cluster_converts_to_PostgreSQL_intact()
    {
        ThreeNodeCluster.RequireEtcd();
        using var fixture = new FormatFixture("cluster-2/stopped");
        var (connectionString, schema) = (
            (await SharedServers.GetPostgresAsync()).ConnectionString,
            SharedEngines.NewName("converted")
        );
        await using ServerProcess first = Launch("n0"),
            second = Launch("n1"),
            third = Launch("n2");
        await Task.WhenAll(
            first.WaitUntilReadyAsync(Token),
            second.WaitUntilReadyAsync(Token),
            third.WaitUntilReadyAsync(Token)
        );
        await fixture.VerifyResponsesAsync(third.S3Url);
        await FormatFixture.VerifyRecordsAsync(
            SharedEngines.Open(
                await PostgresRowStore.OpenAsync(connectionString, schema, Token),
                new() { IsReadOnly = true }
            ),
            hasEvents: true
        );

        await FormatFixture.RunAsync(SettingsOf("n0"), "cluster", "conversion", "confirm");
        await fixture.VerifyAsync(second.S3Url);

        ServerProcess Launch(string id) =>
            ServerProcess.Launch(
                new ServerProcessOptions { Environment = SettingsOf(id), ReadyTimeout = 3 * TestTimeout.Limit }
            );

        Dictionary<string, string?> SettingsOf(string id) => GetNodeSettings(fixture, id, connectionString, schema);
    }

    [Theory]
    [MemberData(nameof(Fixtures), "database-cluster-")]
    public async Task A_database_cluster_opens_intact_on_every_node(string name)
    {
        using var fixture = new FormatFixture(name);
        var (connectionString, schema) = await fixture.RestoreDumpAsync();
        await FormatFixture.VerifyRecordsAsync(
            SharedEngines.Open(
                await PostgresRowStore.OpenAsync(connectionString, schema, Token),
                new() { IsReadOnly = true }
            ),
            hasEvents: true
        );
        await RunClusterAsync(
            id => GetNodeSettings(fixture, id, connectionString, schema),
            async nodes =>
            {
                // Loading the dump created a copy of the database, which must claim the disks.
                await FormatFixture.RunAsync([], "storage", "claim", "--url", nodes[0].AdminEndpoint!.ToString());
                await VerifyAsync(fixture, nodes);
            }
        );
    }

    /// <summary>Runs the three nodes in the test process. They start together, because each waits for a quorum.</summary>
    private static async Task RunClusterAsync(
        Func<string, Dictionary<string, string?>> getSettings,
        Func<TestServer[], Task> test
    )
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(Token);
        timeout.CancelAfter(TestTimeout.Limit);
        var started = new ConcurrentBag<TestServer>();
        try
        {
            await test(await Task.WhenAll(StartAsync("n0"), StartAsync("n1"), StartAsync("n2")));
        }
        finally
        {
            await Task.WhenAll(started.Select(node => node.DisposeAsync().AsTask()));
        }

        async Task<TestServer> StartAsync(string id)
        {
            var node = await FormatFixture.StartAsync(getSettings(id), options => options.Cancellation = timeout.Token);
            started.Add(node);
            return node;
        }
    }

    private static async Task VerifyAsync(FormatFixture fixture, TestServer[] nodes)
    {
        foreach (var node in nodes)
        {
            await fixture.VerifyAsync(node.Endpoint);
        }
    }

    private static Dictionary<string, string?> GetNodeSettings(
        FormatFixture fixture,
        string id,
        string connectionString,
        string schema
    ) =>
        new(GetNodeSettings(fixture, id))
        {
            ["BLEEPSTORE__METADATA__ENGINE"] = "postgres",
            ["BLEEPSTORE__METADATA__POSTGRES__CONNECTION_STRING"] = connectionString,
            ["BLEEPSTORE__METADATA__POSTGRES__SCHEMA"] = schema,
        };

    private static Dictionary<string, string?> GetNodeSettings(FormatFixture fixture, string id)
    {
        var settings = new Dictionary<string, string?>(fixture.GetSettings(id))
        {
            ["BLEEPSTORE__CLUSTER__ENABLED"] = "true",
            ["BLEEPSTORE__CLUSTER__NODE_ID"] = id,
            ["BLEEPSTORE__CLUSTER__SECRET"] = new string('s', 32),
            ["BLEEPSTORE__CLUSTER__BIND_ADDR"] = "127.0.0.1",
            ["BLEEPSTORE__CLUSTER__DATA_DIR"] = fixture.Join(id, "cluster"),
        };
        foreach (var (index, address) in PeerAddresses.Index())
        {
            var number = index.ToString(CultureInfo.InvariantCulture);
            settings[$"BLEEPSTORE__CLUSTER__PEERS__{number}__ID"] = $"n{number}";
            settings[$"BLEEPSTORE__CLUSTER__PEERS__{number}__ADDR"] = address;
        }

        return settings;
    }
}

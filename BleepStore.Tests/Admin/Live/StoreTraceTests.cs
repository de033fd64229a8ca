using BleepStore.Admin.Live;
using BleepStore.Cluster;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Pipeline.Live;
using BleepStore.Tests.Cluster.Database;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Minio;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Live;

/// <summary>A watcher sees the requests of every server, and is told about each server that it cannot see.</summary>
[Part(Parts.Services)]
public sealed class StoreTraceTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly string _schema = SharedEngines.NewName("trace");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Servers_of_a_shared_database_are_followed_as_they_join_and_leave()
    {
        await using var first = await StartAsync();
        var starting = new ServerRecord
        {
            Boot = 0,
            Name = "starting",
            Beat = 1,
            FeatureLevel = ServerFeatures.Current,
            Lease = TimeSpan.FromSeconds(10),
        };
        var boot = new StartBoot
        {
            Time = TimeProvider.System.GetUtcNow(),
            Node = 0,
            RootHighestBoot = 0,
            Server = starting,
        };
        await first.Services.GetRequiredService<IMetadataStore>().ExecuteAsync(boot, Token);
        using var trace = await TraceClient.OpenAsync(first, "/admin/trace?bucket=photos");
        (await trace.ReadUntilAsync("event", "missing"))["message"]!
            .ToString()
            .ShouldMatch("starting#.*has not announced its address");

        await using var second = await StartAsync();
        var name = (await trace.ReadUntilAsync("event", "joined"))["server"]!.ToString();
        await second.SendAsync("GET", "/other/a");
        await second.SendAsync("GET", "/photos/a");
        var request = await trace.ReadUntilAsync("type", "request");
        (request["server"]!.ToString(), request["bucket"]!.ToString()).ShouldBe((name, "photos"));
        using (var later = await TraceClient.OpenAsync(first, "/admin/trace?bucket=photos&earlier=true"))
        {
            (await later.ReadUntilAsync("earlier", "true"))["server"]!.ToString().ShouldBe(name);
        }

        (await second.SendUnsignedAsync("GET", SharedTraceEndpoint.Path, (TraceTicket.Header, "AAAA"))).Status.ShouldBe(
            403
        );

        await second.StopAsync(Token);
        (await trace.ReadUntilAsync("event", "left"))["server"]!.ToString().ShouldBe(name);
    }

    [Fact]
    public async Task The_record_of_a_killed_server_is_not_blamed_on_the_configuration()
    {
        await using var first = await StartAsync();
        await using var successor = await StartAsync();
        var killed = new ServerRecord
        {
            Boot = 0,
            Name = Environment.MachineName,
            Beat = 1,
            FeatureLevel = ServerFeatures.Current,
            Lease = TimeSpan.FromSeconds(10),
            TraceUrl = successor.Endpoint.GetLeftPart(UriPartial.Authority),
        };
        var boot = new StartBoot
        {
            Time = TimeProvider.System.GetUtcNow(),
            Node = 0,
            RootHighestBoot = 0,
            Server = killed,
        };
        await first.Services.GetRequiredService<IMetadataStore>().ExecuteAsync(boot, Token);

        using var trace = await TraceClient.OpenAsync(first);

        // The successor is missing too, until its heartbeat has announced its address.
        var message = "";
        while (!message.Contains("rejected", StringComparison.Ordinal))
        {
            message = (await trace.ReadUntilAsync("event", "missing"))["message"]!.ToString();
        }

        message.ShouldContain("may have been restarted");
        message.ShouldNotContain("root key");
    }

    [Fact]
    [Part(Parts.Cluster)]
    public async Task Nodes_of_a_cluster_are_followed_and_a_stopped_node_is_named()
    {
        await using var cluster = await DatabaseCluster.CreateAsync(count: 3);
        await cluster.StartAsync();
        var live = cluster.Nodes[1].Server.Services.GetRequiredService<LiveRequests>();

        // A node responds like this until it has started.
        cluster
            .Nodes[2]
            .Server.Services.GetRequiredService<ClusterNode>()
            .Health.PublishTrace((context, _) => Task.FromResult(context.Response.StatusCode = 503));
        using (var trace = await TraceClient.OpenAsync(cluster.Nodes[0].Server))
        {
            (await trace.ReadUntilAsync("server", "n2"))["message"]!.ToString().ShouldContain("may be starting");
            await TestTimeout.UntilAsync(() => live.WatcherCount == 1);
            await cluster.Nodes[1].Server.SendAsync("GET", "/photos/a");
            (await trace.ReadUntilAsync("key", "a"))["server"]!.ToString().ShouldBe("n1");
            using (
                var later = await TraceClient.OpenAsync(
                    cluster.Nodes[0].Server,
                    "/admin/trace?bucket=photos&earlier=true"
                )
            )
            {
                (await later.ReadUntilAsync("earlier", "true"))["server"]!.ToString().ShouldBe("n1");
            }

            await cluster.Nodes[1].StopAsync();
            (await trace.ReadUntilAsync("server", "n1"))["event"]!.ToString().ShouldBe("missing");
            await cluster.Nodes[1].StartAsync();
            (await trace.ReadUntilAsync("event", "joined"))["server"]!.ToString().ShouldBe("n1");
        }

        await TestTimeout.UntilAsync(() =>
            cluster.Nodes.All(node => node.Server.Services.GetRequiredService<LiveRequests>().WatcherCount == 0)
        );
    }

    private async Task<TestServer> StartAsync()
    {
        var postgres = await SharedServers.GetPostgresAsync();
        return await TestServer.StartAsync(options =>
            options
                .Set("metadata.engine", "postgres")
                .Set("metadata.postgres.connection_string", postgres.ConnectionString)
                .Set("metadata.postgres.schema", _schema)
                .Set("encryption.root_key_file", _directory.Join("root.key"))
        );
    }
}

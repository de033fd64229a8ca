using System.Globalization;
using System.Text;
using System.Text.Json;
using BleepStore.Api.CommandLine;
using BleepStore.Cli.Connection;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Cluster;

/// <summary>Adds and removes nodes with the CLI while clients write. The first node starts from a standalone store.</summary>
[Part(Parts.Cluster)]
public sealed class ClusterMembersTests(TestServerFixture upstream) : IAsyncLifetime, IClassFixture<TestServerFixture>
{
    private const int Machines = 3;

    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("bleepstore-members-");
    private readonly int[] _ports = ThreeNodeCluster.FindFreePorts();
    private readonly List<ServerProcess> _servers = [];
    private EtcdServer? _etcd;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers)
            await server.DisposeAsync();
        if (_etcd is not null)
            await _etcd.DisposeAsync();
        _data.Delete(recursive: true);
    }

    [Theory]
    [Part(Parts.LongClusters)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Converted_single_node_survives_loss_of_the_original_node(bool hasOwnEtcd)
    {
        ThreeNodeCluster.RequireEtcd();
        _etcd = hasOwnEtcd ? null : await EtcdServer.StartForClusterAsync();
        var first = await ServerProcess.StartAsync(new ServerProcessOptions { DataDirectory = FolderOf(0) }, Token);
        _servers.Add(first);
        var clients = Enumerable.Range(0, Machines).Select(_ => new CrashClient { Endpoint = first.S3Url }).ToArray();
        await clients[0].CreateBucketAsync(Token);
        var crowd = new CrashWorkload(clients, seed: 20261224, pause: TimeSpan.FromMilliseconds(200));
        await WriteAsync(crowd, 60);
        await first.StopAsync(Token);

        // The conversion keeps the node's store, including packed and inline objects.
        await first.RestartAsync(Token, options => options with { Environment = SettingsOf(0, [0]) });
        SetEndpoints(clients, first.S3Url, first.S3Url, first.S3Url);
        await crowd.VerifyAsync(Token);
        await ShouldWriteSnapshotAsync(first);
        for (var machine = 1; machine < Machines; machine++)
        {
            crowd.Start(Token);
            await AddAsync(machine, startsEarly: machine == 2);
            await crowd.WaitForAsync(20);
            await crowd.EndAsync();
            SetEndpoints(clients, first.S3Url, _servers[machine].S3Url, _servers[machine].S3Url);
            await crowd.VerifyAsync(Token);
        }

        (await RunAsync("status")).ShouldContain("\"zone\": \"rack-2\"");

        // The second node sends the request, because a node cannot remove itself.
        await TestTimeout.UntilAsync(async () => await CountVotersAsync() == Machines);
        crowd.Start(Token);
        SetEndpoints(clients, _servers[1].S3Url, _servers[2].S3Url, _servers[1].S3Url);
        (await RunAsync("remove", "n0")).ShouldContain("removed");
        (await first.WaitForExitAsync(TestTimeout.Limit, Token)).ShouldNotBe(0);
        first.Log.Tail(3).ShouldContain("removed from the cluster");
        await crowd.WaitForAsync(20);
        await crowd.EndAsync();
        await crowd.VerifyAsync(Token);
        await crowd.VerifyListingsAsync(TestContext.Current.TestOutputHelper!, Token);
    }

    [Fact]
    public async Task An_added_node_counts_toward_the_quorum_with_an_external_storage_backend()
    {
        ThreeNodeCluster.RequireEtcd();
        await upstream.Server.Client.PutBucketAsync("blobs", Token);
        _servers.Add(await ServerProcess.StartAsync(AtProvider(0, [0]), Token));
        await RunAsync("add", AddressOf(1));
        var added = ServerProcess.Launch(AtProvider(1, [0, 1]));
        try
        {
            await added.WaitUntilReadyAsync(Token);
            await TestTimeout.UntilAsync(async () => await CountVotersAsync() == 2);
        }
        finally
        {
            await added.DisposeAsync();
        }
    }

    private ServerProcessOptions AtProvider(int machine, int[] peers)
    {
        var settings = SettingsOf(machine, peers);
        settings["BLEEPSTORE__STORAGE__BACKEND"] = "aws";
        settings["BLEEPSTORE__STORAGE__AWS__BUCKET"] = "blobs";
        settings["BLEEPSTORE__STORAGE__AWS__ENDPOINT_URL"] = upstream.Server.Endpoint.ToString();
        settings["BLEEPSTORE__STORAGE__AWS__ACCESS_KEY_ID"] = upstream.Server.AccessKey;
        settings["BLEEPSTORE__STORAGE__AWS__SECRET_ACCESS_KEY"] = upstream.Server.SecretKey;
        return new ServerProcessOptions { DataDirectory = FolderOf(machine), Environment = settings };
    }

    private static async Task WriteAsync(CrashWorkload crowd, int changes)
    {
        crowd.Start(Token);
        await crowd.WaitForAsync(changes);
        await crowd.EndAsync();
        await crowd.VerifyAsync(Token);
    }

    private static void SetEndpoints(CrashClient[] clients, params Uri[] endpoints)
    {
        for (var client = 0; client < clients.Length; client++)
            clients[client].Endpoint = endpoints[client];
    }

    private static async Task ShouldWriteSnapshotAsync(ServerProcess server)
    {
        using var admin = new AdminClient(
            ConfigurationLoader.Load(new Dictionary<string, SourcedValue>()),
            server.AdminUrl!.ToString()
        );
        using var answer = JsonDocument.Parse(
            await admin.SendAsync("POST", "/admin/cluster/raft/snapshot", body: null, Token)
        );
        var bytes = await File.ReadAllBytesAsync(answer.RootElement.GetProperty("path").GetString()!, Token);
        bytes.LongLength.ShouldBe(answer.RootElement.GetProperty("bytes").GetInt64());
        Encoding.ASCII.GetString(bytes, 0, 15).ShouldBe("SQLite format 3");
    }

    private async Task AddAsync(int node, bool startsEarly)
    {
        var options = new ServerProcessOptions
        {
            DataDirectory = FolderOf(node),
            Environment = SettingsOf(node, [0, node]),
        };
        if (!startsEarly)
        {
            (await RunAsync("add", AddressOf(node))).ShouldContain("expected");
            _servers.Add(await ServerProcess.StartAsync(options, Token));
            return;
        }

        var server = ServerProcess.Launch(options);
        _servers.Add(server);
        await TestTimeout.UntilAsync(() =>
            server.Log.ToString().Contains("not in the cluster yet", StringComparison.Ordinal)
        );
        await RunAsync("status");
        server.Log.ListEntries(LogEvent.CopyingSnapshot).ShouldBeEmpty("A node must wait until it is added.");
        await RunAsync("add", AddressOf(node));
        await server.WaitUntilReadyAsync(Token);
        await TestTimeout.UntilAsync(() => server.Log.ListEntries(LogEvent.CopyingSnapshot).Length > 0);
    }

    private async Task<int> CountVotersAsync()
    {
        using var status = JsonDocument.Parse(await RunAsync("status"));
        return status
            .RootElement.GetProperty("nodes")
            .EnumerateArray()
            .Count(node => node.GetProperty("state").GetString() is "leader" or "follower");
    }

    /// <summary>Runs a <c>cluster</c> command against the last running node.</summary>
    private async Task<string> RunAsync(string verb, params string[] arguments)
    {
        await using var output = new StringWriter();
        await using var errors = new StringWriter();
        var url = _servers.Last(server => server.AdminUrl is not null).AdminUrl!.ToString();
        var exitCode = await CommandLineApp.RunAsync(
            ["cluster", verb, .. arguments, "--url", url],
            new Dictionary<string, string>(),
            output,
            errors
        );
        exitCode.ShouldBe(ExitCodes.Success, errors.ToString());
        return output.ToString();
    }

    private string FolderOf(int machine) =>
        Directory.CreateDirectory(Path.Combine(_data.FullName, "n" + Text(machine))).FullName;

    private string AddressOf(int machine) => "127.0.0.1:" + Text(_ports[machine]);

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    private Dictionary<string, string?> SettingsOf(int machine, int[] peers)
    {
        var settings = new Dictionary<string, string?>
        {
            ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "0",
            ["BLEEPSTORE__CLUSTER__ENABLED"] = "true",
            ["BLEEPSTORE__CLUSTER__NODE_ID"] = "n" + Text(machine),
            ["BLEEPSTORE__CLUSTER__ZONE"] = "rack-" + Text(machine),
            ["BLEEPSTORE__CLUSTER__SECRET"] = new string('s', 32),
            ["BLEEPSTORE__CLUSTER__BIND_ADDR"] = "127.0.0.1",
            ["BLEEPSTORE__CLUSTER__DATA_DIR"] = Path.Combine(FolderOf(machine), "cluster"),
        };
        if (_etcd is not null)
            settings["BLEEPSTORE__CLUSTER__ETCD__ENDPOINTS"] = _etcd.Endpoint.ToString();
        for (var index = 0; index < peers.Length; index++)
        {
            settings[$"BLEEPSTORE__CLUSTER__PEERS__{Text(index)}__ID"] = "n" + Text(peers[index]);
            settings[$"BLEEPSTORE__CLUSTER__PEERS__{Text(index)}__ADDR"] = AddressOf(peers[index]);
        }

        return settings;
    }
}

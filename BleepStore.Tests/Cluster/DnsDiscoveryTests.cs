using System.Net;
using System.Net.Sockets;
using BleepStore.Cluster;
using BleepStore.Cluster.Coordination;
using BleepStore.Cluster.Log;
using BleepStore.Cluster.Members;
using BleepStore.Cluster.Peers;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Cluster;

/// <summary>Nodes discover each other through a DNS name.</summary>
public sealed class DnsDiscoveryTests : IAsyncLifetime
{
    private static readonly IPAddress[] Addresses =
    [
        .. Enumerable.Range(1, 3).Select(last => IPAddress.Parse($"127.0.0.{last}")),
    ];

    private readonly int _port = TestPorts.Allocate();
    private readonly ClusterCertificates _certificates = ClusterCertificates.Create(
        new string('s', 32),
        "127.0.0.1",
        TimeProvider.System.GetUtcNow()
    );
    private readonly List<PeerServer> _servers = [];
    private readonly List<string> _said = [];
    private IPAddress[] _known = Addresses;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers)
            await server.DisposeAsync();
        _certificates.Dispose();
    }

    [Fact]
    public async Task Nodes_discover_each_other_once_all_are_running()
    {
        await StartAsync(0);
        await StartAsync(1);
        var finding = FindAsync(0);
        await WaitUntilItSaysAsync("2 of the 3 nodes");

        await StartAsync(2);

        (await finding).Select(peer => peer.Id).ShouldBe(["n1", "n2"], ignoreOrder: true);
        (await FindAsync(2)).Select(peer => peer.Addr).ShouldBe([AddressOf(0), AddressOf(1)], ignoreOrder: true);
    }

    [Fact]
    public async Task Finding_one_cluster_member_is_enough()
    {
        await StartAsync(0);
        await StartAsync(1, isNew: false);

        (await FindAsync(0)).ShouldHaveSingleItem().Id.ShouldBe("n1");
    }

    [Fact]
    public async Task An_unresolved_name_is_retried()
    {
        _known = [];
        for (var machine = 0; machine < 3; machine++)
            await StartAsync(machine);
        var finding = FindAsync(0);
        await WaitUntilItSaysAsync("1 of the 3 nodes");

        _known = Addresses;

        (await finding).Count.ShouldBe(2);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_recovering_node_and_a_last_member_do_not_wait_for_peers(bool isRecovering)
    {
        using var directory = new TemporaryDirectory();
        var settings = SettingsOf(0) with { Directory = directory.Path };
        Directory.CreateDirectory(settings.ReplicaDirectory);
        RaftCoordinator.MustFindCluster(settings).ShouldBeTrue();

        if (isRecovering)
            new ReplicaDirectory(settings.ReplicaDirectory).Recover();
        else
            Directory.CreateDirectory(Path.Join(directory.Path, "etcd", "member", "wal"));

        RaftCoordinator.MustFindCluster(settings).ShouldBeFalse();
    }

    [Fact]
    public void A_recovering_node_without_etcd_data_does_not_let_empty_nodes_create_a_store()
    {
        using var directory = new TemporaryDirectory();
        var settings = SettingsOf(0) with { Directory = directory.Path };
        Directory.CreateDirectory(settings.ReplicaDirectory);
        RaftCoordinator.MayBootstrap(settings).ShouldBeTrue();

        new ReplicaDirectory(settings.ReplicaDirectory).Recover();

        RaftCoordinator.MayBootstrap(settings).ShouldBeFalse();
    }

    private async Task StartAsync(int machine, bool isNew = true) =>
        _servers.Add(await PeerServer.StartAsync(SettingsOf(machine), _certificates, () => isNew, Token));

    private async Task<IReadOnlyList<ClusterPeer>> FindAsync(int machine)
    {
        var dns = new DnsDiscovery("machines.test", _port, Machines: 3, TimeSpan.FromMilliseconds(20))
        {
            Resolve = (name, _) =>
                name == "machines.test" && _known.Length > 0
                    ? Task.FromResult(_known)
                    : throw new SocketException((int)SocketError.HostNotFound),
        };
        return await new DnsPeerFinder(dns).FindOthersAsync(
            SettingsOf(machine),
            _certificates,
            TimeProvider.System,
            new CallbackLogger(Say),
            Token
        );
    }

    private void Say(string line)
    {
        lock (_said)
            _said.Add(line);
    }

    private Task WaitUntilItSaysAsync(string text) =>
        TestTimeout.UntilAsync(() =>
        {
            lock (_said)
                return _said.Exists(line => line.Contains(text, StringComparison.Ordinal));
        });

    private string AddressOf(int machine) => $"{Addresses[machine]}:{_port}";

    private ClusterSettings SettingsOf(int machine) =>
        new()
        {
            Self = new ClusterPeer($"n{machine}", Addresses[machine].ToString(), _port),
            Others = [],
            BindHost = Addresses[machine].ToString(),
            Directory = "",
            Secret = new string('s', 32),
        };
}

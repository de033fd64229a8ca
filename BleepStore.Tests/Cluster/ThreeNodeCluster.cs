using System.Globalization;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Cluster;

/// <summary>Three server processes that serve one store, each with its own directory and etcd.</summary>
internal sealed class ThreeNodeCluster : IAsyncDisposable
{
    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("bleepstore-cluster-");

    private readonly int[] _ports = FindFreePorts();

    public ServerProcess[] Servers { get; private set; } = [];

    public static async Task<ThreeNodeCluster> StartAsync(
        CancellationToken cancellationToken,
        Func<ServerProcessOptions, ServerProcessOptions>? change = null
    )
    {
        RequireEtcd();
        TestSelection.RequireClusterPart();
        var machines = new ThreeNodeCluster();
        for (var index = 0; index < 3; index++)
            Directory.CreateDirectory(machines.FolderOf(index));

        // No node is ready until a quorum is running.
        machines.Servers = await Task.WhenAll(
            Enumerable
                .Range(0, 3)
                .Select(index => new ServerProcessOptions
                {
                    DataDirectory = machines.FolderOf(index),
                    Environment = machines.SettingsOf(index),
                })
                .Select(options => ServerProcess.StartAsync(change?.Invoke(options) ?? options, cancellationToken))
        );
        return machines;
    }

    /// <summary>Skips the test if etcd is not installed.</summary>
    public static void RequireEtcd() => TestRequirement.Program("etcd", "the etcd-server");

    public string FolderOf(int machine) =>
        Path.Combine(_data.FullName, string.Create(CultureInfo.InvariantCulture, $"n{machine}"));

    /// <summary>The peer address of a node.</summary>
    public string AddressOf(int machine) => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{_ports[machine]}");

    public async ValueTask DisposeAsync()
    {
        foreach (var server in Servers)
            await server.DisposeAsync();
        _data.Delete(recursive: true);
    }

    /// <summary>The environment variables of a node's server.</summary>
    public Dictionary<string, string?> SettingsOf(int machine)
    {
        var settings = new Dictionary<string, string?>
        {
            ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "0",
            ["BLEEPSTORE__METADATA__SQLITE__PATH"] = null,
            ["BLEEPSTORE__CLUSTER__ENABLED"] = "true",
            ["BLEEPSTORE__CLUSTER__NODE_ID"] = string.Create(CultureInfo.InvariantCulture, $"n{machine}"),
            ["BLEEPSTORE__CLUSTER__SECRET"] = new string('s', 32),
            ["BLEEPSTORE__CLUSTER__BIND_ADDR"] = "127.0.0.1",
            ["BLEEPSTORE__CLUSTER__DATA_DIR"] = Path.Combine(FolderOf(machine), "cluster"),
        };
        for (var index = 0; index < _ports.Length; index++)
        {
            settings[string.Create(CultureInfo.InvariantCulture, $"BLEEPSTORE__CLUSTER__PEERS__{index}__ID")] =
                string.Create(CultureInfo.InvariantCulture, $"n{index}");
            settings[string.Create(CultureInfo.InvariantCulture, $"BLEEPSTORE__CLUSTER__PEERS__{index}__ADDR")] =
                AddressOf(index);
        }

        return settings;
    }

    /// <summary>Allocates three consecutive ports per node and returns each node's first port.</summary>
    public static int[] FindFreePorts() => [TestPorts.Allocate(3), TestPorts.Allocate(3), TestPorts.Allocate(3)];
}

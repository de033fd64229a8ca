using System.Globalization;
using System.Security.Cryptography;

namespace BleepStore.AppHost.Store;

/// <summary>Adds a three-node cluster with one data directory per node. Stop any node from the dashboard to test failover.</summary>
internal static class ClusterResources
{
    private const int NodeCount = 3;
    private const int PortsPerNode = 10;

    public static IReadOnlyList<IResourceBuilder<BleepStoreResource>> AddCluster(this IDistributedApplicationBuilder builder, HostSettings settings)
    {
        if (settings.IsPublishing)
            throw new SettingException("The 'cluster' profile runs locally and cannot be published. See docs/cluster.md to deploy a cluster.");

        if (!(Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator).Any(folder => File.Exists(Path.Join(folder, "etcd"))))
            throw new SettingException("The 'cluster' profile requires etcd on PATH. Install the etcd-server package.");

        var data = Path.Join(settings.DataDirectory ?? Path.GetFullPath("../data", builder.AppHostDirectory), "cluster");
        var secret = ReadSecret(data);
        var nodes = new List<IResourceBuilder<BleepStoreResource>>();
        for (var node = 0; node < NodeCount; node++)
        {
            var name = node == 0 ? "bleepstore" : $"bleepstore-{Text(node + 1)}";
            var store = builder.AddStore(name, (node == 0 ? settings : settings.WithFreePorts()).WithDataDirectory(Path.Join(data, GetNodeId(node))))
                .WithEnvironment("BLEEPSTORE__CLUSTER__ENABLED", "true")
                .WithEnvironment("BLEEPSTORE__CLUSTER__NODE_ID", GetNodeId(node))
                .WithEnvironment("BLEEPSTORE__CLUSTER__SECRET", secret)
                .WithEnvironment("BLEEPSTORE__CLUSTER__BIND_ADDR", "127.0.0.1");
            for (var peer = 0; peer < NodeCount; peer++)
            {
                // Peer addresses must stay the same across restarts, so the ports are fixed.
                store
                    .WithEnvironment($"BLEEPSTORE__CLUSTER__PEERS__{Text(peer)}__ID", GetNodeId(peer))
                    .WithEnvironment($"BLEEPSTORE__CLUSTER__PEERS__{Text(peer)}__ADDR", $"127.0.0.1:{Text(settings.ClusterPort + (peer * PortsPerNode))}");
            }

            nodes.Add(store);
        }

        return nodes;
    }

    private static string ReadSecret(string data)
    {
        var path = Path.Join(Directory.CreateDirectory(data).FullName, "cluster.secret");
        if (!File.Exists(path))
        {
            var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
            if (!OperatingSystem.IsWindows())
                options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
            using var file = new StreamWriter(path, options);
            file.Write(Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(32)));
        }

        return File.ReadAllText(path).Trim();
    }

    private static string GetNodeId(int node) => "n" + Text(node + 1);

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}

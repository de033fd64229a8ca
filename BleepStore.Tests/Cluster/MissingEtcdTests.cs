using System.Globalization;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Cluster;

/// <summary>Tests a cluster node on a host where etcd is not installed.</summary>
[Part(Parts.Processes)]
public sealed class MissingEtcdTests
{
    [Fact]
    public async Task The_log_names_the_package_to_install()
    {
        const string Launcher = "/usr/bin/setpriv";
        if (!File.Exists(Launcher))
        {
            TestRequirement.Missing($"{Launcher} was not found. Install the util-linux package.");
        }

        using var directory = new TemporaryDirectory();
        File.CreateSymbolicLink(directory.Join("setpriv"), Launcher);
        var environment = new Dictionary<string, string?>
        {
            ["PATH"] = directory.Path,
            ["BLEEPSTORE__METADATA__SQLITE__PATH"] = null,
            ["BLEEPSTORE__CLUSTER__ENABLED"] = "true",
            ["BLEEPSTORE__CLUSTER__NODE_ID"] = "n0",
            ["BLEEPSTORE__CLUSTER__SECRET"] = new string('s', 32),
            ["BLEEPSTORE__CLUSTER__BIND_ADDR"] = "127.0.0.1",
            ["BLEEPSTORE__CLUSTER__DATA_DIR"] = directory.Join("cluster"),
            ["BLEEPSTORE__CLUSTER__PEERS__0__ID"] = "n0",
            ["BLEEPSTORE__CLUSTER__PEERS__0__ADDR"] = string.Create(
                CultureInfo.InvariantCulture,
                $"127.0.0.1:{TestPorts.Allocate(3)}"
            ),
        };

        await using var server = ServerProcess.Launch(new ServerProcessOptions { Environment = environment });

        await TestTimeout.UntilAsync(() =>
            server.HasExited || server.Log.ToString().Contains("etcd-server", StringComparison.Ordinal)
        );
        server.Log.ToString().ShouldContain("install the etcd-server package");
    }
}

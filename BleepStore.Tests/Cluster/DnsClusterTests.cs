using System.Globalization;
using System.Net;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Cluster;

/// <summary>Servers form a cluster from a DNS name alone. The name is in a hosts file that only they see.</summary>
[Part(Parts.Cluster)]
public sealed class DnsClusterTests : IAsyncLifetime
{
    private const int Machines = 3;

    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("bleepstore-dns-");
    private readonly int _port = ThreeNodeCluster.FindFreePorts()[0];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync()
    {
        _data.Delete(recursive: true);
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task Nodes_form_a_cluster_from_a_DNS_name()
    {
        ThreeNodeCluster.RequireEtcd();
        var hosts = Path.Combine(_data.FullName, "hosts");
        await File.WriteAllLinesAsync(
            hosts,
            Enumerable.Range(0, Machines).Select(machine => $"{AddressOf(machine)} machines.test"),
            Token
        );
        var servers = await Task.WhenAll(
            Enumerable.Range(0, Machines).Select(machine => ServerProcess.StartAsync(OptionsOf(machine, hosts), Token))
        );
        try
        {
            using var writer = new CrashClient { Endpoint = servers[0].S3Url };
            await writer.CreateBucketAsync(Token);
            (await writer.PutAsync("found", [42], Token)).Expect(HttpStatusCode.OK);
            using var reader = new CrashClient { Endpoint = servers[2].S3Url };
            (await reader.GetAsync("found", Token)).ShouldBe([42]);
        }
        finally
        {
            foreach (var server in servers)
                await server.DisposeAsync();
        }
    }

    private static string AddressOf(int machine) =>
        string.Create(CultureInfo.InvariantCulture, $"127.0.0.{machine + 2}");

    private ServerProcessOptions OptionsOf(int machine, string hosts)
    {
        var folder = _data.CreateSubdirectory(string.Create(CultureInfo.InvariantCulture, $"n{machine}")).FullName;
        return new ServerProcessOptions
        {
            DataDirectory = folder,
            Launcher =
            [
                "unshare",
                "--user",
                "--map-root-user",
                "--mount",
                "sh",
                "-c",
                "mount --bind \"$0\" /etc/hosts && exec \"$@\"",
                hosts,
            ],
            Environment = new Dictionary<string, string?>
            {
                ["BLEEPSTORE__METADATA__SQLITE__PATH"] = null,
                ["BLEEPSTORE__CLUSTER__ENABLED"] = "true",
                ["BLEEPSTORE__CLUSTER__NODE_ID"] = string.Create(CultureInfo.InvariantCulture, $"n{machine}"),
                ["BLEEPSTORE__CLUSTER__SECRET"] = new string('s', 32),
                ["BLEEPSTORE__CLUSTER__BIND_ADDR"] = AddressOf(machine),
                ["BLEEPSTORE__CLUSTER__ADVERTISE_ADDR"] = string.Create(
                    CultureInfo.InvariantCulture,
                    $"{AddressOf(machine)}:{_port}"
                ),
                ["BLEEPSTORE__CLUSTER__DISCOVERY"] = "dns",
                ["BLEEPSTORE__CLUSTER__DNS__NAME"] = "machines.test",
                ["BLEEPSTORE__CLUSTER__DNS__PORT"] = _port.ToString(CultureInfo.InvariantCulture),
                ["BLEEPSTORE__CLUSTER__DNS__REFRESH_INTERVAL_S"] = "1",
                ["BLEEPSTORE__CLUSTER__DATA_DIR"] = Path.Combine(folder, "cluster"),
            },
        };
    }
}

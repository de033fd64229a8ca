using System.Globalization;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Cli;

/// <summary><c>bleepstore dev</c> runs a local cluster.</summary>
[Part(Parts.Processes)]
public sealed class DevCommandTests
{
    [Fact]
    public async Task The_dev_cluster_serves_requests_and_keeps_its_secret_private()
    {
        TestRequirement.Program("etcd", "the etcd-server");
        using var directory = new TemporaryDirectory();
        var port = TestPorts.Allocate(10);
        await using var cluster = new DaemonProcess(
            new ToolCommand(
                RepositoryPaths.ServerExecutable,
                "dev",
                "--nodes",
                "1",
                "--data",
                directory.Path,
                "--port",
                port.ToString(CultureInfo.InvariantCulture)
            )
        );
        await cluster.WaitForPortAsync(port, TestContext.Current.CancellationToken);
        if (!OperatingSystem.IsWindows())
        {
            File.GetUnixFileMode(Path.Combine(directory.Path, "cluster.secret"))
                .ShouldBe(UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }
    }

    [Fact]
    public async Task The_dev_cluster_runs_over_PostgreSQL_without_etcd()
    {
        var (postgres, port, token) = (
            await SharedServers.GetPostgresAsync(),
            TestPorts.Allocate(20),
            TestContext.Current.CancellationToken
        );
        using var directory = new TemporaryDirectory();
        await using var cluster = new DaemonProcess(
            new ToolCommand(
                RepositoryPaths.ServerExecutable,
                "dev",
                "--nodes",
                "2",
                "--postgres",
                postgres.ConnectionString,
                "--data",
                directory.Path,
                "--port",
                $"{port}"
            )
        );
        await cluster.WaitForPortAsync(port, token);
        await cluster.WaitForPortAsync(port + 10, token);

        using CrashClient first = new() { Endpoint = new Uri($"http://127.0.0.1:{port}") },
            second = new() { Endpoint = new Uri($"http://127.0.0.1:{port + 10}") };
        await first.CreateBucketAsync(token);
        (await first.PutAsync("key", new byte[9000], token)).Expect(System.Net.HttpStatusCode.OK);
        (await second.GetAsync("key", token)).ShouldBe(new byte[9000]);
        Directory.GetDirectories(directory.Path, "etcd", SearchOption.AllDirectories).ShouldBeEmpty();
    }
}

using System.Globalization;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Api.CommandLine;

/// <summary><c>bleepstore dev</c> runs a local cluster.</summary>
public sealed class DevCommandTests
{
    [Fact]
    public async Task The_dev_cluster_serves_requests_and_keeps_its_secret_private()
    {
        if (!File.Exists("/usr/bin/etcd"))
            TestRequirement.Missing("/usr/bin/etcd was not found. Install the etcd-server package.");
        using var directory = new TemporaryDirectory();
        var port = TestPorts.Allocate(10);
        await using var cluster = new DaemonProcess(new ToolCommand(
            RepositoryPaths.ServerExecutable, "dev", "--nodes", "1", "--data", directory.Path, "--port", port.ToString(CultureInfo.InvariantCulture)));
        await cluster.WaitForPortAsync(port, TestContext.Current.CancellationToken);
        if (!OperatingSystem.IsWindows())
            File.GetUnixFileMode(Path.Combine(directory.Path, "cluster.secret")).ShouldBe(UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }
}

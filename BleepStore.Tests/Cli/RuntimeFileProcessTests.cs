using BleepStore.Api.CommandLine;
using BleepStore.Configuration.Sources;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Cli;

/// <summary>The runtime file of a real server process.</summary>
[Part(Parts.Processes)]
public sealed class RuntimeFileProcessTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_next_start_replaces_a_killed_servers_file_and_root_believes_only_the_stores_owner()
    {
        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess)
            TestRequirement.Missing("The test must run as root on Linux.");
        using var runtime = new TemporaryDirectory();
        using var elsewhere = new TemporaryDirectory();
        var broken = elsewhere.Join("broken.yaml");
        await File.WriteAllTextAsync(broken, "server: [", Token);
        var variables = new Dictionary<string, string?>
        {
            [EnvironmentSettings.RuntimeDirectoryVariable] = runtime.Path,
        };
        await using var server = await ServerProcess.StartAsync(
            new ServerProcessOptions { Environment = variables },
            Token
        );
        await server.KillAsync(Token);
        var stale = Directory.GetFiles(runtime.Path).ShouldHaveSingleItem();
        (await ListBucketsAsync()).ShouldBe(ExitCodes.Usage);

        await server.RestartAsync(Token);
        var file = Directory.GetFiles(runtime.Path).ShouldHaveSingleItem();
        file.ShouldNotBe(stale);
        await ToolProcess.RunSuccessfullyAsync(
            new ToolCommand("mkfifo", "-m", "600", runtime.Join("bleepstore-server-pipe.json")),
            Token
        );
        (await ListBucketsAsync()).ShouldBe(0);

        await ToolProcess.RunSuccessfullyAsync(new ToolCommand("chown", "65534", file), Token);
        (await ListBucketsAsync()).ShouldBe(ExitCodes.Usage);
        await ToolProcess.RunSuccessfullyAsync(new ToolCommand("chown", "65534", server.DataDirectory), Token);
        (await ListBucketsAsync()).ShouldBe(0);

        (await server.StopAsync(Token)).ShouldBe(0);
        File.Exists(file).ShouldBeFalse();

        Task<int> ListBucketsAsync() =>
            CommandLineApp.RunAsync(
                ["bucket", "list", "--config", broken, "--data", server.DataDirectory],
                new Dictionary<string, string> { [EnvironmentSettings.RuntimeDirectoryVariable] = runtime.Path },
                TextWriter.Null,
                TextWriter.Null
            );
    }
}

using BleepStore.AppHost;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.AppHost;

/// <summary>Detection of the container runtime, with a script in place of Docker.</summary>
[Part(Parts.Processes)]
public sealed class ContainerEngineTests
{
    private static readonly string[] Arguments =
    [
        "--profile=events",
        "--no-dashboard",
        "--s3:port=0",
        "--admin:port=0",
    ];

    [Theory]
    [InlineData("exit 0", 60, true)]
    [InlineData("exit 1", 60, false)]
    [InlineData("exec sleep 600", 1, false)]
    public async Task Containers_are_used_only_if_the_runtime_responds(string script, int timeoutSeconds, bool expected)
    {
        using var directory = new TemporaryDirectory();
        var program = await WriteScriptAsync(directory, script);

        HostSettings
            .Read([
                .. Arguments,
                $"--dcp-container-runtime={program}",
                $"--dcp-dependency-check-timeout={timeoutSeconds}",
            ])
            .UsesContainers.ShouldBe(expected);
    }

    [Fact]
    public async Task The_default_graph_gives_the_runtime_one_second()
    {
        using var directory = new TemporaryDirectory();
        var program = await WriteScriptAsync(directory, "exec sleep 600");

        var settings = HostSettings.Read([
            "--s3:port=0",
            "--admin:port=0",
            "--dashboard:port=0",
            $"--dcp-container-runtime={program}",
        ]);

        settings.NoContainersReason.ShouldBe($"{program} did not respond within 1 second");
    }

    [Fact]
    public async Task A_slow_runtime_gets_as_long_to_respond_as_Aspire_allows()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Requires Linux to find leftover processes in /proc.");
        using var directory = new TemporaryDirectory();
        var variables = new Dictionary<string, string>
        {
            ["ASPIRE_CONTAINER_RUNTIME"] = await WriteScriptAsync(directory, "exec sleep 600"),
        };

        using var run = AppHostRun.Start(variables, [.. Arguments, $"--data:directory={directory.Path}"]);

        await TestTimeout.UntilAsync(
            () => run.Log.ToString().Contains("Waiting up to 25 seconds", StringComparison.Ordinal),
            "the message about waiting"
        );
    }

    // Another process writes the script. A process forked by a parallel test could inherit our handle, which would prevent execution.
    private static async Task<string> WriteScriptAsync(TemporaryDirectory directory, string script)
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Requires a POSIX shell.");
        var program = directory.Join("docker");
        await ToolProcess.RunSuccessfullyAsync(
            new ToolCommand("sh", "-c", $"printf '#!/bin/sh\\n{script}\\n' > \"$0\" && chmod +x \"$0\"", program),
            TestContext.Current.CancellationToken
        );
        return program;
    }
}

using BleepStore.Api.CommandLine;
using BleepStore.S3.Pipeline.Live;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;
using BleepStore.Tests.WebConsole;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Live;

/// <summary>How <c>bleepstore trace</c> ends in a pipe and behind a proxy.</summary>
[Part(Parts.Processes)]
public sealed class TraceCommandTests
{
    [Fact]
    public async Task The_command_ends_when_its_reader_does_even_without_requests()
    {
        await using var server = await TestServer.StartAsync();
        using var directory = new TemporaryDirectory();
        const string Script = "set -o pipefail; \"$0\" trace --json --url \"$1\" | head -n 1";
        var environment = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["PATH"] = Environment.GetEnvironmentVariable("PATH") ?? "",
            ["DOTNET_ROOT"] = Environment.GetEnvironmentVariable("DOTNET_ROOT") ?? "",
        };
        var command = new ToolCommand(
            "/bin/bash",
            "-c",
            Script,
            RepositoryPaths.ServerExecutable,
            server.AdminEndpoint!.ToString()
        )
        {
            WorkingDirectory = directory.Path,
            Environment = environment,
            Timeout = TestTimeout.Limit,
        };

        var result = await ToolProcess.RunSuccessfullyAsync(command, TestContext.Current.CancellationToken);

        result.StandardOutput.ShouldContain("Watching");
        await TestTimeout.UntilAsync(() => server.Services.GetRequiredService<LiveRequests>().WatcherCount == 0);
    }

    [Theory]
    [InlineData("return 404;", "a proxy does not forward that path")]
    [InlineData("return 200 '<html>Sign in</html>';", "The response is not a stream of live requests.")]
    public async Task A_response_from_a_proxy_is_not_blamed_on_the_server(string settings, string message)
    {
        await using var server = await TestServer.StartAsync();
        await using var proxy = await NginxProxy.StartAsync(server.AdminEndpoint!, settings);
        await using var output = new StringWriter();

        var exitCode = await CommandLineApp.RunAsync(
            ["trace", "--url", proxy.Url.ToString()],
            new Dictionary<string, string>(),
            output,
            output
        );

        exitCode.ShouldBe(1);
        output.ToString().ShouldContain(message);
    }
}

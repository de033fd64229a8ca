using System.Net;

namespace BleepStore.Tests.Support.Processes;

/// <summary>Tests the process harness: starting a server, stopping it with each signal and restarting it on its data.</summary>
[Part(Parts.Processes)]
public sealed class ServerProcessTests
{
    private static CancellationToken CancellationToken => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_server_is_ready_when_its_ready_file_appears_and_stops_gracefully_on_SIGTERM()
    {
        await using var server = await ServerProcess.StartAsync(CancellationToken);
        using var client = new HttpClient();

        using var answer = await client.GetAsync(new Uri(server.S3Url, "/readyz"), CancellationToken);

        answer.StatusCode.ShouldBe(HttpStatusCode.OK);
        server.AdminUrl.ShouldBeNull();
        (await server.StopAsync(CancellationToken)).ShouldBe(0, server.Log.Tail(20));
    }

    [Fact]
    public async Task A_killed_server_starts_again_on_its_data_directory()
    {
        await using var server = await ServerProcess.StartAsync(CancellationToken);
        var first = server.Id;

        await server.KillAsync(CancellationToken);
        server.ExitCode.ShouldBe(128 + ProcessSignal.Kill);
        await server.RestartAsync(CancellationToken);

        server.Id.ShouldNotBe(first);
        server.HasExited.ShouldBeFalse();
    }

    [Fact]
    public async Task A_second_server_on_one_data_directory_fails_and_the_message_shows_the_log()
    {
        await using var first = await ServerProcess.StartAsync(CancellationToken);

        var refusal = await Should.ThrowAsync<InvalidOperationException>(() =>
            ServerProcess.StartAsync(
                new ServerProcessOptions { DataDirectory = first.DataDirectory },
                CancellationToken
            )
        );

        refusal.Message.ShouldContain("before it was ready");
        refusal.Message.ShouldContain(first.DataDirectory);
        first.HasExited.ShouldBeFalse();
    }

    [Fact]
    public async Task A_tool_that_takes_too_long_is_killed_and_named()
    {
        var command = new ToolCommand("/bin/bash", "-c", "echo begun; sleep 60") { Timeout = TimeSpan.FromSeconds(5) };

        var failure = await Should.ThrowAsync<ToolFailedException>(() =>
            ToolProcess.RunAsync(command, CancellationToken)
        );

        failure.Message.ShouldContain("sleep 60");
        failure.Message.ShouldContain("begun");
    }
}

using BleepStore.Api.CommandLine;
using BleepStore.Tests.EndToEnd.Clients;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Cli;

/// <summary><c>bleepstore health</c>, and how commands reach a server that speaks TLS.</summary>
public sealed class HealthCommandTests
{
    [Fact]
    public async Task Health_exits_0_while_the_server_runs_and_1_otherwise()
    {
        string url;
        await using (var server = await TestServer.StartAsync(_ => { }))
        {
            url = server.Endpoint.ToString();
            (await RunAsync([], "health", "--url", url)).ShouldBe((0, ""));
            (await RunAsync(new() { ["BLEEPSTORE__NO_SUCH_KEY"] = "1" }, "health", "--url", url)).ShouldBe((0, ""));
            (
                await RunAsync(
                    new()
                    {
                        ["BLEEPSTORE__SERVER__HOST"] = "*",
                        ["BLEEPSTORE__SERVER__PORT"] = $"{server.Endpoint.Port}",
                        ["BLEEPSTORE__AUTH__SECRET_KEY"] = "own-secret",
                    },
                    "health"
                )
            ).ShouldBe((0, ""));
        }

        var (exitCode, errors) = await RunAsync([], "health", "--url", url);
        exitCode.ShouldBe(1);
        errors.ShouldStartWith($"bleepstore: Cannot connect to {url}");
        (await RunAsync([], "health", "--url", "nowhere")).ExitCode.ShouldBe(2);
    }

    [Fact]
    public async Task Commands_trust_only_the_configured_certificate()
    {
        using var own = new TemporaryDirectory();
        using var other = new TemporaryDirectory();
        var (certificate, key) = SelfSignedCertificate.Create(own.Path, TimeProvider.System);
        var foreign = SelfSignedCertificate.Create(other.Path, TimeProvider.System);
        await using var server = await TestServer.StartAsync(options =>
            options.Set("server.tls.cert", certificate).Set("server.tls.key", key)
        );
        string[][] commands =
        [
            ["health", "--url", server.Endpoint.ToString()],
            ["user", "list", "--url", server.AdminEndpoint!.ToString()],
            ["bucket", "list", "--url", server.Endpoint.ToString()],
        ];
        foreach (var command in commands)
        {
            (await RunAsync(Of(certificate, key), command)).ShouldBe((0, ""));
            (await RunAsync(Of(foreign.Certificate, foreign.Key), command)).ExitCode.ShouldBe(1);
            (await RunAsync([], command)).ExitCode.ShouldBe(1);
        }

        static Dictionary<string, string> Of(string certificate, string key) =>
            new() { ["BLEEPSTORE__SERVER__TLS__CERT"] = certificate, ["BLEEPSTORE__SERVER__TLS__KEY"] = key };
    }

    private static async Task<(int ExitCode, string Errors)> RunAsync(
        Dictionary<string, string> environment,
        params string[] arguments
    )
    {
        await using var output = new StringWriter();
        await using var errors = new StringWriter();
        var exitCode = await CommandLineApp.RunAsync(arguments, environment, output, errors);
        return (exitCode, errors.ToString());
    }
}

using System.CommandLine;
using System.Globalization;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Provisioning.Restart;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Cli.Monitoring;

/// <summary>The <c>restart check</c> command. It exits 1 if a restart would fail on a server, or if a node does not respond.</summary>
internal sealed class RestartCommand(CommandBuilder cli)
{
    private const int MaxFiles = 5;

    private readonly Option<bool> _json = new("--json") { Description = "Print the result as JSON" };

    public Command Create() =>
        new("restart", "Prepare for a restart.")
        {
            cli.CreateAdmin(
                "check",
                "Ask a running server, or every node of its cluster, whether a restart would succeed. Exit with code 1 if not.",
                [_json],
                RunAsync
            ),
        };

    private static IEnumerable<string> Describe(ServerRestartView server)
    {
        string[] verdicts = server.Result switch
        {
            RestartReport.Ok => ["A restart would succeed."],
            RestartReport.Fails =>
            [
                .. server.Failures.SelectMany(failure => new[] { failure.Message, "Next: " + failure.Action }),
            ],
            RestartReport.Unverified => ["No failure was found, but the check is incomplete."],
            _ => ["The node did not report a result."],
        };
        string[] pending =
            server.PendingSettings.Length == 0
                ? []
                : [$"A restart would apply: {string.Join(", ", server.PendingSettings)}"];
        return verdicts
            .Concat(server.Warnings.Select(warning => "Warning: " + warning))
            .Concat(pending)
            .Concat(server.Effects)
            .Concat(server.Files.Take(MaxFiles).Select(Describe))
            .Select(line => LogText.EscapeControls(server.Node is null ? line : $"{server.Node}: {line}"));
    }

    // A mounted file, such as a Kubernetes ConfigMap, reaches the server late.
    private static string Describe(FileVersion file)
    {
        var digest = file.Sha256 is null ? "" : $", SHA-256 {file.Sha256}";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"Read {file.Path} (modified {file.ModifiedAt.UtcDateTime:yyyy-MM-dd HH:mm:ss} UTC{digest})"
        );
    }

    private async Task<int> RunAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        var (view, json) = await client.CallAsync(RestartRoutes.CheckRestart.Call(), cancellationToken);
        var servers = view.Servers;
        await cli.PrintAsync(
            parsed.GetValue(_json) ? json : string.Join(Environment.NewLine, servers.SelectMany(Describe))
        );
        return Array.TrueForAll(servers, server => server.Result is RestartReport.Ok or RestartReport.Unverified)
            ? ExitCodes.Success
            : ExitCodes.Failure;
    }
}

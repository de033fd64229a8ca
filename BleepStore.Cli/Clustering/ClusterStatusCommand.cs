using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Cli.Disks;
using BleepStore.Cli.Printing;
using BleepStore.Cluster;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Values;
using BleepStore.Metadata.Etcd;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Cli.Clustering;

/// <summary>The <c>cluster status</c> command. It prints a table to a terminal and JSON to a pipe, and problems and warnings to standard error.</summary>
internal sealed class ClusterStatusCommand(CommandBuilder cli)
{
    private const int MaxMessageLength = 1000;

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromDays(30);

    private readonly Option<bool> _check = new("--check")
    {
        Description = "Exit with code 1 if the cluster is degraded",
    };
    private readonly Option<bool> _wait = new("--wait")
    {
        Description = "Wait until the server responds and the cluster is healthy",
    };
    private readonly Option<string?> _timeout = new("--timeout")
    {
        Description = "With --wait, exit with code 1 after this time, such as 10m (default: no limit)",
        HelpName = "DURATION",
    };

    public Command Create() =>
        cli.CreateAdmin(
            "status",
            "Show each node's health and whether it is safe to stop.",
            [_check, _wait, _timeout],
            RunAsync
        );

    /// <summary>Prints the warnings in an admin API response.</summary>
    public static Task WriteWarningsAsync(TextWriter errors, string response) =>
        WriteAsync(errors, "warning", ReadMessages(response, "warnings"));

    /// <summary>Parses the value of <c>--timeout</c>.</summary>
    public static TimeSpan ParseTimeout(string? value, bool isWaiting) =>
        value switch
        {
            null => Timeout.InfiniteTimeSpan,
            _ when !isWaiting => throw new ConfigurationException("--timeout requires --wait."),
            var text
                when Durations.TryParseOrSeconds(text, out var timeout)
                    && timeout > TimeSpan.Zero
                    && timeout <= MaxTimeout => timeout,
            _ => throw new ConfigurationException(
                "--timeout must be a positive duration of at most 30d, such as 90s or 10m."
            ),
        };

    internal static string FormatTable(ClusterStatus status, string[] shownElsewhere)
    {
        var rows = TextTable.Align([
            ["NODE", "ADDRESS", "STATE", "ZONE", "LAG", "FREE", "SAFE TO STOP"],
            .. status.Nodes.Select(ToRow),
        ]);
        var problems = status
            .Problems.Except(shownElsewhere)
            .Select(problem => $"degraded: {LogText.Escape(problem, MaxMessageLength)}");
        return string.Join('\n', rows.Append($"\nQuorum: {(status.HasQuorum ? "yes" : "no")}").Concat(problems));
    }

    private static string[] ToRow(ClusterNodeStatus node)
    {
        var free = node.Health?.FreeBytes is { } bytes ? ByteSizes.Describe(bytes) : "-";
        var lag = node.Health?.MetadataLag?.ToString(CultureInfo.InvariantCulture) ?? "-";
        return [node.Id, node.Addr, node.State, node.Zone ?? "-", lag, free, node.SafeToStop ? "yes" : "no"];
    }

    private static string[] ReadMessages(string response, string name) =>
        JsonNode.Parse(response)?[name]?.AsArray().Select(message => (string)message!).ToArray()
        ?? throw new CommandException(
            ExitCodes.Failure,
            "The response is not a cluster's status. Check that the URL leads to the admin port."
        );

    private static async Task WriteAsync(TextWriter errors, string label, IEnumerable<string> messages)
    {
        foreach (var message in messages)
        {
            await errors.WriteLineAsync($"bleepstore: {label}: {LogText.Escape(message, MaxMessageLength)}");
        }
    }

    private static Task<string> QueryAsync(AdminClient client, CancellationToken cancellationToken) =>
        client.SendAsync(ClusterRoutes.GetClusterStatus.Call(), cancellationToken);

    /// <summary>Queries the status. If it is healthy, has the shards on all nodes verified, because the status knows only of losses that were found.</summary>
    private static async Task<(string Response, string[] Problems)> CheckAsync(
        AdminClient client,
        CancellationToken cancellationToken
    )
    {
        var response = await QueryAsync(client, cancellationToken);
        if (ReadMessages(response, "problems") is [_, ..] known)
        {
            return (response, known);
        }

        var (disks, _) = await DiskCommands.VerifyAsync(client, cancellationToken);
        response = await QueryAsync(client, cancellationToken);
        return (
            response,
            disks.Repair is { IsCounting: true } or { UnderReplicated.Blobs: > 0 }
                ? disks.Problems
                : ReadMessages(response, "problems")
        );
    }

    private async Task<int> RunAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        var timeout = ParseTimeout(parsed.GetValue(_timeout), parsed.GetValue(_wait));
        var (response, problems) =
            parsed.GetValue(_wait) ? (await WaitAsync(client, timeout, cancellationToken), Array.Empty<string>())
            : parsed.GetValue(_check) ? await CheckAsync(client, cancellationToken)
            : (await QueryAsync(client, cancellationToken), Array.Empty<string>());
        var isTable = cli.PrintsToTerminal && CommandConventions.FindFormat(parsed) is null;
        await cli.PrintAsync(
            isTable ? FormatTable(ClientJson.Parse<ClusterStatus>(response), shownElsewhere: problems) : response
        );

        // The warning about etcd can apply to every run on a healthy cluster. Scripts and cron jobs get it only in the JSON.
        var warnings = ReadMessages(response, "warnings")
            .Where(warning => cli.IsInteractive || !EtcdVersions.IsWarning(warning));
        await WriteAsync(cli.Errors, "warning", warnings);
        await WriteAsync(cli.Errors, "degraded", problems);
        return problems.Length == 0 ? ExitCodes.Success : ExitCodes.Failure;
    }

    private async Task<string> WaitAsync(AdminClient client, TimeSpan timeout, CancellationToken cancellationToken)
    {
        client.DisableTimeout();
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(timeout);
        try
        {
            for (string[] reported = []; ; await Task.Delay(PollInterval, limit.Token))
            {
                var (response, problems) = await PollAsync(client, limit.Token);
                if (problems.Length == 0)
                {
                    return response;
                }

                await WriteAsync(cli.Errors, "waiting", problems.Except(reported));
                reported = problems;
            }
        }
        catch (OperationCanceledException e)
        {
            throw cancellationToken.IsCancellationRequested
                ? new CommandException(ExitCodes.Interrupted, "The wait was interrupted.", e)
                : new CommandException(
                    ExitCodes.Failure,
                    $"The cluster did not become healthy within {Durations.Format(timeout)}.",
                    e
                );
        }
    }

    private static async Task<(string Response, string[] Problems)> PollAsync(
        AdminClient client,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await CheckAsync(client, cancellationToken);
        }
        catch (Exception e)
            when (e
                    is HttpRequestException
                        or CommandException
                        {
                            InnerException: HttpRequestException
                            {
                                StatusCode: null or >= System.Net.HttpStatusCode.InternalServerError
                            }
                        }
            )
        {
            return ("", [e.Message]);
        }
    }
}

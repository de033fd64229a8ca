using System.CommandLine;
using System.Net;
using System.Text.Json;
using BleepStore.Admin.Local;
using BleepStore.Admin.Routes;
using BleepStore.Admin.Status;
using BleepStore.Cli.Clustering;
using BleepStore.Cli.Connection;
using BleepStore.Cli.Printing;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Values;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Cli.Monitoring;

/// <summary>The <c>status</c> command. It exits 0 only if every finding is a warning, or with <c>--wait</c>, once a server can safely stop.</summary>
internal sealed class StatusCommand(CommandBuilder cli)
{
    // A verification reads every disk and logs in to every service.
    private const int PollsPerVerification = 15;

    private static readonly TimeSpan Timeout = 4 * OverviewReader.PartTimeout;
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly Option<bool> _json = new("--json") { Description = "Print the result as JSON" };
    private readonly Option<bool> _verbose = new("--verbose")
    {
        Description = "Show every section and each finding in full, as a pipe does",
    };
    private readonly Option<bool> _jobs = new("--jobs")
    {
        Description = "Also list each background job with its last success and last error",
    };
    private readonly Option<bool> _wait = new("--wait")
    {
        Description = "Wait until the server responds and it is safe to restart the next server, then exit with code 0",
    };
    private readonly Option<string?> _timeout = new("--timeout")
    {
        Description = "With --wait, exit with code 1 after this time, such as 10m (default: no limit)",
        HelpName = "DURATION",
    };

    public Command Create() =>
        cli.CreateSearching(
            "status",
            "Show what needs attention on any server, and what to do. Exit with code 1 if there is a problem.",
            [_json, _verbose, _jobs, _wait, _timeout],
            cli.AdminUrl,
            RunAsync
        );

    private static async Task<Response> QueryAsync(
        ServerTarget target,
        AdminClient client,
        bool verifies,
        bool testsDrives,
        CancellationToken cancellationToken
    )
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(Timeout);
        try
        {
            var call = OverviewRoutes.GetOverview.Call().With("verify", verifies).With("test", testsDrives);
            var (view, json) = await client.CallAsync(call, limit.Token);
            var defaultServer = target.Local is { IsDefault: true } local ? local.Record : null;
            return view is { Health: not null }
                ? new Response(view, json, client.Server, defaultServer)
                : throw NoStatus(client);
        }
        catch (Exception e)
            when (e
                    is JsonException
                        or CommandException
                        {
                            InnerException: HttpRequestException { StatusCode: HttpStatusCode.NotFound }
                        }
            )
        {
            throw NoStatus(client);
        }
        catch (CommandException e)
            when (e.InnerException is HttpRequestException { StatusCode: HttpStatusCode.ServiceUnavailable })
        {
            throw new CommandException(
                ExitCodes.Failure,
                $"The server at {client.Server} is unavailable: its database is down, its cluster has no quorum, or it is overloaded. "
                    + "Run 'bleepstore health'. With server.admin_token, this command also works without the database.",
                e
            );
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw new CommandException(
                ExitCodes.Failure,
                $"The server at {client.Server} did not respond within {Timeout.TotalSeconds:0} seconds.",
                e
            );
        }
    }

    /// <summary>Returns the status if a server can safely stop, and otherwise the obstacles. Only a verified status counts as safe.</summary>
    private async Task<(Response? Status, string[] Obstacles)> PollAsync(
        ParseResult parsed,
        bool verifies,
        CancellationToken cancellationToken
    )
    {
        try
        {
            // A server that has just started has a new runtime file.
            var target = await cli.FindTargetAsync(parsed, cli.AdminUrl, TextWriter.Null, cancellationToken);
            using var client = await target.ConnectAsync(cancellationToken);
            var status = await QueryAsync(target, client, verifies, testsDrives: verifies, cancellationToken);
            if (ListObstacles(status.View) is [_, ..] obstacles)
            {
                return (null, obstacles);
            }

            return verifies ? (status, []) : await PollAsync(parsed, verifies: true, cancellationToken);
        }
        catch (CommandException e) when (MayPass(e))
        {
            return (null, [e.Message]);
        }
        catch (ConfigurationException e) when (e.NeedsRunningServer)
        {
            return (null, [ServerTarget.NotFound]);
        }
    }

    private static string[] ListObstacles(OverviewView view) => view.Restart?.Obstacles ?? view.Problems;

    // Wrong credentials and a wrong address do not end by themselves. A starting server fails the proof until it has written its runtime file.
    private static bool MayPass(CommandException error) =>
        error.InnerException
            is OperationCanceledException
                or IOException
                or HttpRequestException { StatusCode: null or >= HttpStatusCode.InternalServerError };

    private static CommandException NoStatus(AdminClient client) =>
        new(
            ExitCodes.Failure,
            $"{client.Server} does not report a status. Check that it is the admin port, and that the server runs this release."
        );

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var waits = parsed.GetValue(_wait);
        var timeout = ClusterStatusCommand.ParseTimeout(parsed.GetValue(_timeout), waits);
        var (view, json, server, defaultServer) = waits
            ? await WaitAsync(parsed, timeout, cancellationToken)
            : await QueryOnceAsync(parsed, cancellationToken);
        var advice = new AdvisedCommands(parsed, cli.Environment, defaultServer);
        await cli.PrintAsync(
            parsed.GetValue(_json) ? json : advice.Complete(Format(view, server, parsed.GetValue(_verbose)))
        );
        if (parsed.GetValue(_jobs) && !parsed.GetValue(_json))
        {
            var table = view.Jobs is { } jobs
                ? JobTable.Format(jobs)
                : "The server failed to read the status of its jobs.";
            await cli.PrintAsync(Environment.NewLine + advice.Complete(table));
        }

        return waits || view.Health == OverviewView.Healthy ? ExitCodes.Success : ExitCodes.Failure;
    }

    private string Format(OverviewView view, Uri server, bool isVerbose) =>
        cli.PrintsToTerminal && !isVerbose
            ? StatusSummary.Format(view, cli.Time.GetUtcNow())
            : StatusScreen.Format(view, server);

    private async Task<Response> QueryOnceAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var target = await cli.FindTargetAsync(parsed, cli.AdminUrl, cli.Errors, cancellationToken);
        using var client = await target.ConnectAsync(cancellationToken);
        return await QueryAsync(target, client, verifies: true, testsDrives: false, cancellationToken);
    }

    private async Task<Response> WaitAsync(ParseResult parsed, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(timeout);
        string[] reported = [];
        try
        {
            for (var round = 0; ; round++)
            {
                var (status, obstacles) = await PollAsync(
                    parsed,
                    verifies: round % PollsPerVerification == 0,
                    limit.Token
                );
                if (status is { } safe)
                {
                    return safe;
                }

                foreach (var obstacle in obstacles.Except(reported, StringComparer.Ordinal))
                {
                    await cli.Errors.WriteLineAsync(
                        $"bleepstore: waiting: {TerminalText.Escape(obstacle)}",
                        CancellationToken.None
                    );
                }

                reported = obstacles;
                await Task.Delay(PollInterval, cli.Time, limit.Token);
            }
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            var reason = TerminalText.Escape(reported.FirstOrDefault() ?? "");
            throw new CommandException(
                ExitCodes.Failure,
                $"It did not become safe to restart a server within {Durations.Format(timeout)}. {reason}".TrimEnd(),
                e
            );
        }
        catch (OperationCanceledException e)
        {
            throw new CommandException(ExitCodes.Interrupted, "The wait was interrupted.", e);
        }
    }

    private sealed record Response(OverviewView View, string Json, Uri Server, RuntimeRecord? DefaultServer);
}

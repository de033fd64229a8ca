using BleepStore.Admin.Routes;
using BleepStore.Cli.Checks;
using BleepStore.Common;
using BleepStore.Maintenance.Integrity;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Cli.Connection;

/// <summary>A run to start on a server.</summary>
/// <param name="Kind">What runs, such as <c>backup</c>.</param>
/// <param name="RunOf">Finds the run in a response.</param>
internal sealed record RemoteJob<T>(
    string Kind,
    RouteCall<T> Start,
    AdminRoute<T> Get,
    AdminRoute<T> Stop,
    Func<T, RunStatus> RunOf
)
{
    /// <summary>The name in the command's output.</summary>
    public string Name { get; init; } = Kind;

    /// <summary>The cluster node that does the work, or null for the server itself.</summary>
    public string? Node { get; init; }

    /// <summary>The query parameter that selects the run, if the server can have several.</summary>
    public (string Name, string Value)? Selector { get; init; }
}

/// <summary>Starts a check, backup or restore on a server and displays its progress. Interrupting the command cancels the run.</summary>
internal static class RemoteRun
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    // Each poll of another node opens a connection between the nodes.
    private static readonly TimeSpan NodePollInterval = TimeSpan.FromSeconds(2);

    /// <summary>Returns the finished run and the server's last response.</summary>
    public static async Task<(CheckRun Run, AdminReply<T> Reply)> RunAsync<T>(
        AdminClient client,
        CheckReport report,
        Action<Finding> onFinding,
        RemoteJob<T> job,
        CancellationToken stop
    )
    {
        var interval = job.Node is null ? PollInterval : NodePollInterval;
        var reply = await client.CallAsync(OnNode(job.Start), stop);
        var startedAt = job.RunOf(reply.Value).Json.GetProperty("started_at").GetString();
        var run = new CheckRun(job.Name, TimeProvider.System.GetUtcNow(), onFinding);
        await using (report.ShowProgress(run, TimeProvider.System))
        {
            var reported = 0;
            for (var polls = 0; run.State == CheckState.Running; polls++)
            {
                await Task.Delay(interval * Math.Min(1, polls / 10.0), stop)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                var route = stop.IsCancellationRequested ? job.Stop : job.Get;
                var poll = job.Selector is var (name, value) ? route.Call().With(name, value) : route.Call();
                reply = await client.CallAsync(OnNode(poll), CancellationToken.None);
                var status = job.RunOf(reply.Value).Json;
                if (!status.TryGetProperty("started_at", out var started) || started.GetString() != startedAt)
                {
                    throw new CommandException(
                        ExitCodes.Failure,
                        $"The server restarted or started another {job.Kind}, so the result is unknown. See the server log."
                    );
                }

                CheckJson.ApplyRemoteStatus(run, status, ref reported);
            }
        }

        return (run, reply);

        RouteCall<T> OnNode(RouteCall<T> call) => job.Node is null ? call : call.With("node", job.Node);
    }
}

using System.Text.Json;
using BleepStore.Cli.Checks;
using BleepStore.Common;
using BleepStore.Maintenance.Integrity;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Cli.Connection;

/// <summary>A run to start on a server.</summary>
/// <param name="Route">The name of the admin route, such as <c>backup</c>.</param>
internal sealed record RemoteJob(string Route, string Query, string? Body = null)
{
    /// <summary>The name in the command's output.</summary>
    public string Name { get; init; } = Route;

    /// <summary>The cluster node that does the work, or null for the server itself.</summary>
    public string? Node { get; init; }
}

/// <summary>Starts a check, backup or restore on a server and displays its progress. Interrupting the command cancels the run.</summary>
internal static class RemoteRun
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    // Each poll of another node opens a connection between the nodes.
    private static readonly TimeSpan NodePollInterval = TimeSpan.FromSeconds(2);

    /// <summary>Returns the finished run and the server's last response.</summary>
    public static async Task<(CheckRun Run, JsonElement View)> RunAsync(
        AdminClient client,
        CheckReport report,
        Action<Finding> onFinding,
        RemoteJob job,
        CancellationToken stop
    )
    {
        var path = $"/admin/{job.Route}";
        var start = path + job.Query;
        var interval = PollInterval;
        if (job.Node is { } node)
        {
            path += $"?node={Uri.EscapeDataString(node)}";
            start = path + job.Query.Replace('?', '&');
            interval = NodePollInterval;
        }

        var view = JsonElement.Parse(await client.SendAsync(HttpMethods.Post, start, job.Body, stop));
        var startedAt = RunOf(view).GetProperty("started_at").GetString();
        var run = new CheckRun(job.Name, TimeProvider.System.GetUtcNow(), onFinding);
        await using (report.ShowProgress(run, TimeProvider.System))
        {
            var reported = 0;
            for (var polls = 0; run.State == CheckState.Running; polls++)
            {
                await Task.Delay(interval * Math.Min(1, polls / 10.0), stop)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                view = JsonElement.Parse(
                    await client.SendAsync(
                        stop.IsCancellationRequested ? HttpMethods.Delete : HttpMethods.Get,
                        path,
                        body: null,
                        CancellationToken.None
                    )
                );
                if (!RunOf(view).TryGetProperty("started_at", out var started) || started.GetString() != startedAt)
                {
                    throw new CommandException(
                        ExitCodes.Failure,
                        $"The server restarted or started another {job.Route}, so the result is unknown. See the server log."
                    );
                }

                CheckJson.ApplyRemoteStatus(run, RunOf(view), ref reported);
            }
        }

        return (run, view);

        JsonElement RunOf(JsonElement response) => job.Route == "fsck" ? response : response.GetProperty(job.Route);
    }
}

using System.Text.Json.Nodes;
using BleepStore.Common;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Operations.QueryApi;
using BleepStore.S3.Pipeline.Live;

namespace BleepStore.Minio.Admin;

/// <summary>The call behind <c>mc admin trace</c>. The server applies <c>--errors</c> and <c>--response-duration</c>, and mc the other filters.</summary>
internal sealed class TraceOperations(LiveRequests requests, TraceStream stream, ServerRoles roles) : IAdminOperations
{
    public IEnumerable<AdminOperation> Operations => [new("GET", "trace", Action: null, WatchAsync)];

    /// <summary>Parses a duration as Go formats it, such as <c>1m30s</c> or <c>2.5ms</c>.</summary>
    /// <exception cref="MinioAdminException">The text is not a duration.</exception>
    internal static TimeSpan ParseDuration(string text) =>
        DurationText.Parse(text) ?? throw AdminErrors.Invalid("threshold must be a duration, such as 250ms or 1m30s.");

    // The stream shows the requests of every account, so no policy but a server role can allow it.
    private async ValueTask RequireViewerAsync(AdminCall call, CancellationToken cancellationToken)
    {
        if (
            await roles.FindAsync(call.Caller, call.Incoming, ServerRoles.TraceAction, cancellationToken)
            == ServerRole.None
        )
        {
            throw AdminErrors.AccessDenied(
                "Only the server's root credentials and the holders of a server role can watch requests."
            );
        }
    }

    private async Task<JsonNode?> WatchAsync(AdminCall call, CancellationToken cancellationToken)
    {
        await call.RequireAsync(token => RequireViewerAsync(call, token), cancellationToken);
        var wantsRequests = call.Find("s3") != "false" || call.Find("all") == "true";
        var threshold = wantsRequests ? ParseDuration(call.Find("threshold") ?? "0s") : TimeSpan.MaxValue;
        var filter = new TraceFilter(IsErrorsOnly: call.Find("err") == "true", MinDuration: threshold, HasHttp: true);
        var watcher = requests.TryWatch(filter) ?? throw AdminErrors.Conflict(LiveRequests.TooManyWatchers);
        if (!wantsRequests)
        {
            // mc does not show the message of an error response.
            watcher.Notify(
                watcher.Server,
                TraceNotice.Missing,
                "BleepStore traces only S3, IAM and STS requests. Remove --call."
            );
        }

        call.Write = (context, recheck) => stream.WriteStoreAsync(context, watcher, MinioTraceFormat.Write, recheck);
        return null;
    }
}

using System.Diagnostics;
using Microsoft.AspNetCore.Http;

namespace BleepStore.Cluster.Peers;

/// <summary>Names the span of a request from another node, or drops it if the caller records no trace, as for a heartbeat.</summary>
internal static class PeerTracing
{
    public static Task NameSpanAsync(HttpContext context, RequestDelegate next)
    {
        if (Activity.Current is not { Kind: ActivityKind.Server, IsAllDataRequested: true } span)
        {
            return next(context);
        }

        if (
            ActivityContext.TryParse(span.ParentId, traceState: null, out var caller)
            && caller.TraceFlags.HasFlag(ActivityTraceFlags.Recorded)
        )
        {
            var method = context.Request.Method;
            var path = context.Request.Path;
            span.DisplayName =
                $"peer {method} {(path.StartsWithSegments(DiskProtocol.Root, StringComparison.Ordinal) ? DiskProtocol.Root : path.Value)}";
            span.SetTag("http.request.method", method).SetTag("url.path", path.Value);
        }
        else
        {
            span.ActivityTraceFlags &= ~ActivityTraceFlags.Recorded;
            Activity.Current = null;
        }

        return next(context);
    }
}

using System.Diagnostics;
using OpenTelemetry;

namespace BleepStore.ServiceDefaults;

/// <summary>
/// Drops the spans of outgoing calls that are not part of a request. Otherwise, every heartbeat and poll would create a trace, both on
/// this node and on the node that it calls.
/// </summary>
internal sealed class BackgroundCallFilter : BaseProcessor<Activity>
{
    public override void OnStart(Activity data)
    {
        // The always_on sampler, which Aspire selects, also records the children of a dropped span.
        var isBackground = data.ParentSpanId == default || data.Parent is { Recorded: false };
        if (isBackground && (data.Kind == ActivityKind.Client || data.Source.Name == "Grpc.Net.Client"))
        {
            data.ActivityTraceFlags &= ~ActivityTraceFlags.Recorded;
            data.IsAllDataRequested = false;
        }
    }
}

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
        if (data.ParentSpanId == default && (data.Kind == ActivityKind.Client || data.Source.Name == "Grpc.Net.Client"))
        {
            data.ActivityTraceFlags &= ~ActivityTraceFlags.Recorded;
            data.IsAllDataRequested = false;
        }
    }
}

using System.Diagnostics;
using BleepStore.Cluster.Peers;
using Microsoft.AspNetCore.Http;

namespace BleepStore.Tests.Cluster;

/// <summary>A node records a peer's request only as a part of that peer's trace.</summary>
public sealed class PeerTracingTests
{
    [Theory]
    [InlineData(null, false)]
    [InlineData("00-0123456789abcdef0123456789abcdef-0123456789abcdef-00", false)]
    [InlineData("00-0123456789abcdef0123456789abcdef-0123456789abcdef-01", true)]
    public async Task A_span_is_kept_only_if_its_caller_is_recorded(string? parent, bool isKept)
    {
        using var source = new ActivitySource(nameof(PeerTracingTests));
        using var listener = new ActivityListener
        {
            ShouldListenTo = candidate => candidate == source,
            Sample = (ref _) => ActivitySamplingResult.AllDataAndRecorded,
        };
        ActivitySource.AddActivityListener(listener);
        _ = ActivityContext.TryParse(parent, traceState: null, isRemote: true, out var caller);
        using var span = source.StartActivity("request", ActivityKind.Server, caller)!;

        await PeerTracing.NameSpanAsync(new DefaultHttpContext(), _ => Task.CompletedTask);

        span.Recorded.ShouldBe(isKept);
    }
}

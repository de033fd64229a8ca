namespace BleepStore.Events;

/// <summary>An event formatted for delivery to a broker.</summary>
internal sealed record EventMessage
{
    /// <summary>The event id. It is stable across redeliveries, so consumers can use it to deduplicate.</summary>
    public required string Id { get; init; }

    /// <summary>The event type, such as <c>object.created</c>, or <c>ObjectCreated:Put</c> for an S3 notification.</summary>
    public required string Type { get; init; }

    /// <summary>The bucket and key, such as <c>photos/2026/cat.jpg</c>. Messages with the same subject are delivered in order.</summary>
    public required string Subject { get; init; }

    /// <summary>The time of the event.</summary>
    public required DateTimeOffset Time { get; init; }

    /// <summary>The UTF-8 payload.</summary>
    public required ReadOnlyMemory<byte> Body { get; init; }

    /// <summary>The payload's media type.</summary>
    public string ContentType { get; init; } = "application/json";

    /// <summary>The W3C <c>traceparent</c> that consumers continue the trace from, or null if tracing was off.</summary>
    public string? TraceParent { get; init; }

    /// <summary>The W3C <c>tracestate</c>, if any.</summary>
    public string? TraceState { get; init; }

    /// <summary>The headers that carry the trace context.</summary>
    internal (string Name, string Value)[] TraceHeaders =>
        (TraceParent, TraceState) switch
        {
            (null, _) => [],
            ({ } parent, null) => [("traceparent", parent)],
            ({ } parent, { } state) => [("traceparent", parent), ("tracestate", state)],
        };
}

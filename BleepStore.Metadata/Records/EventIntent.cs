using System.Collections.Immutable;
using System.Net;

namespace BleepStore.Metadata.Records;

/// <summary>
/// Describes the event that a metadata command (a write) should publish. The request handler says who makes the change, and how.
/// The store adds one row to the event queue for each target (a destination such as a webhook) that should receive the
/// event. The S3 event's <c>sequencer</c> field comes from the unique, increasing timestamp that the store assigns to the change.
/// </summary>
/// <param name="Id">The unique id of the event, used to detect duplicates.</param>
/// <param name="Type">Event type, e.g. <c>object.created</c>.</param>
/// <param name="RequestId">The id of the request that caused the event.</param>
/// <param name="Principal">The ID of the account, user or session that makes the change.</param>
/// <param name="SourceAddress">Address the request came from.</param>
/// <param name="Time">The command's timestamp.</param>
/// <param name="Targets">The targets that receive the event even if no rule matches.</param>
internal sealed record EventIntent(
    string Id,
    string Type,
    string RequestId,
    string Principal,
    string SourceAddress,
    DateTimeOffset Time,
    ImmutableArray<string> Targets
)
{
    /// <summary>
    /// The S3 event name, such as <c>s3:ObjectCreated:Put</c>, or empty if S3 has no equivalent. For a deletion, the command appends <c>:Delete</c>
    /// or <c>:DeleteMarkerCreated</c>, depending on the result.
    /// </summary>
    public string Name { get; init; } = "";

    /// <summary>Canonical id of the bucket's owner.</summary>
    public string BucketOwner { get; init; } = "";

    /// <summary>The W3C <c>traceparent</c> of the request, or null if tracing was off.</summary>
    public string? TraceParent { get; init; }

    /// <summary>The W3C <c>tracestate</c> of the request, if any.</summary>
    public string? TraceState { get; init; }

    /// <summary>
    /// Additional values that some event formats need, or null. If the dictionary is not null, the store adds the object's
    /// <c>content-type</c> and <c>x-amz-meta-*</c> headers to it when queuing an object event.
    /// </summary>
    public ImmutableDictionary<string, string>? Details { get; init; }

    /// <summary>Rules that select additional targets. Empty once the event has been queued.</summary>
    public ImmutableArray<EventRule> Rules { get; init; } = [];

    /// <summary>Replaces <see cref="Targets"/> and <see cref="Rules"/> when the command is applied. It is never stored.</summary>
    internal IEventRouter? Router { get; init; }

    /// <summary>Returns the intent with its final targets and rules, or null if nothing receives the bucket's events.</summary>
    internal EventIntent? RoutedFor(BucketRecord bucket) => Router is null ? this : Router.Route(this, bucket);
}

/// <summary>A filter that selects which of a bucket's events go to a target.</summary>
/// <param name="Target">The target's name.</param>
/// <param name="Names">S3 event names or wildcard patterns such as <c>s3:ObjectCreated:*</c>.</param>
/// <param name="Prefix">The required key prefix.</param>
/// <param name="Suffix">The required key suffix.</param>
internal sealed record EventRule(string Target, ImmutableArray<string> Names, string Prefix = "", string Suffix = "")
{
    /// <summary>Returns whether the rule matches an event name and object key.</summary>
    /// <remarks>
    /// The prefix and suffix are each tried both as written and URL-decoded. AWS expects them to be URL-encoded. Other S3 implementations
    /// treat them literally, so that a prefix such as <c>c++/</c> needs no encoding.
    /// </remarks>
    public bool Matches(string name, string key) =>
        (
            key.StartsWith(Prefix, StringComparison.Ordinal)
            || key.StartsWith(WebUtility.UrlDecode(Prefix), StringComparison.Ordinal)
        )
        && (
            key.EndsWith(Suffix, StringComparison.Ordinal)
            || key.EndsWith(WebUtility.UrlDecode(Suffix), StringComparison.Ordinal)
        )
        && Names.Any(mask => Covers(mask, name));

    /// <summary>Returns whether a name or wildcard pattern matches an event name.</summary>
    public static bool Covers(string mask, string name) =>
        mask == name
        || (
            mask.EndsWith(":*", StringComparison.Ordinal)
            && name.AsSpan().StartsWith(mask.AsSpan(0, mask.Length - 1), StringComparison.Ordinal)
        );
}

/// <summary>An event that waits in the outbox (the queue of undelivered events) until its target has acknowledged it.</summary>
/// <param name="Sequence">The sequence number of the command that caused the event.</param>
/// <param name="Ordinal">The event's index among the events of that command.</param>
/// <param name="Intent">The event details supplied by the request handler.</param>
/// <param name="Bucket">Name of the bucket.</param>
/// <param name="Key">Key of the object; empty for a bucket event.</param>
/// <param name="Order">The unique timestamp of the change, used as the event sequencer.</param>
/// <param name="VersionId">Version id of the object.</param>
/// <param name="Size">Size of the object in bytes.</param>
/// <param name="ETag">ETag of the object, without quotes.</param>
internal sealed record OutboxEvent(
    long Sequence,
    int Ordinal,
    EventIntent Intent,
    string Bucket,
    string Key,
    long Order,
    string VersionId,
    long Size,
    string ETag
)
{
    /// <summary>The event id, which is unique even if the command produced several events.</summary>
    public string Id =>
        Ordinal == 0
            ? Intent.Id
            : string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{Intent.Id}-{Ordinal}");

    /// <summary>The name of the delivery target.</summary>
    public string Target => Intent.Targets.IsDefaultOrEmpty ? "" : Intent.Targets[0];

    /// <summary>The event's position in the outbox.</summary>
    public (long Sequence, int Ordinal) Place => (Sequence, Ordinal);
}

/// <summary>An undeliverable event, kept until it is resent or discarded.</summary>
/// <param name="Event">The event.</param>
/// <param name="Reason">The reason that delivery failed.</param>
/// <param name="Attempts">The number of delivery attempts.</param>
/// <param name="FailedAt">When the event was dead-lettered.</param>
internal sealed record DeadLetter(OutboxEvent Event, string Reason, int Attempts, DateTimeOffset FailedAt);

/// <summary>The sizes of the outbox and the dead-letter queue.</summary>
internal readonly record struct OutboxCounters(long Events, long DeadLetters);

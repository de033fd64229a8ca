using System.Collections.Immutable;
using System.Net;

namespace BleepStore.Metadata.Records;

/// <summary>
/// What a command carries when its change has to be told: made by the handler from the rules of the bucket it was authorised against. The store inserts a row
/// for each target that it is for, with the order of the change as its sequencer.
/// </summary>
/// <param name="Id">Unique id of the event, the key for deduplication.</param>
/// <param name="Type">Event type, e.g. <c>object.created</c>.</param>
/// <param name="RequestId">Request that caused it.</param>
/// <param name="Principal">Canonical id of the caller.</param>
/// <param name="SourceAddress">Address the request came from.</param>
/// <param name="Time">Command time.</param>
/// <param name="Targets">Names of the targets that are told whatever the change is.</param>
public sealed record EventIntent(
    string Id,
    string Type,
    string RequestId,
    string Principal,
    string SourceAddress,
    DateTimeOffset Time,
    ImmutableArray<string> Targets)
{
    /// <summary>
    /// What S3 calls it: <c>s3:ObjectCreated:Put</c>; empty for what S3 does not tell. Of a removal without its last part: that depends on what becomes of the key.
    /// </summary>
    public string Name { get; init; } = "";

    /// <summary>Canonical id of the bucket's owner.</summary>
    public string BucketOwner { get; init; } = "";

    /// <summary>Who else is told, depending on the change; rows have none.</summary>
    public ImmutableArray<EventRule> Rules { get; init; } = [];
}

/// <summary>Which events of a bucket a target is told.</summary>
/// <param name="Target">The target's name.</param>
/// <param name="Names">Names of events as S3 has them, or masks such as <c>s3:ObjectCreated:*</c>.</param>
/// <param name="Prefix">Only keys that start so.</param>
/// <param name="Suffix">Only keys that end so.</param>
public sealed record EventRule(string Target, ImmutableArray<string> Names, string Prefix = "", string Suffix = "")
{
    /// <summary>True when the target is told of that event.</summary>
    /// <remarks>A filter matches literally or URL-decoded: AWS requires encoded filters, while other servers take values such as <c>c++/</c> as they are.</remarks>
    public bool Matches(string name, string key)
        => (key.StartsWith(Prefix, StringComparison.Ordinal) || key.StartsWith(WebUtility.UrlDecode(Prefix), StringComparison.Ordinal))
            && (key.EndsWith(Suffix, StringComparison.Ordinal) || key.EndsWith(WebUtility.UrlDecode(Suffix), StringComparison.Ordinal))
            && Names.Any(mask => Covers(mask, name));

    /// <summary>True when a name or mask is of that event.</summary>
    public static bool Covers(string mask, string name)
        => mask == name || (mask.EndsWith(":*", StringComparison.Ordinal) && name.AsSpan().StartsWith(mask.AsSpan(0, mask.Length - 1), StringComparison.Ordinal));
}

/// <summary>An event that waits in the outbox until its target has acknowledged it.</summary>
/// <param name="Sequence">Sequence of the command that caused it.</param>
/// <param name="Ordinal">Distinguishes events of one command.</param>
/// <param name="Intent">What the handler attached.</param>
/// <param name="Bucket">Name of the bucket.</param>
/// <param name="Key">Key of the object; empty for an event of a bucket.</param>
/// <param name="Order">Order of the object version: the sequencer.</param>
/// <param name="VersionId">Version id of the object.</param>
/// <param name="Size">Size of the object in bytes.</param>
/// <param name="ETag">ETag of the object, without quotes.</param>
public sealed record OutboxEvent(
    long Sequence,
    int Ordinal,
    EventIntent Intent,
    string Bucket,
    string Key,
    long Order,
    string VersionId,
    long Size,
    string ETag)
{
    /// <summary>Id of this event alone, also where its command caused many.</summary>
    public string Id => Ordinal == 0 ? Intent.Id : string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{Intent.Id}-{Ordinal}");

    /// <summary>Whom it is for.</summary>
    public string Target => Intent.Targets.IsDefaultOrEmpty ? "" : Intent.Targets[0];

    /// <summary>Its place in the outbox.</summary>
    public (long Sequence, int Ordinal) Place => (Sequence, Ordinal);
}

/// <summary>An event that its target did not take, kept until somebody sends it again or drops it.</summary>
/// <param name="Event">The event.</param>
/// <param name="Reason">Why it was not taken.</param>
/// <param name="Attempts">How often it was tried.</param>
/// <param name="FailedAt">When it was given up.</param>
public sealed record DeadLetter(OutboxEvent Event, string Reason, int Attempts, DateTimeOffset FailedAt);

/// <summary>How much waits.</summary>
/// <param name="Events">Events in the outbox.</param>
/// <param name="DeadLetters">Events that were given up.</param>
public readonly record struct OutboxCounters(long Events, long DeadLetters);

using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using BleepStore.Events.Delivery;
using BleepStore.Events.Messages;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Rules.Notifications;

/// <summary>The available event targets (destinations such as webhooks) and the state of the event queue.</summary>
/// <param name="Names">The target names allowed in bucket notification configurations.</param>
/// <param name="All">Returns the targets currently subscribed to all events.</param>
/// <param name="Full">
/// Returns the targets whose backlog is full. A write must be rejected if it would produce an event for such a target.
/// </param>
/// <param name="OnCommitted">Signals that new events are available.</param>
internal sealed record EventSubscribers(
    ImmutableHashSet<string> Names,
    Func<ImmutableArray<string>> All,
    Func<ImmutableArray<string>> Full,
    Action<EventIntent> OnCommitted
);

/// <summary>
/// Builds the event intent for a change that is about to be made, such as an object write. An intent describes an event and lists its
/// targets. It is committed to the metadata store together with the change.
/// </summary>
internal sealed class EventIntents(
    EventSubscribers subscribers,
    TargetAccess access,
    TimeProvider time,
    IEventDetails? details = null
)
{
    /// <summary>The principal reported for lifecycle actions and access log delivery, as in AWS.</summary>
    private const string Service = "s3.amazonaws.com";

    // The cache key is the configuration instance, so compiled rules are cached for the lifetime of their configuration.
    private readonly ConditionalWeakTable<NotificationConfiguration, StrongBox<ImmutableArray<EventRule>>> _rules = [];

    /// <summary>Builds the event for a request, or returns null if there are no subscribers.</summary>
    /// <exception cref="S3Exception">SlowDown: the backlog of one of the event's targets is full.</exception>
    public EventIntent? ForRequest(VerifiedRequest request, S3OperationDefinition definition, BucketRecord? bucket)
    {
        if (
            (definition.Event is null && definition.Notification is null)
            || Create(definition.Event, definition.Notification ?? "", bucket) is not { } intent
        )
        {
            return null;
        }

        return intent with
        {
            RequestId = request.Incoming.RequestId,
            Principal = S3Request.IdOf(request.Caller),
            SourceAddress = request.Incoming.RemoteAddress?.ToString() ?? "",
            Details = details?.Describe(request),
        };
    }

    /// <summary>Builds the event for a server-initiated change, or returns null if there are no subscribers.</summary>
    /// <param name="type">The event type in BleepStore's own event format, or null if the change has only an S3 event name.</param>
    /// <param name="notification">
    /// The S3 event name. For deletions, omit the last component (Delete or DeleteMarkerCreated), which is determined at commit time.
    /// </param>
    public EventIntent? ForServer(string? type, string notification, BucketRecord bucket) =>
        Create(type, notification, bucket);

    /// <summary>Wakes event delivery after a change with an event has been committed.</summary>
    public void OnCommitted(EventIntent? intent)
    {
        if (intent is not null)
        {
            subscribers.OnCommitted(intent);
        }
    }

    /// <summary>Builds the <c>s3:TestEvent</c> that is sent to the targets of a newly saved notification configuration.</summary>
    public EventIntent? ForTest(S3Request request, NotificationConfiguration configuration) =>
        Create(type: null, S3EventRecord.TestEvent, bucket: null, RoutesOf(configuration, request.Bucket))
            is not { } intent
            ? null
            : intent with
            {
                RequestId = request.Incoming.RequestId,
                BucketOwner = request.Bucket.OwnerId,
                Principal = request.CallerId,
            };

    /// <summary>
    /// Returns the configuration's invalid targets: those that this server does not define, and those that the bucket's owner may not use.
    /// </summary>
    public IEnumerable<NotificationTarget> FindUnknown(NotificationConfiguration configuration, BucketRecord bucket) =>
        configuration.Targets.Where(target =>
            !subscribers.Names.Contains(target.Name)
            || !access.Allows(target.Name, bucket.OwnerId)
            || IsReserved(target, bucket)
        );

    /// <inheritdoc cref="TargetAccess.IsReserved"/>
    public bool IsReserved(NotificationTarget target, BucketRecord bucket) =>
        access.IsReserved(target.Name, bucket.OwnerId);

    // Returns the routes (a target name plus a configuration ID) that receive the test event. A route with an empty configuration ID is
    // skipped, because it uses MinIO's event format, which has no test event. So is a missing target, which there is no way to test.
    private ImmutableArray<string> RoutesOf(NotificationConfiguration configuration, BucketRecord bucket) =>
        [
            .. RulesOf(configuration, bucket)
                .Select(rule => rule.Target)
                .Where(route =>
                    EventRoute.Parse(route) is { ConfigurationId: not "", Target: var name }
                    && subscribers.Names.Contains(name)
                ),
        ];

    private EventIntent? Create(string? type, string notification, BucketRecord? bucket)
    {
        var rules =
            notification.Length > 0
            && bucket is not null
            && NotificationConfiguration.Document.Find(bucket) is { } configuration
                ? RulesOf(configuration, bucket)
                : [];
        return Create(
            type,
            notification,
            bucket,
            type is null ? [] : subscribers.All(),
            rules.RemoveAll(rule => !rule.Names.Any(mask => Matches(mask, notification)))
        );
    }

    private EventIntent? Create(
        string? type,
        string notification,
        BucketRecord? bucket,
        ImmutableArray<string> targets,
        ImmutableArray<EventRule> rules = default
    )
    {
        rules = rules.IsDefault ? [] : rules;
        if (targets.IsEmpty && rules.IsEmpty)
        {
            return null;
        }

        if (subscribers.Full() is { IsEmpty: false } full && IsForAny(full, targets, rules))
        {
            throw new S3Exception(S3Errors.SlowDown);
        }

        var now = time.GetUtcNow();
        var (traceParent, traceState) = EventTracing.Capture();
        return new EventIntent(EventIds.New(now), type ?? "", RequestId: "", Service, Service, now, targets)
        {
            Name = notification,
            BucketOwner = bucket?.OwnerId ?? "",
            Rules = rules,
            Details = details?.Describe(request: null),
            TraceParent = traceParent,
            TraceState = traceState,
        };
    }

    private static bool IsForAny(
        ImmutableArray<string> names,
        ImmutableArray<string> targets,
        ImmutableArray<EventRule> rules
    ) =>
        targets
            .Concat(rules.Select(rule => rule.Target))
            .Any(route => names.Any(name => EventRoute.IsFor(route, name)));

    // Drops each rule whose target the bucket owner is not allowed to use. Such a rule can exist if the configuration was saved without
    // validation, or if the target's allowed accounts or the bucket's owner changed later.
    private ImmutableArray<EventRule> RulesOf(NotificationConfiguration configuration, BucketRecord bucket) =>
        RulesOf(configuration).RemoveAll(rule => !access.Allows(rule.Target, bucket.OwnerId));

    // A rule stays even if this server lacks its target, so that its events become dead letters. No target can have a slash in its name,
    // and such a route would lead to the target that is named before the slash.
    private ImmutableArray<EventRule> RulesOf(NotificationConfiguration configuration) =>
        _rules
            .GetValue(configuration, known =>
                new([
                    .. known
                        .Targets.Where(target => !target.Name.Contains('/', StringComparison.Ordinal))
                        .Select(target =>
                            target.TranslatedRule
                            ?? new EventRule(
                                new EventRoute(target.Name, target.Id).ToString(),
                                target.Events,
                                target.Prefix ?? "",
                                target.Suffix ?? ""
                            )
                        ),
                ])
            )
            .Value;

    // Checks whether a configured event name (the mask) covers an event. For a deletion, the last component of the event's name (Delete or
    // DeleteMarkerCreated) is not known until commit time. The incomplete name s3:ObjectRemoved must therefore also match a mask such as
    // s3:ObjectRemoved:Delete.
    private static bool Matches(string mask, string notification) =>
        EventRule.Covers(mask, notification) || mask.StartsWith(notification + ":", StringComparison.Ordinal);
}

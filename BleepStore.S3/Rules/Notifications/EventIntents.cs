using System.Collections.Immutable;
using BleepStore.Events.Delivery;
using BleepStore.Events.Messages;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Rules.Notifications;

/// <summary>
/// Builds the event intent for a change that is about to be made, such as an object write. An intent says who makes the change, and how. Its
/// targets are chosen when the change commits (ADR 19).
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

    private readonly EventRouting _routing = new(subscribers, access);

    /// <summary>Creates the builder for a store that does not serve yet. Delivery finds the events when it starts.</summary>
    public static EventIntents ForStartup(DeliverySettings settings, TimeProvider time) =>
        new(
            new EventSubscribers([], () => settings.GlobalTarget is { } all ? [all] : [], () => [], _ => { }),
            new TargetAccess(settings, (_, _) => false, rootId: null),
            time
        );

    /// <summary>Builds the event for a request, or returns null if its operation has none.</summary>
    /// <exception cref="S3Exception">SlowDown: the backlog of one of the event's targets is full.</exception>
    public EventIntent? ForRequest(VerifiedRequest request, S3OperationDefinition definition, BucketRecord? bucket)
    {
        if (definition is { Event: null, Notification: null or "" })
        {
            return null;
        }

        Admit(definition.Event, definition.Notification ?? "", bucket);
        return Create(definition.Event, definition.Notification ?? "", request);
    }

    /// <summary>Builds the event for a server-initiated change.</summary>
    /// <param name="type">The event type in BleepStore's own event format, or null if the change has only an S3 event name.</param>
    /// <param name="notification">
    /// The S3 event name. For deletions, omit the last component (Delete or DeleteMarkerCreated), which is determined at commit time.
    /// </param>
    /// <exception cref="S3Exception">SlowDown: the backlog of one of the event's targets is full.</exception>
    public EventIntent ForServer(string? type, string notification, BucketRecord bucket)
    {
        Admit(type, notification, bucket);
        return Describe(type, notification);
    }

    /// <summary>Like <see cref="ForServer"/>, but for a change that a full backlog must not reject.</summary>
    public EventIntent Describe(string? type, string notification = "") => Create(type, notification, request: null);

    /// <inheritdoc cref="EventRouting.ListFull"/>
    public IEnumerable<string> ListFull(EventIntent intent, BucketRecord bucket) =>
        _routing.ListFull(intent.Type, intent.Name, bucket);

    /// <summary>Explains why one of the full backlogs cannot drain by itself, or returns null.</summary>
    public string? FindHold(IEnumerable<string> full) =>
        full.FirstOrDefault(subscribers.Held().Contains) is { } held
            ? $"The event backlog is full. {HeldTargets.Explain(held)}"
            : null;

    /// <summary>Returns whether any target would now receive an event of this kind from the bucket.</summary>
    public bool HasTargets(EventIntent intent, BucketRecord bucket) =>
        _routing.Route(intent, bucket) is { } routed
        && (
            !routed.Targets.IsEmpty
            || routed.Rules.Any(rule => rule.Names.Any(mask => EventRule.Covers(mask, intent.Name)))
        );

    /// <summary>Creates the router for the events of one command.</summary>
    public IEventRouter CreateRouter() => new Router(_routing);

    /// <summary>Wakes event delivery after a change with an event has been committed.</summary>
    public void OnCommitted(EventIntent? intent)
    {
        if (intent is not null)
        {
            Wake(intent.Router is Router router ? router.Routes : intent.Targets);
        }
    }

    /// <summary>Wakes event delivery after a command with a router from <see cref="CreateRouter"/> has been committed.</summary>
    public void OnRouted(IEventRouter router) => Wake(((Router)router).Routes);

    /// <summary>Builds the <c>s3:TestEvent</c> that is sent to the targets of a newly saved notification configuration.</summary>
    public EventIntent? ForTest(S3Request request, NotificationConfiguration configuration)
    {
        // AWS tests only topics and queues, and MinIO's format has no test event. A missing target cannot be tested.
        var tested = configuration
            .Targets.Where(target => target is { TranslatedRule: null, Kind.GetsTestEvent: true })
            .Where(target => _routing.IsUsable(target.Name, request.Bucket))
            .ToList();
        if (tested.Count == 0)
        {
            return null;
        }

        Reject(tested.Select(target => target.Name).Where(subscribers.Full().Contains));
        return Create(type: null, S3EventRecord.TestEvent, request.Verified) with
        {
            Targets = [.. tested.Select(target => new EventRoute(target.Name, target.Id).ToString())],
            BucketOwner = request.Bucket.OwnerId,
            Router = null,
        };
    }

    /// <summary>
    /// Returns the configuration's invalid targets: those that this server does not define, and those that the bucket's owner may not use.
    /// </summary>
    public IEnumerable<NotificationTarget> FindUnknown(NotificationConfiguration configuration, BucketRecord bucket) =>
        configuration.Targets.Where(target => !_routing.IsUsable(target.Name, bucket) || IsReserved(target, bucket));

    /// <inheritdoc cref="TargetAccess.IsReserved"/>
    public bool IsReserved(NotificationTarget target, BucketRecord bucket) =>
        access.IsReserved(target.Name, bucket.OwnerId);

    // As on AWS, a user or session is named by its unique ID, and an account by its canonical ID.
    private static string PrincipalOf(Caller caller) =>
        caller is Caller.Account { IdentityId: not null } or Caller.Account { IssuerArn: not null }
            ? "AWS:" + ((Caller.Account)caller).PrincipalId
            : S3Request.IdOf(caller);

    private void Reject(IEnumerable<string> full)
    {
        if (full.Any())
        {
            throw new S3Exception(FindHold(full) is { } hold ? S3Errors.SlowDown.WithMessage(hold) : S3Errors.SlowDown);
        }
    }

    private void Admit(string? type, string notification, BucketRecord? bucket) =>
        Reject(_routing.ListFull(type ?? "", notification, bucket));

    private void Wake(ImmutableArray<string> routes)
    {
        if (!routes.IsEmpty)
        {
            subscribers.OnCommitted(routes);
        }
    }

    private EventIntent Create(string? type, string notification, VerifiedRequest? request)
    {
        var now = time.GetUtcNow();
        var (traceParent, traceState) = EventTracing.Capture();
        var principal = request is null ? Service : PrincipalOf(request.Caller);
        var address = request is null ? Service : request.Incoming.RemoteAddress?.ToString() ?? "";
        return new EventIntent(
            EventIds.New(now),
            type ?? "",
            request?.Incoming.RequestId ?? "",
            principal,
            address,
            now,
            []
        )
        {
            Name = notification,
            Router = CreateRouter(),
            Details = details?.Describe(request),
            TraceParent = traceParent,
            TraceState = traceState,
        };
    }

    /// <summary>Routes the events of one change, and remembers where they went. It is read only after the change has completed.</summary>
    private sealed class Router(EventRouting routing) : IEventRouter
    {
        public ImmutableArray<string> Routes { get; private set; } = [];

        public EventIntent? Route(EventIntent intent, BucketRecord bucket) => routing.Route(intent, bucket);

        public void OnQueued(string target) => Routes = Routes.Contains(target) ? Routes : Routes.Add(target);
    }
}

using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using BleepStore.Events.Delivery;
using BleepStore.Events.Dispatch;
using BleepStore.Events.Messages;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Configurations;

namespace BleepStore.S3.Rules.Notifications;

/// <summary>The available event targets (destinations such as webhooks) and the state of the event queue.</summary>
/// <param name="Names">The target names allowed in bucket notification configurations.</param>
/// <param name="All">Returns the targets currently subscribed to all events.</param>
/// <param name="Full">
/// Returns the targets whose backlog is full. A write must be rejected if it would produce an event for such a target.
/// </param>
/// <param name="OnCommitted">Signals that new events are available for these routes.</param>
internal sealed record EventSubscribers(
    ImmutableHashSet<string> Names,
    Func<ImmutableArray<string>> All,
    Func<ImmutableArray<string>> Full,
    Action<ImmutableArray<string>> OnCommitted
)
{
    /// <summary>Returns the targets that get no events until this copy of the store is claimed.</summary>
    public Func<ImmutableArray<string>> Held { get; init; } = () => [];
}

/// <summary>Decides which targets receive a bucket's events. Thread-safe.</summary>
internal sealed class EventRouting(EventSubscribers subscribers, TargetAccess access)
{
    // The cache key is the configuration instance, so compiled rules are cached for the lifetime of their configuration.
    private readonly ConditionalWeakTable<NotificationConfiguration, StrongBox<ImmutableArray<EventRule>>> _rules = [];

    /// <summary>Returns whether this server defines a target, and the bucket's owner may use it.</summary>
    public bool IsUsable(string target, BucketRecord bucket) =>
        subscribers.Names.Contains(target) && access.Allows(target, bucket.OwnerId);

    /// <inheritdoc cref="IEventRouter.Route"/>
    public EventIntent? Route(EventIntent intent, BucketRecord bucket)
    {
        var targets = TargetsOf(intent.Type);
        var rules = RulesOf(intent.Name, bucket);
        return targets.IsEmpty && rules.IsEmpty
            ? null
            : intent with
            {
                Targets = targets,
                Rules = rules,
                BucketOwner = bucket.OwnerId,
            };
    }

    /// <summary>Returns the targets of an event whose backlog is full.</summary>
    public IEnumerable<string> ListFull(string type, string name, BucketRecord? bucket)
    {
        if (subscribers.Full() is not { IsEmpty: false } full)
        {
            return [];
        }

        var routes = RulesOf(name, bucket)
            .Where(rule => rule.Names.Any(mask => Matches(mask, name)))
            .Select(rule => EventRoute.Parse(rule.Target).Target)
            .Where(target => full.Contains(target) || IsAmongFullOthers(target));
        return TargetsOf(type).Where(full.Contains).Concat(routes);

        bool IsAmongFullOthers(string target) =>
            !subscribers.Names.Contains(target) && full.Contains(MissingTargetSweeper.OtherTargets);
    }

    // Checks whether a configured event name (the mask) covers an event. For a deletion, the last component of the event's name (Delete or
    // DeleteMarkerCreated) is not known until commit time. The incomplete name s3:ObjectRemoved must therefore also match a mask such as
    // s3:ObjectRemoved:Delete.
    private static bool Matches(string mask, string name) =>
        EventRule.Covers(mask, name) || mask.StartsWith(name + ":", StringComparison.Ordinal);

    private ImmutableArray<string> TargetsOf(string type) => type.Length == 0 ? [] : subscribers.All();

    // Drops each rule whose target the bucket owner is not allowed to use. Such a rule can exist if the configuration was saved without
    // validation, or if the target's allowed accounts or the bucket's owner changed later.
    private ImmutableArray<EventRule> RulesOf(string name, BucketRecord? bucket) =>
        name.Length > 0 && bucket is not null && NotificationConfiguration.Document.Find(bucket) is { } configuration
            ? RulesOf(configuration, bucket.OwnerId)
            : [];

    private ImmutableArray<EventRule> RulesOf(NotificationConfiguration configuration, string ownerId) =>
        _rules.GetValue(configuration, Compile).Value.RemoveAll(rule => !access.Allows(rule.Target, ownerId));

    // A rule stays even if this server lacks its target, so that its events become dead letters. No target can have a slash in its name,
    // and such a route would lead to the target that is named before the slash.
    private static StrongBox<ImmutableArray<EventRule>> Compile(NotificationConfiguration configuration) =>
        new([
            .. configuration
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
        ]);
}

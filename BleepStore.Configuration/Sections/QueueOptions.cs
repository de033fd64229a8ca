using System.Collections.Immutable;
using BleepStore.Configuration.Reading;
using BleepStore.Events.Delivery;
using BleepStore.Events.Dispatch;

namespace BleepStore.Configuration.Sections;

/// <summary>Reads the <c>queue</c> section, which configures event targets.</summary>
internal static class QueueOptions
{
    /// <summary>The name of the target that receives all events.</summary>
    private const string GlobalTargetName = "queue";

    private const int MaxRetryDelayMs = 3_600_000;

    /// <summary>
    /// Settings that only event consumers use. The server accepts and ignores them, so that it can share a configuration file with a
    /// consumer.
    /// </summary>
    public static readonly string[] ConsumerKeys =
    [
        "consumer_group",
        "consumer_name",
        "block_timeout_ms",
        "batch_size",
        "prefetch_count",
        "auto_commit",
    ];

    /// <summary>Kafka's topic settings, which the sections of other brokers accept and ignore.</summary>
    public static readonly string[] TopicKeys = ["partitions", "replication_factor"];

    public static DeliverySettings Read(SettingReader settings, IReadOnlyDictionary<string, string> environment)
    {
        var isEnabled = settings.Read("queue.enabled", false, SettingTypes.Flag);
        var targets = settings.Entries("queue.targets").Select(key => ReadTarget(settings, environment, key)).ToList();
        var accounts = settings
            .Entries("queue.targets")
            .Select(key => settings.ReadList(key + ".accounts", SettingTypes.Text))
            .ToList();
        var own = targets.Where(target => settings.Read(target.Section + ".own", false, SettingTypes.Flag)).ToList();
        var consistency = WriteMode.WriteThrough;
        var usesCloudEvents = false;
        if (isEnabled)
        {
            targets.Add(ReadBackend(settings, environment));
            if (settings.Read("queue.own", false, SettingTypes.Flag))
            {
                own.Add(targets[^1]);
            }

            consistency = settings.Read(
                "queue.consistency",
                WriteMode.WriteThrough,
                SettingTypes.OneOf(
                    ("write-through", WriteMode.WriteThrough),
                    ("sync", WriteMode.Sync),
                    ("async", WriteMode.Async)
                )
            );
            usesCloudEvents = settings.Read(
                "queue.format",
                false,
                SettingTypes.OneOf(("bleepstore", false), ("cloudevents", true))
            );
        }

        if (targets.Count == 0)
        {
            // Ignore the other queue settings when no target is configured.
            settings.IgnoreSection("queue");
            return DeliverySettings.None;
        }

        foreach (
            var duplicate in targets
                .GroupBy(target => target.Name, StringComparer.Ordinal)
                .Where(group => group.Key.Length > 0 && group.Count() > 1)
        )
        {
            settings.Reject(
                "queue.targets",
                duplicate.Key == GlobalTargetName
                    ? $"must not use the name {GlobalTargetName}, which is reserved for queue.backend."
                    : $"has more than one entry named {duplicate.Key}."
            );
        }

        var dispatch = ReadDispatch(settings);
        return new DeliverySettings(
            [.. targets.Select(target => (target.Name, (Func<IEventSink>)target.Sink.Create))],
            isEnabled ? GlobalTargetName : null,
            dispatch
        )
        {
            Backend = string.Join(
                ',',
                targets.TakeLast(isEnabled ? 1 : targets.Count).Select(target => target.Sink.Kind?.Name).Distinct()
            ),
            TargetRetries = ReadRetries(settings, targets, dispatch),
            OwnTargets = [.. own.Select(target => target.Name)],
            Consistency = consistency,
            UsesCloudEvents = usesCloudEvents,
            TargetAccounts = targets
                .Zip(accounts, (target, allowed) => KeyValuePair.Create(target.Name, allowed))
                .Where(entry => !entry.Value.IsEmpty)
                .DistinctBy(entry => entry.Key, StringComparer.Ordinal)
                .ToImmutableDictionary(StringComparer.Ordinal),
            PartitionedTargets =
            [
                .. targets.Where(target => target.Sink.Kind?.Name == "kafka").Select(target => target.Name),
            ],
            RedisTargets =
            [
                .. targets
                    .Where(target => target.Sink.Kind?.Name == "redis")
                    .Select(target => (target.Name, target.Sink.Settings)),
            ],
        };
    }

    private static DispatchSettings ReadDispatch(SettingReader settings) =>
        new()
        {
            MaxAttempts = settings.Read("queue.max_attempts", 5, SettingTypes.Number(1, 1000)),
            RetryDelay = settings.Read("queue.retry_delay", TimeSpan.FromSeconds(1), SettingTypes.Duration),
            MaxPending = settings.Read("queue.max_pending", 10_000_000, SettingTypes.Number(1, int.MaxValue)),
            OnFull = settings.Read(
                "queue.on_full",
                FullOutbox.Block,
                SettingTypes.OneOf(
                    ("block", FullOutbox.Block),
                    ("drop-oldest", FullOutbox.DropOldest),
                    ("dead-letter", FullOutbox.DeadLetter)
                )
            ),
        };

    private static ImmutableDictionary<string, DispatchSettings> ReadRetries(
        SettingReader settings,
        List<Target> targets,
        DispatchSettings shared
    )
    {
        var retries = ImmutableDictionary.CreateBuilder<string, DispatchSettings>(StringComparer.Ordinal);
        var sharedDelayMs = (int)Math.Min(shared.RetryDelay.TotalMilliseconds, MaxRetryDelayMs);
        foreach (var (name, section, _) in targets)
        {
            retries[name] = shared with
            {
                MaxAttempts = Math.Max(
                    1,
                    settings.Read(section + ".max_retries", shared.MaxAttempts, SettingTypes.Number(0, 1000))
                ),
                RetryDelay = TimeSpan.FromMilliseconds(
                    settings.Read(section + ".retry_delay_ms", sharedDelayMs, SettingTypes.Number(0, MaxRetryDelayMs))
                ),
            };
        }

        foreach (
            var (key, own) in new[] { ("queue.max_attempts", "max_retries"), ("queue.retry_delay", "retry_delay_ms") }
        )
        {
            if (targets.TrueForAll(target => settings.OriginOf($"{target.Section}.{own}") is not null))
            {
                settings.WarnUnused(key, $"every target sets {own}");
                settings.OmitDefault(key);
            }
        }

        return retries.ToImmutable();
    }

    private static Target ReadBackend(SettingReader settings, IReadOnlyDictionary<string, string> environment)
    {
        var kind = ReadKind(settings, "queue.backend", "redis");
        foreach (var other in EventSinks.All.Where(other => other != kind))
        {
            settings.IgnoreSection("queue." + other.Name);
        }

        var section = "queue." + kind?.Name;
        foreach (var key in kind?.Name == "kafka" ? ConsumerKeys : ConsumerKeys.Concat(TopicKeys))
        {
            settings.IgnoreKey($"{section}.{key}");
        }

        return new(GlobalTargetName, section, SinkOptions.Read(settings, environment, kind, section));
    }

    private static Target ReadTarget(
        SettingReader settings,
        IReadOnlyDictionary<string, string> environment,
        string entry
    )
    {
        var name = settings.Read(
            entry + ".name",
            "",
            SettingTypes.TextWhere(IsName, "up to 80 letters, digits, hyphens, underscores and dots")
        );
        if (name.Length == 0 && settings.OriginOf(entry + ".name") is null)
        {
            settings.Reject(
                entry + ".name",
                "must be set. Bucket notifications refer to the target by name, as in arn:aws:sqs:us-east-1:000000000000:NAME."
            );
        }

        return new(
            name,
            entry,
            SinkOptions.Read(settings, environment, ReadKind(settings, entry + ".type", ""), entry)
        );
    }

    private static SinkKind? ReadKind(SettingReader settings, string key, string fallback)
    {
        var name = settings.Read(
            key,
            fallback,
            SettingTypes.TextWhere(
                text => EventSinks.Find(text) is not null,
                string.Join(" or ", EventSinks.All.Select(kind => kind.Name))
            )
        );
        if (name.Length == 0 && settings.OriginOf(key) is null)
        {
            settings.Reject(key, $"must be set to {string.Join(" or ", EventSinks.All.Select(kind => kind.Name))}.");
        }

        var kind = EventSinks.Find(name);
        if (kind?.Missing is { } reason)
        {
            settings.Reject(key, $"is not available. {reason}");
        }

        return kind;
    }

    private static bool IsName(string text) =>
        text.Length is > 0 and <= 80 && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.');

    /// <summary>An event target and the configuration section that holds its settings.</summary>
    private sealed record Target(string Name, string Section, SinkOptions Sink);
}

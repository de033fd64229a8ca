using System.Collections.Immutable;
using BleepStore.Events.Kafka;
using BleepStore.Events.Nats;
using BleepStore.Events.RabbitMq;
using BleepStore.Events.Redis;
using BleepStore.Events.Webhook;

namespace BleepStore.Events;

/// <summary>
/// The registry of supported sink kinds. A sink publishes events to a broker or webhook. To add a kind, create a folder for it and list it
/// here.
/// </summary>
internal static class EventSinks
{
    public static readonly ImmutableArray<SinkKind> All =
    [
        RedisKind.Kind,
        RabbitMqKind.Kind,
        KafkaKind.Kind,
        NatsKind.Kind,
        WebhookKind.Kind,
    ];

    /// <summary>Finds a sink kind by name, ignoring case.</summary>
    public static SinkKind? Find(string name) =>
        All.FirstOrDefault(kind => kind.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
}

/// <summary>Describes a kind of event sink.</summary>
/// <param name="Name">The name used in the configuration, such as <c>redis</c>.</param>
/// <param name="Settings">
/// The supported settings. The first setting is the broker address, which can also come from an environment variable such as
/// <c>ConnectionStrings__redis</c>.
/// </param>
/// <param name="Create">Creates a sink without connecting.</param>
internal sealed record SinkKind(
    string Name,
    ImmutableArray<SinkSetting> Settings,
    Func<SinkSettings, IEventSink> Create
)
{
    /// <summary>The reason this kind is unavailable in the current build, or null if it is available.</summary>
    public string? Missing { get; init; }

    /// <summary>
    /// Checks that the settings work together, without connecting to the broker. Runs after each setting has been validated individually.
    /// Returns null if the settings are usable.
    /// </summary>
    internal Func<SinkSettings, SinkSettingError?>? Validate { get; init; }

    /// <summary>Lists the valid settings that have no effect or that weaken delivery. Only settings that the operator has set are reported.</summary>
    internal Func<SinkSettings, IEnumerable<SinkSettingWarning>> FindWarnings { get; init; } = _ => [];
}

/// <summary>Describes a sink setting.</summary>
/// <param name="Name">The setting name, such as <c>stream_prefix</c>.</param>
/// <param name="Default">The default value, if any.</param>
/// <param name="Allowed">A description of the valid values, used after "must be" in error messages.</param>
/// <param name="IsValid">Validates a value.</param>
internal sealed record SinkSetting(string Name, string? Default, string Allowed, Func<string, bool> IsValid)
{
    public bool IsRequired { get; init; }

    /// <summary>Whether the value may contain a secret, such as an address with a password.</summary>
    public bool IsSecret { get; init; }

    internal SinkSettingFormat Format { get; init; }

    /// <summary>For a secret address, returns the part that is not a credential, and that cannot change without a restart.</summary>
    internal Func<string, string>? DestinationOf { get; init; }
}

/// <summary>How a setting is written in the configuration.</summary>
internal enum SinkSettingFormat
{
    Text,

    /// <summary>A duration such as <c>7d</c>. The sink receives milliseconds.</summary>
    Duration,

    /// <summary>A size such as <c>10GiB</c>. The sink receives bytes.</summary>
    Size,

    /// <summary>Names and values. The sink receives each value as <c>SETTING.NAME</c>.</summary>
    Map,

    /// <summary>A list or a comma-separated string. The sink receives a comma-separated string.</summary>
    List,
}

/// <summary>An unusable setting.</summary>
/// <param name="Reason">The explanation, printed after the setting's name. It contains no secrets.</param>
internal sealed record SinkSettingError(string Setting, string Reason);

/// <summary>A valid setting that deserves a warning at startup.</summary>
/// <param name="Text">The rest of the sentence that begins with the setting's name. It contains no secrets.</param>
internal sealed record SinkSettingWarning(string Setting, string Text);

/// <summary>The validated settings of a sink, with defaults applied.</summary>
internal sealed class SinkSettings(IReadOnlyDictionary<string, string> values)
{
    /// <summary>The value, or null if it is not set and has no default.</summary>
    public string? this[string name] => values.GetValueOrDefault(name);

    /// <summary>The joined values of <see cref="SecretNames"/>, or null.</summary>
    internal RotatingSecret? Secret { get; init; }

    /// <summary>The settings that come from files.</summary>
    internal ImmutableArray<string> SecretNames { get; init; } = [];

    /// <summary>Returns the settings for a value of <see cref="Secret"/>. For the initial value, that is this instance.</summary>
    internal SinkSettings WithSecrets(string secret)
    {
        if (secret == RotatingSecret.Join(SecretNames.Select(name => values[name])))
        {
            return this;
        }

        var changed = new Dictionary<string, string>(values, StringComparer.Ordinal);
        foreach (var (name, value) in SecretNames.Zip(RotatingSecret.Split(secret)))
        {
            changed[name] = value;
        }

        return new SinkSettings(changed);
    }

    /// <summary>Returns the entries of a <see cref="SinkSettingFormat.Map"/> setting.</summary>
    internal Dictionary<string, string> GetMap(string name) =>
        values
            .Where(entry => entry.Key.StartsWith(name + ".", StringComparison.Ordinal))
            .ToDictionary(entry => entry.Key[(name.Length + 1)..], entry => entry.Value, StringComparer.Ordinal);
}

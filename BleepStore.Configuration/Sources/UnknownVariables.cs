using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using BleepStore.Configuration.Reading;
using BleepStore.Configuration.Sections;

namespace BleepStore.Configuration.Sources;

/// <summary>Detects <c>BLEEPSTORE_</c> environment variables that have no effect, usually because of a missing underscore.</summary>
internal static partial class UnknownVariables
{
    private const string Prefix = "BLEEPSTORE_";

    // The variables that are not configuration keys, but matter as much as one.
    private static readonly string[] Standalone =
    [
        EncryptionOptions.RootKeyVariable,
        EnvironmentSettings.ConfigurationFileVariable,
    ];

    // Variables that are not configuration keys, including the test and benchmark variables in CONTRIBUTING.md and docs/internals.
    private static readonly string[] Known =
    [
        .. Standalone,
        EncryptionOptions.GeneratedKeyVariable,
        EnvironmentSettings.HiddenVariable,
        EnvironmentSettings.NewClusterVariable,
        DataDirectory.CheckoutVariable,
        EnvironmentSettings.RuntimeDirectoryVariable,
        EnvironmentSettings.RolloutRevisionVariable,
        "BLEEPSTORE_LONG",
        "BLEEPSTORE_OTHER_RELEASE",
        "BLEEPSTORE_KILLS",
        "BLEEPSTORE_SEED",
        "BLEEPSTORE_FUZZ_SEED",
        "BLEEPSTORE_MODEL_SEED",
        "BLEEPSTORE_CLUSTER_SEEDS",
        "BLEEPSTORE_FUZZ_REQUESTS",
        "BLEEPSTORE_MODEL_RUNS",
        "BLEEPSTORE_LIFETIME_SECONDS",
        "BLEEPSTORE_CRASH_DISKS",
        "BLEEPSTORE_SCREENSHOTS",
    ];

    private static readonly string[] KnownPrefixes =
    [
        EnvironmentSettings.DefaultPrefix,
        "BLEEPSTORE_TEST_",
        "BLEEPSTORE_FIGURES_",
    ];

    /// <summary>Returns one warning or refusal per variable. Values are never included. Call it after all settings have been read.</summary>
    public static IEnumerable<(string Text, bool IsRefusal)> Find(
        IReadOnlyDictionary<string, string> environment,
        SettingReader settings
    )
    {
        foreach (
            var (name, value) in environment
                .Where(variable => variable.Value.Length > 0)
                .OrderBy(variable => variable.Key, StringComparer.Ordinal)
        )
        {
            if (IsPlaceholder(value) && IsInEffect(name, settings))
            {
                yield return (
                    $"{name} contains a placeholder that was not expanded. Set the variable to the value itself.",
                    IsRefusal: true
                );
            }
            else if (IsUnknown(name) && Describe(name, value, environment, settings) is { } remark)
            {
                yield return remark;
            }
        }
    }

    /// <summary>Returns true if the name has the form of a variable that Kubernetes or Docker injects for a service.</summary>
    public static bool IsServiceVariable(string name) => ServiceVariable().IsMatch(name);

    // A policy variable such as ${aws:username} is no placeholder. Kubernetes leaves $(NAME) as it is if that variable is not defined.
    private static bool IsPlaceholder(string value) => value is ['$', '{' or '(', ..] && MatchesPlaceholder(value);

    // An ordinary start must not load the assembly for regular expressions.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static bool MatchesPlaceholder(string value) => Placeholder().IsMatch(value);

    private static bool IsInEffect(string name, SettingReader settings) =>
        name.StartsWith(EnvironmentSettings.Prefix, StringComparison.OrdinalIgnoreCase)
        || settings.Effective.Any(setting => setting.Origin == name);

    // Kubernetes and Docker links inject BLEEPSTORE_ variables for a service named bleepstore.
    private static bool IsUnknown(string name) =>
        name.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase)
        && !name.StartsWith(EnvironmentSettings.Prefix, StringComparison.OrdinalIgnoreCase)
        && !Known.Contains(name, StringComparer.Ordinal)
        && !KnownPrefixes.Any(family => name.StartsWith(family, StringComparison.Ordinal))
        && !IsServiceVariable(name);

    private static (string Text, bool IsRefusal)? Describe(
        string name,
        string value,
        IReadOnlyDictionary<string, string> environment,
        SettingReader settings
    )
    {
        // A service named bleepstore-server gets BLEEPSTORE_SERVER_PORT=tcp://….
        var isLink = value.StartsWith("tcp://", StringComparison.Ordinal);
        if (!isLink && FindUnsetName(name, environment, settings) is { } meant)
        {
            return ($"the variable {name} has no effect; rename it to {meant}, or remove it.", IsRefusal: true);
        }

        // Aspire injects the URLs of a resource named bleepstore.
        if (value.Contains("://", StringComparison.Ordinal))
        {
            return null;
        }

        var advice = SuggestName(name, settings.Known) is { } suggestion
            ? $"did you mean {suggestion}?"
            : "use two underscores before each part of a key, such as BLEEPSTORE__SERVER__PORT.";
        return ($"the variable {name} has no effect; {advice}", IsRefusal: false);
    }

    /// <summary>Returns the correct name if it differs only in underscores, and if nothing else sets its key.</summary>
    private static string? FindUnsetName(
        string name,
        IReadOnlyDictionary<string, string> environment,
        SettingReader settings
    )
    {
        var input = Normalize(name[Prefix.Length..]);
        if (Array.Find(Standalone, known => Normalize(known[Prefix.Length..]) == input) is { } single)
        {
            return environment.ContainsKey(single) ? null : single;
        }

        // The effective keys include the fields of each list entry. The switch of a section that is off is among them too.
        var key = settings
            .Effective.Select(setting => setting.Key)
            .Concat(settings.Known.Where(known => !known.Contains('*', StringComparison.Ordinal)))
            .FirstOrDefault(known => Normalize(known) == input);
        return key is null || IsSet(key, settings) ? null : Variable(key);
    }

    private static bool IsSet(string key, SettingReader settings)
    {
        var other = key.EndsWith(SecretFile.Suffix, StringComparison.Ordinal) ? key[..^SecretFile.Suffix.Length] : key;
        return settings.ListSet(key).Concat(settings.ListSet(other)).Any();
    }

    private static string? SuggestName(string name, IReadOnlyCollection<string> keys)
    {
        var input = Normalize(name[Prefix.Length..]);
        if (Array.Find(Known, known => Normalize(known[Prefix.Length..]) == input) is { } single)
        {
            return single;
        }

        var parts = name[Prefix.Length..].Split('_', StringSplitOptions.RemoveEmptyEntries);
        if (Array.FindIndex(parts, part => part.All(char.IsAsciiDigit)) is > 0 and var number)
        {
            // A number is a list index, as in BLEEPSTORE_AUTH_USERS_0_ID. Look up only the list name (AUTH_USERS). The field name (ID)
            // cannot be checked, because the known keys include a list's fields only if that list has entries.
            var list = Normalize(string.Concat(parts[..number]));
            return
                keys.FirstOrDefault(key => key.EndsWith(".*", StringComparison.Ordinal) && Normalize(key) == list + "*")
                    is { } found
                ? string.Join(
                    "__",
                    new[]
                    {
                        Variable(found[..^2]),
                        parts[number],
                        string.Join('_', parts[(number + 1)..]).ToUpperInvariant(),
                    }.Where(part => part.Length > 0)
                )
                : null;
        }

        var names = keys.Where(key => !key.Contains('*', StringComparison.Ordinal))
            .OrderBy(key => key.Length)
            .ToArray();
        var suggestion = Array.Find(names, key => Normalize(key) == input)
            ?? Array.Find(names, key => Normalize(key.Split('.')[^1]) == input)
            ?? (
                NearestName.Find(input, names.Select(Normalize)) is { } near
                    ? Array.Find(names, key => Normalize(key) == near)
                    : null
            );
        return suggestion is null ? null : Variable(suggestion);
    }

    private static string Variable(string key) =>
        EnvironmentSettings.Prefix + key.Replace(".", "__", StringComparison.Ordinal).ToUpperInvariant();

    private static string Normalize(string name) =>
        name.Replace("_", "", StringComparison.Ordinal).Replace(".", "", StringComparison.Ordinal).ToLowerInvariant();

    [GeneratedRegex(
        @"_SERVICE_(HOST|PORT(_\w+)?)\z|_PORT_[0-9]+_(TCP|UDP|SCTP)(_\w+)?\z|^BLEEPSTORE_(NAME|ENV_\w+)\z",
        RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex ServiceVariable();

    [GeneratedRegex(
        @"^\$(\{(?!root_account\})[A-Za-z_][A-Za-z0-9_]*(:?[-?+].*)?\}|\([A-Za-z_][A-Za-z0-9_]*\))\z",
        RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex Placeholder();
}

using System.Text.RegularExpressions;
using BleepStore.Configuration.Reading;
using BleepStore.Configuration.Sections;

namespace BleepStore.Configuration.Sources;

/// <summary>Detects <c>BLEEPSTORE_</c> environment variables that have no effect, usually because of a missing underscore.</summary>
internal static partial class UnknownVariables
{
    private const string Prefix = "BLEEPSTORE_";

    // Variables that are not configuration keys, including the test and benchmark variables in CONTRIBUTING.md and docs/internals.
    private static readonly string[] Known =
    [
        EncryptionOptions.RootKeyVariable,
        EncryptionOptions.GeneratedKeyVariable,
        DataDirectory.CheckoutVariable,
        EnvironmentSettings.RuntimeDirectoryVariable,
        EnvironmentSettings.ConfigurationFileVariable,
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

    /// <summary>Returns one warning per variable. Values are never included.</summary>
    /// <param name="environment">Environment variables by name.</param>
    /// <param name="keys">All configuration keys, with list indexes replaced by <c>*</c>.</param>
    public static IEnumerable<string> Warnings(
        IReadOnlyDictionary<string, string> environment,
        IReadOnlyCollection<string> keys
    )
    {
        foreach (
            var (name, value) in environment
                .Where(variable => variable.Value.Length > 0)
                .OrderBy(variable => variable.Key, StringComparer.Ordinal)
        )
        {
            if (name.StartsWith(EnvironmentSettings.Prefix, StringComparison.OrdinalIgnoreCase))
            {
                if (value is ['$', '{', .., '}'])
                {
                    yield return $"{name} contains a placeholder, which is used literally. Placeholders are expanded only in the configuration file.";
                }
            }
            else if (
                name.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase)
                && !IsKnown(name)
                && !IsServiceDiscoveryVariable(name, value)
            )
            {
                yield return SuggestName(name, keys) is { } suggestion
                    ? $"the variable {name} has no effect; did you mean {suggestion}?"
                    : $"the variable {name} has no effect; use two underscores before each part of a key, such as BLEEPSTORE__SERVER__PORT.";
            }
        }
    }

    /// <summary>Returns true if the name has the form of a variable that Kubernetes or Docker injects for a service.</summary>
    public static bool IsServiceVariable(string name) => ServiceVariable().IsMatch(name);

    private static bool IsKnown(string name) =>
        Known.Contains(name, StringComparer.Ordinal)
        || KnownPrefixes.Any(family => name.StartsWith(family, StringComparison.Ordinal));

    // Kubernetes, Docker links and Aspire inject BLEEPSTORE_ variables for a service named bleepstore.
    private static bool IsServiceDiscoveryVariable(string name, string value) =>
        IsServiceVariable(name) || value.Contains("://", StringComparison.Ordinal);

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
        matchTimeoutMilliseconds: 1000
    )]
    private static partial Regex ServiceVariable();
}

namespace BleepStore.AppHost;

/// <summary>The values of <c>--profile</c>.</summary>
internal static class Profiles
{
    public const string Embedded = "embedded";
    public const string Events = "events";
    public const string Gateway = "gateway";
    public const string Clouds = "clouds";
    public const string Cluster = "cluster";
    public const string Sites = "sites";
    public const string Full = "full";

    public static IReadOnlyList<string> All { get; } = [Embedded, Events, Gateway, Clouds, Cluster, Sites, Full];

    /// <summary>Returns the name if the profile can be used.</summary>
    /// <exception cref="SettingException">The profile is unknown or cannot be published.</exception>
    public static string Validate(string name, bool isPublishing)
    {
        if (!All.Contains(name, StringComparer.Ordinal))
            throw new SettingException($"Unknown profile '{name}'. Available profiles: {string.Join(", ", All)}.");

        return !isPublishing || name is Embedded
            ? name
            : throw new SettingException(
                $"The '{name}' profile runs locally and cannot be published. Omit --profile to publish the deployment in docs/deploy/azure.md."
            );
    }
}

using System.Globalization;
using BleepStore.Storage.CloudCredentials;

namespace BleepStore.Configuration.Sources;

/// <summary>Reads <c>BLEEPSTORE__SECTION__KEY</c> environment variables and the standard ASP.NET Core address variables.</summary>
internal static class EnvironmentSettings
{
    /// <summary>The prefix of configuration variables. Double underscores separate sections.</summary>
    public const string Prefix = "BLEEPSTORE__";

    /// <summary>The prefix of the variables with the lowest precedence, which hold the defaults of a container image.</summary>
    public const string DefaultPrefix = "BLEEPSTORE_DEFAULT__";

    public const string UrlsVariable = "ASPNETCORE_URLS";

    /// <summary>Overrides the directory of the runtime file. It is not a setting, because commands need it when the configuration is invalid.</summary>
    public const string RuntimeDirectoryVariable = "BLEEPSTORE_RUNTIME_DIR";

    /// <summary>Names the configuration file unless <c>--config</c> does.</summary>
    public const string ConfigurationFileVariable = "BLEEPSTORE_CONFIG";

    /// <summary>Identifies the pod template of a cluster node, and makes the node's readiness pace rolling updates (ADR 73).</summary>
    public const string RolloutRevisionVariable = "BLEEPSTORE_ROLLOUT_REVISION";

    /// <summary>Lists the inherited variables that a launcher has emptied on purpose, because it cannot remove them. Commas separate the names.</summary>
    public const string HiddenVariable = "BLEEPSTORE_HIDDEN_VARIABLES";

    /// <summary>Lets a node without peers create a cluster. It is not a setting, because it must not outlast the first start (ADR 113).</summary>
    public const string NewClusterVariable = "BLEEPSTORE_NEW_CLUSTER";

    private static readonly string[] PortVariables = ["ASPNETCORE_HTTP_PORTS", "HTTP_PORTS"];

    /// <summary>Returns every non-empty <c>BLEEPSTORE__</c> variable, keyed by setting path, such as <c>server:port</c>.</summary>
    public static IReadOnlyDictionary<string, SourcedValue> Read(IReadOnlyDictionary<string, string> environment) =>
        Read(environment, Prefix);

    /// <summary>
    /// Returns the settings of the <c>BLEEPSTORE_DEFAULT__</c> variables. A <c>BLEEPSTORE__</c> variable hides its default even if it is empty,
    /// because that is how a container keeps the admin port on loopback with any image.
    /// </summary>
    public static IReadOnlyDictionary<string, SourcedValue> ReadDefaults(
        IReadOnlyDictionary<string, string> environment
    ) =>
        Read(environment, DefaultPrefix)
            .ExceptBy(environment.Keys.Select(name => FindPath(name)), setting => setting.Key, StringComparer.Ordinal)
            .ToDictionary(StringComparer.OrdinalIgnoreCase);

    /// <summary>Returns true if a setting's origin is a <c>BLEEPSTORE_DEFAULT__</c> variable.</summary>
    public static bool IsDefault(string? origin) => origin is not null && FindPath(origin, DefaultPrefix) is not null;

    /// <summary>Returns true if a setting's origin is a variable that names only a port, and implies all interfaces.</summary>
    public static bool IsPortVariable(string origin) => PortVariables.Contains(origin, StringComparer.Ordinal);

    /// <summary>Returns the setting path that a variable names, or null.</summary>
    public static string? FindPath(string variable, string prefix = Prefix) =>
        variable.StartsWith(prefix, StringComparison.OrdinalIgnoreCase)
            ? variable[prefix.Length..].Replace("__", ":", StringComparison.Ordinal).ToLowerInvariant()
            : null;

    /// <summary>
    /// Reads the host and port from <c>ASPNETCORE_URLS</c>. If that variable is not set but <c>HTTP_PORTS</c> is, the server listens on
    /// that port on all interfaces.
    /// </summary>
    public static IReadOnlyDictionary<string, SourcedValue> ReadAddresses(
        IReadOnlyDictionary<string, string> environment
    )
    {
        var values = new Dictionary<string, SourcedValue>(StringComparer.OrdinalIgnoreCase);
        if (environment.FindVariable(UrlsVariable) is { } urls)
        {
            var (host, port) = Split(
                urls.Split(';', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)[0]
            );
            values["server:host"] = new(host, UrlsVariable);
            values["server:port"] = new(port, UrlsVariable);
            return values;
        }

        foreach (var variable in PortVariables)
        {
            if (environment.FindVariable(variable) is { } ports)
            {
                values["server:host"] = new("*", variable);
                values["server:port"] = new(ports.Split(';')[0].Trim(), variable);
                return values;
            }
        }

        return values;
    }

    /// <summary>The process's environment as a dictionary.</summary>
    public static IReadOnlyDictionary<string, string> GetProcessVariables()
    {
        var variables = new Dictionary<string, string>(
            OperatingSystem.IsWindows() ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal
        );
        foreach (System.Collections.DictionaryEntry variable in Environment.GetEnvironmentVariables())
        {
            variables[(string)variable.Key] = variable.Value as string ?? "";
        }

        return variables;
    }

    private static Dictionary<string, SourcedValue> Read(IReadOnlyDictionary<string, string> environment, string prefix)
    {
        var values = new Dictionary<string, SourcedValue>(StringComparer.OrdinalIgnoreCase);
        foreach (var name in environment.Keys)
        {
            if (FindPath(name, prefix) is { } path && environment.FindVariable(name) is { } value)
            {
                values[path] = new(value, name);
            }
        }

        return values;
    }

    private static (string Host, string Port) Split(string url)
    {
        // Uri cannot parse Kestrel's '+' and '*' wildcard hosts.
        var usable = url.Replace("://+", "://0.0.0.0", StringComparison.Ordinal)
            .Replace("://*", "://0.0.0.0", StringComparison.Ordinal);
        return Uri.TryCreate(usable, UriKind.Absolute, out var parsed)
            ? (parsed.DnsSafeHost, parsed.Port.ToString(CultureInfo.InvariantCulture))
            : (url, url);
    }
}

using System.Globalization;

namespace BleepStore.Configuration.Sources;

/// <summary>Reads <c>BLEEPSTORE__SECTION__KEY</c> environment variables and the standard ASP.NET Core address variables.</summary>
internal static class EnvironmentSettings
{
    /// <summary>The prefix of configuration variables. Double underscores separate sections.</summary>
    public const string Prefix = "BLEEPSTORE__";

    /// <summary>Overrides the directory of the runtime file. It is not a setting, because commands need it when the configuration is invalid.</summary>
    public const string RuntimeDirectoryVariable = "BLEEPSTORE_RUNTIME_DIR";

    /// <summary>Names the configuration file unless <c>--config</c> does.</summary>
    public const string ConfigurationFileVariable = "BLEEPSTORE_CONFIG";

    /// <summary>Identifies the pod template of a cluster node, and makes the node's readiness pace rolling updates (ADR 73).</summary>
    public const string RolloutRevisionVariable = "BLEEPSTORE_ROLLOUT_REVISION";

    private static readonly string[] PortVariables = ["ASPNETCORE_HTTP_PORTS", "HTTP_PORTS"];

    /// <summary>Returns every non-empty <c>BLEEPSTORE__</c> variable, keyed by setting path, such as <c>server:port</c>.</summary>
    public static IReadOnlyDictionary<string, SourcedValue> Read(IReadOnlyDictionary<string, string> environment)
    {
        var values = new Dictionary<string, SourcedValue>(StringComparer.OrdinalIgnoreCase);
        foreach (var (name, value) in environment)
        {
            if (name.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase) && value.Length > 0)
            {
                values[name[Prefix.Length..].Replace("__", ":", StringComparison.Ordinal).ToLowerInvariant()] = new(
                    value,
                    name
                );
            }
        }

        return values;
    }

    /// <summary>
    /// Reads the host and port from <c>ASPNETCORE_URLS</c>. If that variable is not set but <c>HTTP_PORTS</c> is, the server listens on
    /// that port on all interfaces.
    /// </summary>
    public static IReadOnlyDictionary<string, SourcedValue> ReadAddresses(
        IReadOnlyDictionary<string, string> environment
    )
    {
        var values = new Dictionary<string, SourcedValue>(StringComparer.OrdinalIgnoreCase);
        if (environment.TryGetValue("ASPNETCORE_URLS", out var urls) && urls.Length > 0)
        {
            var (host, port) = Split(
                urls.Split(';', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)[0]
            );
            values["server:host"] = new(host, "ASPNETCORE_URLS");
            values["server:port"] = new(port, "ASPNETCORE_URLS");
            return values;
        }

        foreach (var variable in PortVariables)
        {
            if (environment.TryGetValue(variable, out var ports) && ports.Length > 0)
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

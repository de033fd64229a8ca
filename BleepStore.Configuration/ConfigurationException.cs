using System.Collections.Immutable;

namespace BleepStore.Configuration;

/// <summary>Reports invalid configuration. Each line gives the setting, where it was set, and the allowed values.</summary>
internal sealed class ConfigurationException(ImmutableArray<string> lines) : Exception(string.Join('\n', lines))
{
    public ConfigurationException(string line)
        : this([line]) { }

    /// <summary>One line per error. Secrets are never included.</summary>
    public ImmutableArray<string> Lines { get; } = lines;

    /// <summary>The environment variables that the file needs but that have no value. Empty unless they cause all of the errors.</summary>
    public ImmutableArray<string> MissingVariables { get; init; } = [];

    /// <summary>The keys of the required settings that no source has. Empty unless they cause all of the errors.</summary>
    public ImmutableArray<string> MissingSettings { get; init; } = [];

    /// <summary>True if a command lacks the service's variables or secret files, which it would not need if the server were running.</summary>
    public bool NeedsRunningServer { get; init; }
}

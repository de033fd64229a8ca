using Microsoft.Extensions.Configuration;

namespace BleepStore.Configuration.Sources;

/// <summary>A configuration value and its source.</summary>
internal readonly record struct SourcedValue(string Value, string Origin)
{
    /// <summary>The secret file that holds the value, if it can be read again.</summary>
    public string? File { get; init; }
}

/// <summary>An in-memory configuration source for environment variables and command-line flags.</summary>
internal sealed class FixedSource(IReadOnlyDictionary<string, SourcedValue> values) : IConfigurationSource
{
    public IConfigurationProvider Build(IConfigurationBuilder builder) => new Provider(values);

    private sealed class Provider : ConfigurationProvider, ISettingOrigin
    {
        private readonly Dictionary<string, SourcedValue> _values = new(StringComparer.OrdinalIgnoreCase);

        public Provider(IReadOnlyDictionary<string, SourcedValue> values)
        {
            foreach (var (path, value) in values)
            {
                Data[path] = value.Value;
                _values[path] = value;
            }
        }

        public IEnumerable<string> Paths => Data.Keys;

        public string OriginOf(string path) => _values.TryGetValue(path, out var value) ? value.Origin : "";

        public string? FindFile(string path) => _values.GetValueOrDefault(path).File;
    }
}

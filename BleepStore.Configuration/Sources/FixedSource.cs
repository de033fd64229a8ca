using System.Globalization;
using BleepStore.S3.Rules.Policies;
using Microsoft.Extensions.Configuration;

namespace BleepStore.Configuration.Sources;

/// <summary>A configuration value and its source.</summary>
internal readonly record struct SourcedValue(string Value, string Origin)
{
    /// <summary>The secret file that holds the value, if it can be read again.</summary>
    public string? File { get; init; }

    /// <summary>True if the value is the whole text of the file that <see cref="Origin"/> names.</summary>
    public bool IsWholeFile { get; init; }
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

        public string? OriginOf(string path, PolicyException error) =>
            _values.GetValueOrDefault(path) is { IsWholeFile: true } file
                ? string.Create(CultureInfo.InvariantCulture, $"{file.Origin}:{PolicyLines.Find(file.Value, error)}")
                : null;

        public string? FindFile(string path) => _values.GetValueOrDefault(path).File;
    }
}

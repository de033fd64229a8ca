using System.Collections.Immutable;

namespace BleepStore.Configuration.Reading;

/// <summary>Tracks which errors of a <see cref="SettingReader"/> may be caused by a required key that no source sets.</summary>
internal sealed class AbsentKeys
{
    private readonly Dictionary<int, string> _keyByError = [];

    /// <summary>Attributes the error at an index to a key, instead of any earlier key.</summary>
    public void Blame(int errorIndex, string key) => _keyByError[errorIndex] = key;

    /// <summary>Returns the keys if they account for every error, and otherwise none.</summary>
    public ImmutableArray<string> ListIfOnlyCause(int errorCount) =>
        _keyByError.Count == errorCount ? [.. _keyByError.Values.Distinct(StringComparer.Ordinal)] : [];
}

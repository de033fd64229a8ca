using BleepStore.Common;

namespace BleepStore.Configuration.Sources;

/// <summary>One setting of a <see cref="RotatingSecret"/>.</summary>
/// <param name="Value">The value at startup.</param>
/// <param name="DestinationOf">
/// For an address with credentials, returns everything except the credentials. That part cannot change without a restart, or else a changed or
/// truncated file could send data elsewhere. May throw an <see cref="ArgumentException"/> or a <see cref="FormatException"/>.
/// </param>
internal sealed record SecretPart(string Key, string Value, Func<string, string>? DestinationOf = null);

/// <summary>A secret that the server reads again, and the keys of its parts.</summary>
internal sealed record WatchedSecret(string[] Keys, RotatingSecret Secret);

/// <summary>Knows which settings of one configuration came from files, and which of them a running server reads again.</summary>
internal sealed class SecretFiles
{
    private readonly Dictionary<string, Source> _sources = new(StringComparer.Ordinal);
    private readonly List<WatchedSecret> _watched = [];

    public IReadOnlyList<WatchedSecret> Watched => _watched;

    public IEnumerable<string> Paths => _sources.Values.Select(source => source.Path);

    public void Add(string key, string path, Func<string, bool> isValid) => _sources[key] = new Source(path, isValid);

    public void Remove(string key) => _sources.Remove(key);

    public bool Contains(string key) => _sources.ContainsKey(key);

    /// <summary>Returns one secret for settings that change together. It is fixed unless one of them came from a file.</summary>
    public RotatingSecret Watch(params SecretPart[] parts)
    {
        var initial = RotatingSecret.Join(parts.Select(part => part.Value));
        if (!Array.Exists(parts, part => Contains(part.Key)))
        {
            return new RotatingSecret(initial);
        }

        var secret = new RotatingSecret(initial, () => Read(parts));
        _watched.Add(new WatchedSecret([.. parts.Select(part => part.Key)], secret));
        return secret;
    }

    /// <summary>Returns the value that each watched setting has or will get without a restart.</summary>
    /// <param name="reread">False to use what the files held when they were last read.</param>
    public Dictionary<string, string> ListLatest(bool reread)
    {
        var values = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (keys, secret) in _watched)
        {
            if (reread)
            {
                secret.Reread();
            }

            foreach (var (key, value) in keys.Zip(RotatingSecret.Split(secret.Latest)))
            {
                values[key] = value;
            }
        }

        return values;
    }

    private static string? FindDestinationError(SecretPart part, string text)
    {
        try
        {
            return part.DestinationOf?.Invoke(text) == part.DestinationOf?.Invoke(part.Value)
                ? null
                : "the file is incomplete, or changes more than the credentials, which needs a restart.";
        }
        catch (Exception e) when (e is ArgumentException or FormatException)
        {
            return "the file does not hold a valid value.";
        }
    }

    private (string? Secret, string? Error) Read(SecretPart[] parts)
    {
        var values = new List<string>();
        foreach (var part in parts)
        {
            var (value, error) = Read(part);
            if (value is null)
            {
                return (null, $"{part.Key}{SecretFile.Suffix}: {error}");
            }

            values.Add(value);
        }

        return (RotatingSecret.Join(values), null);
    }

    private (string? Value, string? Error) Read(SecretPart part)
    {
        if (!_sources.TryGetValue(part.Key, out var source))
        {
            return (part.Value, null);
        }

        var (text, error) = SecretFile.Read(part.Key + SecretFile.Suffix, source.Path);
        if (text is null || text == part.Value)
        {
            return (text, error);
        }

        error = source.IsValid(text) ? FindDestinationError(part, text) : "the file does not hold a valid value.";
        return error is null ? (text, null) : (null, error);
    }

    private sealed record Source(string Path, Func<string, bool> IsValid);
}

using System.Collections.Immutable;
using BleepStore.Common;
using BleepStore.Configuration.Sources;
using BleepStore.Configuration.Values;
using BleepStore.Storage.CloudCredentials;
using Microsoft.Extensions.Configuration;

namespace BleepStore.Configuration.Reading;

/// <summary>A configuration key and its effective value.</summary>
/// <param name="Key">The dot-separated key.</param>
/// <param name="Value">The formatted value.</param>
/// <param name="Origin">The value's source, or null for the default.</param>
/// <param name="IsSecret">True when the value must not be shown.</param>
internal sealed record EffectiveSetting(string Key, string Value, string? Origin, bool IsSecret)
{
    /// <summary>The secret file that holds the value, or null.</summary>
    public string? File { get; init; }

    /// <summary>The key of the map that this is an entry of, or null. The user chooses the rest of such a key.</summary>
    public string? Map { get; init; }
}

/// <summary>Reads typed values from the configuration and collects all errors. Keys that are set but never read are reported as unknown.</summary>
internal sealed class SettingReader(IConfigurationRoot configuration)
{
    private const string FilesForbidden = "The server does not read files for a request; send the content instead.";

    private readonly HashSet<string> _known = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _fromFile = new(StringComparer.Ordinal);
    private readonly List<string> _ignoredSections = [];
    private readonly List<string> _errors = [];
    private readonly AbsentKeys _absent = new();
    private readonly List<EffectiveSetting> _effective = [];
    private readonly SettingTree _tree = new(configuration);
    private string? _assumedTrue;
    private readonly SortedDictionary<string, (string Text, bool IsRefusal)> _remarks = new(StringComparer.Ordinal);

    /// <summary>False for settings that a client has sent, which must not make the server read its own files.</summary>
    public bool AllowsFiles { get; init; } = true;

    public ISettingObserver? Observer { get; init; }

    /// <summary>The effective value of every key read so far.</summary>
    public ImmutableArray<EffectiveSetting> Effective => [.. _effective];

    /// <summary>The settings read so far that came from files.</summary>
    public SecretFiles Secrets { get; } = new();

    /// <summary>The paths that <see cref="ReadFile"/> has read.</summary>
    public List<string> Documents { get; } = [];

    /// <summary>Every key read so far, with list indexes replaced by <c>*</c>. An ignored key keeps its index.</summary>
    public IReadOnlyCollection<string> Known => _known;

    public IReadOnlyList<string> Errors => _errors;

    /// <inheritdoc cref="ConfigurationException.MissingSettings"/>
    public ImmutableArray<string> MissingSettings => _absent.ListIfOnlyCause(_errors.Count);

    /// <summary>The policies read so far.</summary>
    public PolicyTracker Policies => field ??= new(this);

    /// <summary>The warnings, in key order. Only a key's first warning or refusal counts.</summary>
    public ImmutableArray<string> Warnings =>
        [.. _remarks.Values.Where(remark => !remark.IsRefusal).Select(remark => remark.Text)];

    /// <summary>The valid settings that would leave a protection off. Unlike <see cref="Errors"/>, they depend on the whole configuration.</summary>
    public ImmutableArray<string> Refusals =>
        [.. _remarks.Values.Where(remark => remark.IsRefusal).Select(remark => remark.Text)];

    /// <summary>Returns a key's value, or <paramref name="fallback"/> if it is missing or invalid.</summary>
    /// <param name="isSecret">
    /// True if the value must not be shown. A secret can also be read from a file: for example, <c>auth.secret_key_file</c> names the file
    /// for <c>auth.secret_key</c>.
    /// </param>
    /// <param name="allowsFile">True if the value can be read from a file in the same way, even though it is not secret.</param>
    public T Read<T>(string key, T fallback, SettingType<T> type, bool isSecret = false, bool allowsFile = false)
    {
        _known.Add(Pattern(key));
        Observer?.OnValue(key, type);
        var text =
            key == _assumedTrue ? "true"
            : isSecret || allowsFile ? FindValueOrFile(key, content => type.Parse(content, out _))
            : configuration[PathOf(key)];
        if (text is null)
        {
            _effective.Add(new(key, type.Format(fallback), Origin: null, isSecret));
            return fallback;
        }

        if (key.EndsWith("_file", StringComparison.Ordinal) && FilePathSetting.IsFileContents(text))
        {
            Reject(key, FilePathSetting.Requirement, isSecret: true);
            return fallback;
        }

        if (!type.Parse(text, out var value))
        {
            AddError($"{Describe(key, isSecret)}: must be {type.Allowed}.");
            return fallback;
        }

        if (key.EndsWith("rate", StringComparison.Ordinal) && ByteSizes.FindRateWarning(text) is { } warning)
        {
            Warn(key, warning);
        }

        _effective.Add(
            new(key, type.Format(value), OriginOf(key), isSecret) { File = _fromFile.GetValueOrDefault(key) }
        );
        return value;
    }

    /// <summary>Reads a key that must be set. Returns an empty string if it is missing or invalid.</summary>
    public string ReadRequired(string key, SettingType<string> type, bool isSecret = false, bool allowsFile = false)
    {
        var earlierErrors = _errors.Count;
        var value = Read(key, "", type, isSecret, allowsFile);
        if (value.Length == 0 && _errors.Count == earlierErrors)
        {
            RejectNear(key, "must be set.");
        }

        return value;
    }

    /// <summary>Returns a secret that has been read, in a form that follows its file. See <see cref="SecretPart"/>.</summary>
    public RotatingSecret Watch(string key, Func<string, string>? destinationOf = null) =>
        Secrets.Watch(new SecretPart(key, ValueOf(key), destinationOf));

    /// <summary>Returns the <c>access_key_id</c> and <c>secret_access_key</c> of a section as one secret that follows their files.</summary>
    public RotatingSecret WatchAwsKeys(string section)
    {
        string[] keys = [section + ".access_key_id", section + ".secret_access_key"];
        return Secrets.Watch([.. keys.Select(key => new SecretPart(key, ValueOf(key)))]);
    }

    /// <summary>Returns the formatted value of a key that has been read, or an empty string.</summary>
    public string ValueOf(string key) => _effective.FindLast(setting => setting.Key == key)?.Value ?? "";

    /// <summary>Returns the text of a file that a setting names.</summary>
    public string ReadFile(string path)
    {
        Documents.Add(path);
        return AllowsFiles ? ConfigurationText.Read(path) : throw new ConfigurationException(FilesForbidden);
    }

    // If both KEY and KEY_file are set, use the one whose configuration source has the higher precedence.
    private string? FindValueOrFile(string key, Func<string, bool> isValid)
    {
        var fileKey = key + SecretFile.Suffix;
        _known.Add(Pattern(fileKey));
        var provider = configuration.Providers.LastOrDefault(source =>
            source.TryGet(PathOf(key), out _) || source.TryGet(PathOf(fileKey), out _)
        );
        if (provider is null || !provider.TryGet(PathOf(fileKey), out var path) || path is null)
        {
            if ((provider as ISettingOrigin)?.FindFile(PathOf(key)) is { } file)
            {
                Secrets.Add(key, file, isValid);
            }

            return configuration[PathOf(key)];
        }

        if (provider.TryGet(PathOf(key), out _))
        {
            Reject(
                fileKey,
                $"conflicts with {Describe(key, isSecret: true)}; remove one of the two settings.",
                isSecret: true
            );
        }

        _fromFile[key] = path;
        return ReadSecretFile(key, fileKey, path, isValid);
    }

    private string? ReadSecretFile(string key, string fileKey, string path, Func<string, bool> isValid)
    {
        var pipesBefore = ConfigurationText.PipesRead;
        var (secret, error) = AllowsFiles ? SecretFile.Read(fileKey, path) : (null, FilesForbidden);
        if (secret is not null && ConfigurationText.PipesRead == pipesBefore)
        {
            Secrets.Add(key, path, isValid);
        }

        if (error is not null)
        {
            Reject(fileKey, error, isSecret: true);
        }

        return secret;
    }

    /// <summary>Reads a list from a YAML sequence, indexed environment variables or a comma-separated string.</summary>
    public ImmutableArray<string> ReadList(string key, SettingType<string> type)
    {
        _known.Add(Pattern(key));
        _known.Add(Pattern(key) + ".*");
        Observer?.OnValue(key + ".0", type);
        var texts = _tree.ListValues(PathOf(key));
        foreach (var text in texts)
        {
            if (!type.Parse(text, out _))
            {
                AddError($"{key} = {text}: each must be {type.Allowed}.");
            }
        }

        _effective.Add(
            new(key, string.Join(',', texts), texts.Length == 0 ? null : FindOriginBelow(key), IsSecret: false)
        );
        return [.. texts];
    }

    /// <summary>
    /// Reads a list of paths. If several sources set the list, only the source with the highest precedence is used. A list that is given as
    /// a single string is split at commas. The entries of a sequence are not split, because a path may contain a comma.
    /// </summary>
    public ImmutableArray<string> ReadPaths(string key)
    {
        _known.Add(Pattern(key));
        _known.Add(Pattern(key) + ".*");
        var section = PathOf(key);
        foreach (var provider in configuration.Providers.Reverse())
        {
            var entries = configuration
                .GetSection(section)
                .GetChildren()
                .Select(child => child.Path)
                .Prepend(section)
                .Select(path => (Path: path, Value: provider.TryGet(path, out var value) ? value : null))
                .Where(entry => entry.Value is not null)
                .ToList();
            if (entries.Count > 0)
            {
                ImmutableArray<string> paths =
                    entries[0].Path == section
                        ?
                        [
                            .. entries[0]
                                .Value!.Split(
                                    ',',
                                    StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries
                                ),
                        ]
                        : [.. entries.Select(entry => entry.Value!)];
                _effective.Add(
                    new(
                        key,
                        string.Join(',', paths),
                        (provider as ISettingOrigin)?.OriginOf(entries[0].Path),
                        IsSecret: false
                    )
                );
                return paths;
            }
        }

        _effective.Add(new(key, "", Origin: null, IsSecret: false));
        return [];
    }

    /// <summary>Reads a section whose keys the user chooses. Keys are returned in lowercase, with nested keys joined by dots.</summary>
    /// <remarks>
    /// Underscores also become dots, because the name of an environment variable cannot contain dots. If several sources set a key, the
    /// source with the highest precedence wins.
    /// </remarks>
    public Dictionary<string, string> ReadMap(string key, bool isSecret)
    {
        _known.Add(Pattern(key) + ".NAME");
        IgnoreSection(key);
        var paths = configuration
            .GetSection(PathOf(key))
            .AsEnumerable(makePathsRelative: true)
            .Select(entry => entry.Key)
            .ToArray();
        var found = new SortedDictionary<string, EffectiveSetting>(StringComparer.Ordinal);
        foreach (var provider in configuration.Providers)
        {
            foreach (var relative in paths)
            {
                var isFile = isSecret && relative.EndsWith(SecretFile.Suffix, StringComparison.OrdinalIgnoreCase);
                var path = $"{PathOf(key)}:{relative}";
                var name = (isFile ? relative[..^SecretFile.Suffix.Length] : relative)
                    .Replace(':', '.')
                    .Replace('_', '.')
                    .ToLowerInvariant();
                if (!provider.TryGet(path, out var text) || text is null)
                {
                    continue;
                }

                var entry = $"{key}.{name}";
                Secrets.Remove(entry);
                if ((isFile ? ReadSecretFile(entry, $"{key}.{relative}", text, _ => true) : text) is { } value)
                {
                    found[name] = new(entry, value, (provider as ISettingOrigin)?.OriginOf(path), isSecret)
                    {
                        Map = key,
                    };
                }
            }
        }

        _effective.AddRange(found.Values);
        return found.ToDictionary(entry => entry.Key, entry => entry.Value.Value, StringComparer.Ordinal);
    }

    /// <summary>Returns the paths of a list's entries in order, such as <c>auth.users.0</c> and <c>auth.users.1</c>.</summary>
    public IEnumerable<string> Entries(string key)
    {
        _known.Add(Pattern(key + ".0"));
        return _tree.ChildrenOf(PathOf(key)).Select(child => $"{key}.{child}");
    }

    /// <summary>The colon-separated paths of all values that are set.</summary>
    public IEnumerable<string> Paths => _tree.Paths;

    /// <summary>Returns whether a key has the given value, ignoring case. Does not count as reading the key.</summary>
    public bool Has(string key, string value) =>
        value.Equals(configuration[PathOf(key)], StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns whether any key is set below the given one.</summary>
    public bool IsSection(string key)
    {
        Observer?.OnSection(key);
        return _tree.ChildrenOf(PathOf(key)).Count > 0;
    }

    /// <summary>Returns the keys that the operator has set at or below the given one, with their sources. A list counts as one key.</summary>
    public IEnumerable<(string Key, string? Origin, bool IsBlank)> ListSet(string key) =>
        from leaf in _tree.Leaves
        where
            leaf.StartsWith(key, StringComparison.Ordinal) && leaf[key.Length..] is "" or SecretFile.Suffix or ['.', ..]
        let origin = OriginOf(leaf)
        where origin != MinioSettings.DefaultOrigin && !EnvironmentSettings.IsDefault(origin)
        let below = leaf[key.Length..].Split('.').TakeWhile(part => !int.TryParse(part, out _))
        select (key + string.Join('.', below), origin, configuration[PathOf(leaf)] is "");

    /// <summary>Records a startup warning for each key that is set at or below the given one.</summary>
    /// <param name="text">The rest of the sentence that begins with the key.</param>
    public void Warn(string key, string text)
    {
        foreach (var (name, origin, _) in ListSet(key))
        {
            _remarks.TryAdd(name, ($"{name} ({origin}) {text}".ReplaceLineEndings(" "), IsRefusal: false));
        }
    }

    /// <summary>Warns about each key that is set at or below the given one.</summary>
    /// <param name="reason">Completes the sentence "has no effect, because …".</param>
    public void WarnUnused(string key, string reason) => Warn(key, $"has no effect, because {reason}.");

    /// <summary>Like <see cref="Warn"/>, but records a refusal for each key that has a value.</summary>
    public void Refuse(string key, string text)
    {
        foreach (var (name, origin, _) in ListSet(key).Where(set => !set.IsBlank))
        {
            AddRefusal(name, $"{name} ({origin}) {text}");
        }
    }

    /// <summary>Records a refusal that already names its key.</summary>
    public void AddRefusal(string key, string line) =>
        _remarks.TryAdd(key, (line.ReplaceLineEndings(" "), IsRefusal: true));

    /// <summary>Returns the source that names a list, even without entries, or null if the list is omitted.</summary>
    public string? FindListOrigin(string key) => FindOriginBelow(key) ?? _tree.FindEmptyKey(PathOf(key));

    /// <summary>Removes a key's default from <see cref="Effective"/>, because other settings override it.</summary>
    public void OmitDefault(string key) =>
        _effective.RemoveAll(setting => setting.Key == key && setting.Origin is null);

    /// <summary>Returns the keys and sections directly below a section, except its <c>enabled</c> switch.</summary>
    public IEnumerable<string> OptionsOf(string section) =>
        _tree
            .ChildrenOf(PathOf(section))
            .Select(child => $"{section}.{child.ToLowerInvariant()}")
            .Where(key => key != section + ".enabled");

    /// <summary>Accepts and ignores a key.</summary>
    public void IgnoreKey(string key) => _known.Add(key);

    /// <summary>Accepts and ignores all keys in a section.</summary>
    public void IgnoreSection(string section) => _ignoredSections.Add(section + ".");

    /// <summary>Records a validation error for a key.</summary>
    /// <param name="reason">The explanation, printed after the key, value and source.</param>
    /// <param name="isSecret">True when the value must not be shown.</param>
    /// <param name="required">Another key whose absence may be the cause.</param>
    public void Reject(string key, string reason, bool isSecret = false, string? required = null)
    {
        AddError($"{Describe(key, isSecret)}: {reason}");
        BlameIfMissing(key);
        BlameIfMissing(required ?? key);
    }

    /// <summary>Records an error for a key that is missing or has no single value, with the source of a value at or next to it.</summary>
    public void RejectNear(string key, string reason)
    {
        AddError($"{key} ({FindOriginBelow(key) ?? FindOriginBelow(key[..key.LastIndexOf('.')])}): {reason}");
        BlameIfMissing(key);
    }

    private void BlameIfMissing(string key)
    {
        if (FindOriginBelow(key) is null)
        {
            _absent.Blame(_errors.Count - 1, key);
        }
    }

    /// <summary>
    /// If a section is off only because its <c>enabled</c> key is absent, records an error for every key that would be unknown if it were
    /// on. Otherwise, a misspelled <c>enabled</c> would go unnoticed.
    /// </summary>
    /// <param name="read">Reads the section.</param>
    public void RejectUnknownIfUnset(string section, Action<SettingReader> read)
    {
        if (!IsSection(section) || OriginOf(section + ".enabled") is not null)
        {
            return;
        }

        var trial = new SettingReader(configuration) { _assumedTrue = section + ".enabled" };
        read(trial);
        trial._errors.Clear();
        trial.RejectUnknown(prefix: section + ".");
        _errors.AddRange(trial._errors);
    }

    /// <summary>Records an error for every key that is set but was never read.</summary>
    /// <param name="prefix">Limits the check to the keys that begin with it.</param>
    public void RejectUnknown(string prefix = "")
    {
        foreach (var leaf in _tree.Leaves.Where(key => key.StartsWith(prefix, StringComparison.Ordinal)))
        {
            if (
                _known.Contains(Pattern(leaf))
                || _known.Contains(leaf)
                || _ignoredSections.Exists(section => leaf.StartsWith(section, StringComparison.Ordinal))
            )
            {
                continue;
            }

            var pattern = Pattern(leaf);
            if (FindScalarAncestor(leaf) is { } value)
            {
                // Report only the ancestor key. YAML parses an unquoted secret that begins with a bracket as a collection, so the rest of
                // the path could contain the secret.
                AddError($"{value} ({OriginOf(leaf)}) takes one value; quote strings that begin with a bracket.");
                continue;
            }

            var isList = _known.Any(known => known.StartsWith(pattern + ".*", StringComparison.Ordinal));
            var isSection = _known.Any(known => known.StartsWith(pattern + ".", StringComparison.Ordinal));
            AddError(
                isList ? $"{leaf} ({OriginOf(leaf)}) is a list: put each entry on its own line, starting with a hyphen."
                : isSection ? $"{leaf} ({OriginOf(leaf)}) is a section, not a value."
                : $"{leaf} ({OriginOf(leaf)}) is not a known key{Suggestion(pattern)}"
            );
        }

        foreach (
            var (bare, origin) in configuration
                .Providers.OfType<ISettingOrigin>()
                .SelectMany(provider =>
                    provider.EmptyKeys.Select(path =>
                        (Key: path.Replace(':', '.').ToLowerInvariant(), Origin: provider.OriginOf(path))
                    )
                )
                .Where(empty => empty.Key.StartsWith(prefix, StringComparison.Ordinal))
        )
        {
            var pattern = Pattern(bare);
            if (FindScalarAncestor(bare) is { } value)
            {
                AddError($"{value} ({origin}) takes one value; quote strings that begin with a bracket.");
            }
            else if (
                !_known.Contains(pattern)
                && !_known.Any(known => known.StartsWith(pattern + ".", StringComparison.Ordinal))
                && !_ignoredSections.Exists(section => (bare + ".").StartsWith(section, StringComparison.Ordinal))
            )
            {
                AddError(
                    $"{bare} ({origin}) is not a known key{NearestName.Suggestion(pattern, _known.Select(ListOf))}"
                );
            }
        }
    }

    // Finds an ancestor key that expects a scalar value.
    private string? FindScalarAncestor(string leaf)
    {
        var parts = leaf.Split('.');
        return Enumerable
            .Range(2, Math.Max(0, parts.Length - 2))
            .Select(count => string.Join('.', parts[..count]))
            .FirstOrDefault(above =>
                Pattern(above) is var pattern
                && !pattern.EndsWith('*')
                && _known.Contains(pattern)
                && !_known.Any(known => known.StartsWith(pattern + ".", StringComparison.Ordinal))
            );
    }

    // If the name of a list is misspelled, as in auth.usrs.0.id, suggest only the list name (auth.users). The full key cannot be suggested,
    // because a field such as auth.users.*.id is known only after an entry of that list has been read.
    private string Suggestion(string pattern)
    {
        var list = ListOf(pattern);
        return list == pattern || _known.Any(known => known.StartsWith(list + ".*", StringComparison.Ordinal))
            ? NearestName.Suggestion(pattern, _known)
            : NearestName.Suggestion(list, _known.Select(ListOf));
    }

    private static string ListOf(string pattern) => pattern.Split(".*")[0];

    /// <summary>Records an error that already names its key.</summary>
    public void AddError(string line) => _errors.Add(line.ReplaceLineEndings(" "));

    /// <summary>Returns the source of a value at or below a key, or null.</summary>
    public string? FindOriginBelow(string key) =>
        OriginOf(key)
        ?? _tree
            .ChildrenOf(PathOf(key))
            .Select(child => FindOriginBelow($"{key}.{child}"))
            .FirstOrDefault(origin => origin is not null);

    private string Describe(string key, bool isSecret)
    {
        if (_fromFile.ContainsKey(key))
        {
            return $"{key} (from the file named by {OriginOf(key)})";
        }

        var value = configuration[PathOf(key)];
        return isSecret || value is null
            ? $"{key}{InParentheses(OriginOf(key))}"
            : $"{key} = {value}{InParentheses(OriginOf(key))}";

        static string InParentheses(string? origin) => origin is null ? "" : $" ({origin})";
    }

    /// <summary>Returns the source of the effective value, or null for a default.</summary>
    public string? OriginOf(string key) =>
        OriginOfPath(PathOf(_fromFile.ContainsKey(key) ? key + SecretFile.Suffix : key));

    /// <summary>Returns the source of the value at one of the <see cref="Paths"/>.</summary>
    public string? OriginOfPath(string path)
    {
        foreach (var provider in configuration.Providers.Reverse())
        {
            if (provider.TryGet(path, out _))
            {
                return (provider as ISettingOrigin)?.OriginOf(path);
            }
        }

        return null;
    }

    /// <inheritdoc cref="ISettingOrigin.FindEmptyVariable"/>
    public string? FindEmptyVariable(string key) => FindSource(key)?.FindEmptyVariable(PathOf(key));

    /// <summary>Returns the source with the highest precedence that sets a key, or null.</summary>
    public ISettingOrigin? FindSource(string key) =>
        configuration.Providers.LastOrDefault(source => source.TryGet(PathOf(key), out _)) as ISettingOrigin;

    /// <summary>Returns the colon-separated path under which the sources store a key.</summary>
    public static string PathOf(string key) => key.Replace('.', ':');

    /// <summary>Replaces list indexes with wildcards: <c>auth.users.0.id</c> becomes <c>auth.users.*.id</c>.</summary>
    public static string Pattern(string key) =>
        string.Join('.', key.Split('.').Select(part => part.All(char.IsAsciiDigit) ? "*" : part));
}

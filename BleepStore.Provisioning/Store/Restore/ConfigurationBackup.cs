using System.Text;
using System.Text.RegularExpressions;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Reading;
using BleepStore.Configuration.Sources;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Storage.FileSystem;
using BleepStore.Transfer.Backups;

namespace BleepStore.Provisioning.Store.Restore;

/// <summary>Collects a server's configuration for an encrypted backup, and writes it out again (ADR 120).</summary>
internal static partial class ConfigurationBackup
{
    /// <summary>
    /// Environment variables with only the credentials and keys, which name no database, provider or path. As a configuration file, they
    /// would remove every identity that the original's file declared.
    /// </summary>
    public const string KeysFile = "keys.env";

    private const int MaxFileBytes = 4 << 20;

    private static readonly string[] PortableKeys =
    [
        "server.region",
        "auth.access_key",
        "auth.secret_key",
        "encryption.default",
    ];
    private static readonly string[] VariablePrefixes = [EnvironmentSettings.Prefix, "MINIO_"];

    [GeneratedRegex(
        @"\$\{?(?<name>[A-Za-z_][A-Za-z0-9_]*)",
        RegexOptions.None,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex Placeholder { get; }

    /// <summary>Reads the files as they are now. The keys are those that the server uses.</summary>
    public static SavedConfiguration Collect(BleepStoreOptions options, IReadOnlyDictionary<string, string> environment)
    {
        var named = options.NamedFiles.Select(
            (path, index) => (Name: $"{index + 1}-{Path.GetFileName(path)}", Path: path)
        );
        var files = new List<SavedFile>();
        var skipped = new List<string>();
        foreach (
            var (name, path) in options.ConfigurationFile is { } main ? named.Prepend(("original.yaml", main)) : named
        )
        {
            if (TryRead(path) is { } content)
            {
                files.Add(new SavedFile(name, path, content));
            }
            else
            {
                skipped.Add(path);
            }
        }

        if (
            ListVariables(files.Find(file => file.Origin == options.ConfigurationFile), environment)
            is [_, ..] variables
        )
        {
            files.Add(new SavedFile("original.env", "the environment", Encoding.UTF8.GetBytes(variables)));
        }

        return new SavedConfiguration(ListKeys(options), [.. files]) { Skipped = [.. skipped] };
    }

    /// <summary>Adds the snapshot's SSE-KMS keys to options that have neither such keys nor a configuration file.</summary>
    public static BleepStoreOptions WithKmsKeys(BleepStoreOptions options, SnapshotManifest manifest) =>
        options is { ConfigurationFile: null, Encryption.KmsKeys: [] } ? AddKmsKeys(options, manifest) : options;

    /// <summary>Adds the snapshot's SSE-KMS keys whose IDs the options lack.</summary>
    public static BleepStoreOptions AddKmsKeys(BleepStoreOptions options, SnapshotManifest manifest)
    {
        if (manifest.Configuration is not { } saved)
        {
            return options;
        }

        var values = saved
            .Keys.Where(setting => setting.Key.StartsWith("encryption.kms.", StringComparison.Ordinal))
            .ToDictionary(
                setting => SettingReader.PathOf(setting.Key),
                setting => new SourcedValue(setting.Value, "the snapshot")
            );
        var own = new KmsKeyRing(options.Encryption.KmsKeys);
        var added = ConfigurationLoader.Load(values).Encryption.KmsKeys.Where(key => own.Find(key.Id) is null);
        return options with { Encryption = options.Encryption with { KmsKeys = own.Keys.AddRange(added) } };
    }

    /// <summary>Writes the files to a folder, for their owner alone, and returns them.</summary>
    /// <exception cref="IOException">The folder has another file of one of those names. Nothing was written.</exception>
    public static SavedFile[] Extract(SavedConfiguration saved, string folder)
    {
        var lines = ToLines(saved.Keys.Select(key => KeyValuePair.Create(VariableOf(key.Key), key.Value)));
        var keys = new SavedFile(KeysFile, "the root credentials and SSE-KMS keys", Encoding.UTF8.GetBytes(lines));
        SavedFile[] files = [keys, .. saved.Files];
        if (Array.Find(files, file => Path.Exists(PathOf(file)) && !IsWritten(file)) is { } other)
        {
            throw new IOException($"{PathOf(other)} exists, and a restore never overwrites a configuration file.");
        }

        Directory.CreateDirectory(folder);
        foreach (var file in files.Where(file => !Path.Exists(PathOf(file))))
        {
            DurableFile.Write(PathOf(file), stream => stream.Write(file.Content), isPrivate: true, overwrite: false);
        }

        return files;

        string PathOf(SavedFile file) => Path.Join(folder, Path.GetFileName(file.Name));

        bool IsWritten(SavedFile file) => file.Content.AsSpan().SequenceEqual(TryRead(PathOf(file)));
    }

    private static byte[]? TryRead(string path)
    {
        try
        {
            // A pipe has no length, and opening it would block.
            var file = new FileInfo(CanonicalPath.Of(path));
            return file is { Exists: true, Length: > 0 and <= MaxFileBytes } ? File.ReadAllBytes(file.FullName) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static string ListVariables(SavedFile? configuration, IReadOnlyDictionary<string, string> environment)
    {
        var text = Encoding.UTF8.GetString(configuration?.Content ?? []);
        var used = Placeholder
            .Matches(text)
            .Select(match => match.Groups["name"].Value)
            .ToHashSet(StringComparer.Ordinal);
        return ToLines(environment.Where(variable => used.Contains(variable.Key) || IsSetting(variable.Key)));

        static bool IsSetting(string name) =>
            Array.Exists(VariablePrefixes, prefix => name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));
    }

    // A key service is a provider too, so its keys are only in the original file.
    private static Dictionary<string, string> ListKeys(BleepStoreOptions options)
    {
        var set = options
            .ListCurrentSettings(reread: false)
            .Where(setting => setting is { Origin: not null, Value.Length: > 0 })
            .DistinctBy(setting => setting.Key, StringComparer.Ordinal)
            .ToDictionary(setting => setting.Key, setting => setting.Value, StringComparer.Ordinal);
        var keys = PortableKeys
            .Where(set.ContainsKey)
            .ToDictionary(key => key, key => set[key], StringComparer.Ordinal);
        foreach (var (index, key) in options.Encryption.KmsKeys.Where(key => key.Service is null).Index())
        {
            keys[$"encryption.kms.keys.{index}.id"] = key.Id;
            keys[$"encryption.kms.keys.{index}.material"] = Convert.ToBase64String(key.Material);
            keys[$"encryption.kms.keys.{index}.accounts"] = string.Join(',', key.Accounts);
        }

        return keys.Where(key => key.Value.Length > 0).ToDictionary(StringComparer.Ordinal);
    }

    private static string VariableOf(string key) =>
        EnvironmentSettings.Prefix + key.Replace(".", "__", StringComparison.Ordinal).ToUpperInvariant();

    private static string ToLines(IEnumerable<KeyValuePair<string, string>> variables)
    {
        var lines = variables.Select(variable => $"{variable.Key}={ShellText.Quote(variable.Value)}\n");
        return string.Concat(lines.Order(StringComparer.Ordinal));
    }
}

using System.Security.Cryptography;
using System.Text;
using BleepStore.Configuration.Reading;
using BleepStore.Configuration.Sources;
using Microsoft.Extensions.Configuration;

namespace BleepStore.Configuration.Declarations;

/// <summary>One value of a declared entry.</summary>
/// <param name="Key">The dot-separated key, such as <c>auth.users.0.secret_key</c>.</param>
/// <param name="Source">The file and line, for error messages. A file without a line means that the value is its whole text.</param>
internal sealed record DeclaredSetting(string Key, string Value, string Source)
{
    public SourcedValue ToValue() =>
        new(Value, Source) { IsWholeFile = Source.Length > 0 && !Source.Split(':')[^1].All(char.IsAsciiDigit) };

    public override string ToString() => $"DeclaredSetting {{ Key = {Key} }}";
}

/// <summary>
/// The part of a configuration file that a running server can apply. Environment variables and the files that it names are resolved here, because
/// the server may be on another node.
/// </summary>
/// <param name="OtherKeys">The first two parts of each key that only a restart applies.</param>
internal sealed record DeclarationFile(DeclaredSetting[] Settings, string[] OtherKeys)
{
    /// <summary>Reads a file.</summary>
    /// <exception cref="ConfigurationException">The file has an unknown key or an invalid policy, or it or a file that it names cannot be read.</exception>
    public static DeclarationFile Read(string file, IReadOnlyDictionary<string, string> environment)
    {
        var configuration = new ConfigurationBuilder().Add(new YamlSource(file, environment)).Build();
        using var disposable = configuration as IDisposable;
        var reader = new SettingReader(configuration);
        var errors = ConfigurationLoader.FindFileErrors(configuration, environment);
        var paths = reader.Paths.ToLookup(DeclaredKeys.IsDeclared);
        DeclaredSetting[] settings = [.. paths[true].Select(Resolve)];
        string[] others =
        [
            .. paths[false]
                .Select(path => string.Join('.', path.Split(':').Take(2)))
                .Distinct(StringComparer.OrdinalIgnoreCase),
        ];
        return errors.Count == 0
            ? new DeclarationFile(settings, others)
            : throw new ConfigurationException([.. errors]);

        DeclaredSetting Resolve(string path)
        {
            var setting = new DeclaredSetting(
                path.Replace(':', '.').ToLowerInvariant(),
                configuration[path]!,
                reader.OriginOfPath(path) ?? file
            );
            var isSecretFile = setting.Key.EndsWith(SecretFile.Suffix, StringComparison.Ordinal);
            var (value, error) = ReadValue();
            if (error is not null)
            {
                errors.Add($"{setting.Key} ({setting.Source}): {error}".ReplaceLineEndings(" "));
            }

            if (DeclaredKeys.IsPolicy(path) && DeclaredKeys.NamesFile(setting.Value))
            {
                setting = setting with { Source = setting.Value.Trim() };
            }

            return setting with
            {
                Key = isSecretFile ? setting.Key[..^SecretFile.Suffix.Length] : setting.Key,
                Value = value ?? "",
            };

            (string? Value, string? Error) ReadValue()
            {
                if (reader.FindEmptyVariable(setting.Key) is { } variable)
                {
                    return (null, EmptyVariables.Explain(variable) + ".");
                }

                if (isSecretFile && configuration[path[..^SecretFile.Suffix.Length]] is not null)
                {
                    return (null, "conflicts with the same key without _file; remove one of the two settings.");
                }

                if (isSecretFile)
                {
                    return SecretFile.Read(setting.Key, setting.Value);
                }

                if (DeclaredKeys.IsDocument(path) && DeclaredKeys.NamesFile(setting.Value))
                {
                    return ReadDocument(setting.Value.Trim());
                }

                return (setting.Value, null);
            }
        }
    }

    /// <summary>Returns a hash of a file's text, or null if there is no file or it cannot be read.</summary>
    public static string? FindHash(string? file) =>
        file is not null && new FileInfo(file) is { Exists: true, Length: > 0 } && ReadDocument(file).Text is { } text
            ? Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)))
            : null;

    private static (string? Text, string? Error) ReadDocument(string path)
    {
        try
        {
            return (ConfigurationText.Read(path), null);
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or ArgumentException or ConfigurationException)
        {
            return (null, $"must be a document or the path to a file. {e.Message}");
        }
    }
}

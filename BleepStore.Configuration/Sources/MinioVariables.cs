namespace BleepStore.Configuration.Sources;

/// <summary>
/// Holds the <c>MINIO_</c> environment variables, including those in the file that <c>MINIO_CONFIG_ENV_FILE</c> names. Tracks which
/// variables have been read.
/// </summary>
internal sealed class MinioVariables
{
    private const string Prefix = "MINIO_";
    private const string EnvironmentFile = "MINIO_CONFIG_ENV_FILE";

    private readonly SortedDictionary<string, string> _values = new(StringComparer.Ordinal);
    private readonly HashSet<string> _read = new(StringComparer.Ordinal);

    /// <summary>Collects the variables.</summary>
    /// <exception cref="ConfigurationException">The environment file cannot be read.</exception>
    public MinioVariables(IReadOnlyDictionary<string, string> environment)
    {
        foreach (var (name, value) in environment)
        {
            Set(name, value);
        }

        // As in MinIO, the file overrides the process's environment.
        if (Find(EnvironmentFile) is { } file)
        {
            foreach (
                var (index, line) in ReadFile(EnvironmentFile, file.Value)
                    .Split('\n', StringSplitOptions.TrimEntries)
                    .Index()
            )
            {
                if (line.Split('=', 2, StringSplitOptions.TrimEntries) is [var name, var value])
                {
                    Set(
                        name.StartsWith("export ", StringComparison.Ordinal)
                            ? name["export ".Length..].TrimStart()
                            : name,
                        Unquote(value)
                    );
                }
                else if (line is not ([] or ['#' or ';', ..]))
                {
                    throw new ConfigurationException(
                        FormattableString.Invariant(
                            $"{file.Value}:{index + 1}: the line must be NAME=value or a comment."
                        )
                    );
                }
            }
        }
    }

    public IEnumerable<string> Names => _values.Keys;

    /// <summary>
    /// The variables that have not been read. Excludes the variables that Kubernetes and Docker inject for a service named <c>minio</c>.
    /// </summary>
    public IEnumerable<string> Unread =>
        _values
            .Where(variable =>
                !_read.Contains(variable.Key)
                && !variable.Value.StartsWith("tcp://", StringComparison.Ordinal)
                && !UnknownVariables.IsServiceVariable(variable.Key)
            )
            .Select(variable => variable.Key);

    public static bool IsOn(string? value) =>
        value?.ToUpperInvariant() is "ON" or "TRUE" or "T" or "1" or "YES" or "ENABLED";

    public static bool IsOff(string? value) =>
        value?.ToUpperInvariant() is "OFF" or "FALSE" or "F" or "0" or "NO" or "DISABLED";

    /// <summary>Returns a variable's value or null, without counting it as read.</summary>
    public string? Peek(string name) => _values.GetValueOrDefault(name);

    /// <summary>Tries the names in order and returns the first variable that is set, or null if none is set.</summary>
    public SourcedValue? Find(params ReadOnlySpan<string> names)
    {
        foreach (var name in names)
        {
            if (_values.TryGetValue(name, out var value))
            {
                _read.Add(name);
                return new SourcedValue(value, name);
            }
        }

        return null;
    }

    /// <summary>
    /// Reads a secret from the file that the variable <c>NAME_FILE</c> names. If that variable is not set, returns the variable
    /// <c>NAME</c>.
    /// </summary>
    /// <exception cref="ConfigurationException">The file cannot be read.</exception>
    public SourcedValue? FindSecret(string name)
    {
        if (Find(name + "_FILE") is not { } file)
        {
            return Find(name);
        }

        // A relative path is looked up in the working directory first. If no such file exists, the path names a Docker secret.
        var path =
            File.Exists(file.Value) || Path.IsPathRooted(file.Value)
                ? file.Value
                : Path.Join("/run/secrets", file.Value);
        var pipesBefore = ConfigurationText.PipesRead;
        var secret = ReadFile(file.Origin, path).Trim();
        return file with { Value = secret, File = ConfigurationText.PipesRead == pipesBefore ? path : null };
    }

    private void Set(string name, string value)
    {
        if (name.StartsWith(Prefix, StringComparison.Ordinal) && value.Length > 0)
        {
            _values[name] = value;
        }
    }

    private static string Unquote(string value) => value is ['"', .., '"'] or ['\'', .., '\''] ? value[1..^1] : value;

    private static string ReadFile(string variable, string path)
    {
        try
        {
            return ConfigurationText.Read(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            // Keep the path out of the message, because the operator may have set the variable to the secret itself by mistake.
            var reason = e is FileNotFoundException or DirectoryNotFoundException
                ? "the file does not exist"
                : "the file cannot be read";
            throw new ConfigurationException($"{variable}: must be the path of a readable file, but {reason}.");
        }
    }
}

namespace BleepStore.Configuration.Sources;

/// <summary>Reads a secret from a file, such as a Docker or Kubernetes secret or a systemd credential.</summary>
internal static class SecretFile
{
    /// <summary>The suffix of a setting that names a secret's file, as in <c>auth.secret_key_file</c>.</summary>
    public const string Suffix = "_file";

    /// <summary>
    /// Returns the file's text or an error. Any byte order mark and trailing whitespace are removed from the text. If the file does not
    /// exist, the error omits the path, because the user may have entered the secret itself instead of a path.
    /// </summary>
    /// <param name="key">The setting that names the file.</param>
    public static (string? Secret, string? Error) Read(string key, string path)
    {
        if (!File.Exists(path))
        {
            ConfigurationReads.Current?.MissingSecrets.Add(path);
            return (
                null,
                Directory.Exists(path)
                    ? "must be a file, not a directory."
                    : "the file does not exist, or its directory is not accessible."
            );
        }

        try
        {
            // Trailing spaces stay part of a cluster secret. Nodes that run release 0.1 keep them, and all nodes must derive the same keys.
            var text = ConfigurationText.Read(path);
            var secret = key is "cluster.secret_file" or "cluster.previous_secret_file"
                ? text.TrimEnd('\r', '\n')
                : text.TrimEnd();
            return secret.Length > 0 ? (secret, null) : (null, $"the file {path} is empty.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ConfigurationException)
        {
            return (null, $"cannot read the file. {e.Message}");
        }
    }
}

using BleepStore.Storage.Gateways;

namespace BleepStore.Api.Server.Configuration;

/// <summary>The <c>storage.gcp</c> section: stores object data in Google Cloud Storage.</summary>
/// <param name="Prefix">The prefix for all object names.</param>
/// <param name="CredentialsFile">The credentials file, or null to locate it from the environment.</param>
/// <param name="EndpointUrl">A custom endpoint. Requests to it are anonymous unless a credentials file is specified.</param>
internal sealed record GcpStorageOptions(string? Bucket, string Prefix, string? CredentialsFile, string? EndpointUrl)
{
    private const string FileVariable = "GOOGLE_APPLICATION_CREDENTIALS";

    public ObjectNaming Naming { get; init; }

    public static GcpStorageOptions Read(SettingReader settings, bool isUsed)
    {
        var options = new GcpStorageOptions(
            settings.Read("storage.gcp.bucket", null, SettingTypes.OptionalText),
            settings.Read("storage.gcp.prefix", null, SettingTypes.OptionalText) ?? "",
            settings.Read("storage.gcp.credentials_file", null, SettingTypes.OptionalText),
            settings.Read("storage.gcp.endpoint_url", null, SettingTypes.OptionalText))
        {
            Naming = StorageOptions.ReadNaming(settings, "storage.gcp.naming"),
        };
        // Ignored: a project is needed only to create buckets.
        settings.IgnoreKey("storage.gcp.project");
        if (isUsed && options.Bucket is null)
        {
            settings.Reject("storage.gcp.bucket", "is required when storage.backend is gcp.");
        }

        return options;
    }

    /// <summary>See <see cref="FindCredentialsFile(string?, bool, IReadOnlyDictionary{string, string})"/>.</summary>
    public string? FindCredentialsFile(IReadOnlyDictionary<string, string> environment) => FindCredentialsFile(CredentialsFile, isGoogle: EndpointUrl is null, environment);

    /// <summary>
    /// Returns the configured file, <c>GOOGLE_APPLICATION_CREDENTIALS</c>, or the gcloud application default credentials, in that order. Null if none
    /// is found.
    /// </summary>
    /// <param name="file">The configured path, if any.</param>
    /// <param name="isGoogle">False for a custom endpoint, which must not receive the gcloud default credentials.</param>
    public static string? FindCredentialsFile(string? file, bool isGoogle, IReadOnlyDictionary<string, string> environment)
    {
        if ((file ?? environment.GetValueOrDefault(FileVariable)) is { Length: > 0 } named)
        {
            return named;
        }

        var home = environment.GetValueOrDefault(OperatingSystem.IsWindows() ? "APPDATA" : "HOME");
        var written = home is null ? null : Path.Join(home, OperatingSystem.IsWindows() ? "gcloud" : ".config/gcloud", "application_default_credentials.json");
        return isGoogle && File.Exists(written) ? written : null;
    }

    public override string ToString() => $"gs://{Bucket}/{Prefix}".TrimEnd('/');
}

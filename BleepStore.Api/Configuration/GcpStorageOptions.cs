using BleepStore.Storage.Gateways;

namespace BleepStore.Api.Configuration;

/// <summary>The <c>storage.gcp</c> section: stores object data in Google Cloud Storage.</summary>
/// <param name="Prefix">The prefix for all object names.</param>
/// <param name="CredentialsFile">The credentials file, or null to locate it from the environment.</param>
/// <param name="EndpointUrl">A custom endpoint. Requests to it are anonymous unless credentials are configured.</param>
internal sealed record GcpStorageOptions(string? Bucket, string Prefix, string? CredentialsFile, string? EndpointUrl)
{
    public ObjectNaming Naming { get; init; }

    public bool UseManagedIdentity { get; init; }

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
        // The project setting is accepted but ignored, because Google Cloud Storage needs a project only to create buckets.
        settings.IgnoreKey("storage.gcp.project");
        if (isUsed && options.Bucket is null)
        {
            settings.Reject("storage.gcp.bucket", "is required when storage.backend is gcp.");
        }

        return options with
        {
            UseManagedIdentity = ManagedIdentitySetting.Read(settings, "storage.gcp", options.CredentialsFile is null ? null : "credentials_file"),
        };
    }

    public override string ToString() => $"gs://{Bucket}/{Prefix}".TrimEnd('/');
}

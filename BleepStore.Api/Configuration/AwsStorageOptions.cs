using BleepStore.Storage.Gateways;

namespace BleepStore.Api.Configuration;

/// <summary>The <c>storage.aws</c> section: stores object data in Amazon S3 or an S3-compatible service.</summary>
/// <param name="Region">The bucket's region, or null to read it from the environment.</param>
/// <param name="Prefix">The prefix for all object names.</param>
/// <param name="EndpointUrl">A custom endpoint, or null to read it from the environment. If the environment has none, AWS is used.</param>
/// <param name="UsePathStyle">Whether to use path-style requests. Defaults to true for custom endpoints.</param>
/// <param name="AccessKeyId">The access key, or null to use credentials from the environment.</param>
internal sealed record AwsStorageOptions(
    string? Bucket, string? Region, string Prefix, string? EndpointUrl, bool? UsePathStyle, string? AccessKeyId, string? SecretAccessKey)
{
    public ObjectNaming Naming { get; init; }

    public bool UseManagedIdentity { get; init; }

    public static AwsStorageOptions Read(SettingReader settings, bool isUsed)
    {
        var options = new AwsStorageOptions(
            settings.Read("storage.aws.bucket", null, SettingTypes.OptionalText),
            settings.Read("storage.aws.region", null, SettingTypes.OptionalText),
            settings.Read("storage.aws.prefix", null, SettingTypes.OptionalText) ?? "",
            settings.Read("storage.aws.endpoint_url", null, SettingTypes.OptionalText),
            settings.Read("storage.aws.use_path_style", null, SettingTypes.OptionalFlag),
            settings.Read("storage.aws.access_key_id", null, SettingTypes.OptionalText, allowsFile: true),
            settings.Read("storage.aws.secret_access_key", null, SettingTypes.OptionalText, isSecret: true))
        {
            Naming = StorageOptions.ReadNaming(settings, "storage.aws.naming"),
        };
        if (isUsed && options.Bucket is null)
        {
            settings.Reject("storage.aws.bucket", "is required when storage.backend is aws.");
        }

        if (options.AccessKeyId is null != options.SecretAccessKey is null)
        {
            settings.Reject("storage.aws.access_key_id", "must be set together with storage.aws.secret_access_key.");
        }

        return options with { UseManagedIdentity = ManagedIdentitySetting.Read(settings, "storage.aws", options.AccessKeyId is null ? null : "access_key_id") };
    }

    /// <summary>Returns the location without credentials.</summary>
    public override string ToString() => $"s3://{Bucket}/{Prefix}".TrimEnd('/');
}

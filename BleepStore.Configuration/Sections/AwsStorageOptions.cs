using BleepStore.Common;
using BleepStore.Configuration.Reading;
using BleepStore.Storage.Gateways;

namespace BleepStore.Configuration.Sections;

/// <summary>The <c>storage.aws</c> section: stores object data in Amazon S3 or an S3-compatible service.</summary>
/// <param name="Region">The bucket's region, or null to read it from the environment.</param>
/// <param name="Prefix">The prefix for all object names.</param>
/// <param name="EndpointUrl">A custom endpoint, or null to read it from the environment. If the environment has none, AWS is used.</param>
/// <param name="UsePathStyle">Whether to use path-style requests. Defaults to true for custom endpoints.</param>
/// <param name="AccessKeyId">The access key, or null to use credentials from the environment.</param>
internal sealed record AwsStorageOptions(
    string? Bucket,
    string? Region,
    string Prefix,
    string? EndpointUrl,
    bool? UsePathStyle,
    string? AccessKeyId,
    string? SecretAccessKey
)
{
    public ObjectNaming Naming { get; init; }

    public bool UseManagedIdentity { get; init; }

    /// <summary>Both keys in a form that follows their files.</summary>
    public RotatingSecret? Keys { get; init; }

    /// <summary>Reads the section below <paramref name="parent"/>, which is <c>storage</c> or a tier.</summary>
    public static AwsStorageOptions Read(SettingReader settings, bool isUsed, string parent = "storage")
    {
        var key = parent + ".aws";
        var options = new AwsStorageOptions(
            settings.Read(key + ".bucket", null, SettingTypes.OptionalText),
            settings.Read(key + ".region", null, SettingTypes.OptionalText),
            settings.Read(key + ".prefix", null, SettingTypes.OptionalText) ?? "",
            settings.Read(key + ".endpoint_url", null, SettingTypes.OptionalText),
            settings.Read(key + ".use_path_style", null, SettingTypes.OptionalFlag),
            settings.Read(key + ".access_key_id", null, SettingTypes.OptionalText, allowsFile: true),
            settings.Read(key + ".secret_access_key", null, SettingTypes.OptionalText, isSecret: true)
        )
        {
            Naming = StorageOptions.ReadNaming(settings, key + ".naming"),
            Keys = settings.WatchAwsKeys(key),
        };
        if (isUsed && options.Bucket is null)
        {
            settings.Reject(key + ".bucket", $"is required when {parent}.backend is aws.");
        }

        if (options.AccessKeyId is null != options.SecretAccessKey is null)
        {
            settings.Reject(
                key + ".access_key_id",
                $"must be set together with {key}.secret_access_key.",
                required: key + ".secret_access_key"
            );
        }

        return options with
        {
            UseManagedIdentity = ManagedIdentitySetting.Read(
                settings,
                key,
                options.AccessKeyId is null ? null : "access_key_id"
            ),
        };
    }

    /// <summary>Returns the location without credentials.</summary>
    public override string ToString() => $"s3://{Bucket}/{Prefix}".TrimEnd('/');
}

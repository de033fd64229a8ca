using System.Collections.Immutable;
using BleepStore.Configuration.Reading;
using BleepStore.S3.KeyServices.Vault;
using BleepStore.S3.Rules.Encryption;

namespace BleepStore.Configuration.Sections;

/// <summary>The encryption applied when neither the request nor the bucket specifies any.</summary>
internal enum DefaultEncryption
{
    None,
    SseS3,
}

/// <summary>The <c>encryption</c> section. It configures object encryption at rest and the root key that encrypts stored secrets.</summary>
internal sealed record EncryptionOptions
{
    /// <summary>The environment variable that contains the key. It takes precedence over the file.</summary>
    public const string RootKeyVariable = "BLEEPSTORE_ROOT_KEY";

    /// <summary>The environment variable that is <c>true</c> if the Helm chart has generated the key in <see cref="RootKeyVariable"/>.</summary>
    public const string GeneratedKeyVariable = "BLEEPSTORE_ROOT_KEY_GENERATED";

    /// <summary>The root key file, or null for <c>root.key</c> next to the metadata database.</summary>
    public required string? RootKeyFile { get; init; }

    public required DefaultEncryption Default { get; init; }

    /// <summary>Allows SSE-C over plain HTTP, which exposes customer keys to eavesdroppers.</summary>
    public required bool AllowCustomerKeysOverHttp { get; init; }

    /// <summary>The SSE-KMS keys. The first is the default.</summary>
    public required ImmutableArray<KmsKey> KmsKeys { get; init; }

    /// <inheritdoc cref="EncryptionSettings.RootKeyService"/>
    public required KeyProtector? RootKeyService { get; init; }

    /// <summary>The Vault credentials of all keys.</summary>
    public required VaultLogins Vaults { get; init; }

    /// <inheritdoc cref="EncryptionSettings.MaxOutage"/>
    public required TimeSpan MaxOutage { get; init; }

    public static EncryptionOptions Read(SettingReader settings, IReadOnlyDictionary<string, string> environment)
    {
        var services = new KeyServiceReader(settings, environment);
        var options = new EncryptionOptions
        {
            RootKeyFile = settings.Read("encryption.root_key_file", null, SettingTypes.OptionalText),
            RootKeyService = services.Read("encryption.root_key_service"),
            Default = settings.Read(
                "encryption.default",
                DefaultEncryption.None,
                SettingTypes.OneOf(("none", DefaultEncryption.None), ("sse-s3", DefaultEncryption.SseS3))
            ),
            AllowCustomerKeysOverHttp = settings.Read(
                "encryption.allow_customer_keys_over_http",
                false,
                SettingTypes.Flag
            ),
            KmsKeys =
            [
                .. settings
                    .Entries("encryption.kms.keys")
                    .Select(entry => ReadKey(settings, services, entry))
                    .OfType<KmsKey>(),
            ],
            Vaults = services.Vaults,
            MaxOutage = settings.Read(
                "encryption.kms.max_outage",
                EncryptionSettings.Default.MaxOutage,
                SettingTypes.Duration
            ),
        };
        if (options.MaxOutage < TimeSpan.FromMinutes(1))
        {
            settings.Reject(
                "encryption.kms.max_outage",
                "must be at least 1m, because keys are checked only twice a minute."
            );
        }

        if (options.KmsKeys.Count(key => key.Service is not null) > ProtectedKeys.MaxKmsKeys)
        {
            settings.Reject(
                "encryption.kms.keys",
                $"can have at most {ProtectedKeys.MaxKmsKeys} keys with a key service."
            );
        }

        return options;
    }

    public EncryptionSettings ToSettings() =>
        new(new KmsKeyRing(KmsKeys), Default == DefaultEncryption.SseS3, AllowCustomerKeysOverHttp)
        {
            RootKeyService = RootKeyService,
            Vaults = Vaults,
            MaxOutage = MaxOutage,
        };

    private static KmsKey? ReadKey(SettingReader settings, KeyServiceReader services, string entry)
    {
        var errorsBeforeId = settings.Errors.Count;
        var id = settings.Read(
            entry + ".id",
            "",
            SettingTypes.TextWhere(KmsKeyRing.IsName, "a key id, alias or ARN of visible ASCII characters")
        );
        var hasId = id.Length > 0 || settings.Errors.Count > errorsBeforeId;
        var errorsBeforeMaterial = settings.Errors.Count;
        var material = settings.Read(
            entry + ".material",
            "",
            SettingTypes.TextWhere(text => FromBase64(text) is not null, "32 bytes in base64"),
            isSecret: true
        );
        var hasMaterial = material.Length > 0 || settings.Errors.Count > errorsBeforeMaterial;
        var service = services.Read(entry);
        var accounts = settings.ReadList(entry + ".accounts", SettingTypes.Text);
        foreach (var (name, isSet) in new[] { ("id", hasId), ("material", hasMaterial || services.IsSet(entry)) })
        {
            if (!isSet)
            {
                settings.Reject($"{entry}.{name}", "must be set.");
            }
        }

        var key = FromBase64(material);
        return id.Length > 0 && (key is not null || service is not null)
            ? new KmsKey(id, key ?? []) { Service = service, Accounts = accounts }
            : null;
    }

    private static byte[]? FromBase64(string text)
    {
        var bytes = new byte[KmsKey.SizeBytes];
        return Convert.TryFromBase64String(text, bytes, out var length) && length == bytes.Length ? bytes : null;
    }
}

using System.Collections.Immutable;
using BleepStore.S3.Rules.Encryption;

namespace BleepStore.Api.Configuration;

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

    /// <summary>The root key file, or null for <c>root.key</c> next to the metadata database.</summary>
    public required string? RootKeyFile { get; init; }

    public required DefaultEncryption Default { get; init; }

    /// <summary>Allows SSE-C over plain HTTP, which exposes customer keys to eavesdroppers.</summary>
    public required bool AllowCustomerKeysOverHttp { get; init; }

    /// <summary>The SSE-KMS keys. The first is the default.</summary>
    public required ImmutableArray<KmsKey> KmsKeys { get; init; }

    public static EncryptionOptions Read(SettingReader settings) => new()
    {
        RootKeyFile = settings.Read("encryption.root_key_file", null, SettingTypes.OptionalText),
        Default = settings.Read(
            "encryption.default", DefaultEncryption.None, SettingTypes.OneOf(("none", DefaultEncryption.None), ("sse-s3", DefaultEncryption.SseS3))),
        AllowCustomerKeysOverHttp = settings.Read("encryption.allow_customer_keys_over_http", false, SettingTypes.Flag),
        KmsKeys = [.. settings.Entries("encryption.kms.keys").Select(entry => ReadKey(settings, entry)).OfType<KmsKey>()],
    };

    public EncryptionSettings ToSettings() => new(new KmsKeyRing(KmsKeys), Default == DefaultEncryption.SseS3, AllowCustomerKeysOverHttp);

    private static KmsKey? ReadKey(SettingReader settings, string entry)
    {
        var id = settings.Read(entry + ".id", "", SettingTypes.TextWhere(KmsKeyRing.IsName, "a key id, alias or ARN of visible ASCII characters"));
        var material = settings.Read(
            entry + ".material", "", SettingTypes.TextWhere(text => FromBase64(text) is not null, "32 bytes in base64"), isSecret: true);
        foreach (var (name, value) in new[] { ("id", id), ("material", material) })
        {
            if (value.Length == 0 && !settings.Errors.Any(error => error.StartsWith($"{entry}.{name}", StringComparison.Ordinal)))
            {
                settings.Reject($"{entry}.{name}", "must be set.");
            }
        }

        return id.Length > 0 && FromBase64(material) is { } key ? new KmsKey(id, key) : null;
    }

    private static byte[]? FromBase64(string text)
    {
        var bytes = new byte[KmsKey.SizeBytes];
        return Convert.TryFromBase64String(text, bytes, out var length) && length == bytes.Length ? bytes : null;
    }
}

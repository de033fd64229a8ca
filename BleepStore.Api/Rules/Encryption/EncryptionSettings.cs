namespace BleepStore.Api.Rules.Encryption;

/// <summary>Server-wide encryption settings.</summary>
/// <param name="KmsKeys">The SSE-KMS keys.</param>
/// <param name="EncryptsByDefault">Whether to use SSE-S3 when neither the request nor the bucket specifies encryption, as AWS does.</param>
/// <param name="AllowsCustomerKeysOverHttp">Whether to accept SSE-C keys over unencrypted connections.</param>
internal sealed record EncryptionSettings(KmsKeyRing KmsKeys, bool EncryptsByDefault, bool AllowsCustomerKeysOverHttp)
{
    public static readonly EncryptionSettings Default = new(KmsKeyRing.Empty, EncryptsByDefault: false, AllowsCustomerKeysOverHttp: false);
}

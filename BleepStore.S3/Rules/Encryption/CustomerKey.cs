namespace BleepStore.S3.Rules.Encryption;

/// <summary>An SSE-C key, held only for the duration of a request. It is never stored or logged.</summary>
/// <param name="key">The 32-byte encryption key.</param>
/// <param name="md5">The Base64-encoded MD5 of the key, which is echoed in responses.</param>
internal sealed class CustomerKey(byte[] key, string md5)
{
    public const int SizeBytes = 32;

    public ReadOnlySpan<byte> Key => key;

    public string Md5 { get; } = md5;

    public override string ToString() => "customer key";
}

namespace BleepStore.Metadata.Records;

/// <summary>The server-side encryption mode. The numeric values are persisted.</summary>
internal enum EncryptionMode
{
    /// <summary>A store-managed key (<c>x-amz-server-side-encryption: AES256</c>).</summary>
    SseS3 = 1,

    /// <summary>A named key from the configured key ring (<c>aws:kms</c>).</summary>
    SseKms = 2,

    /// <summary>A customer-provided key that is sent with each request and never stored.</summary>
    SseC = 3,
}

/// <summary>
/// The encryption parameters of an object, upload or part. Object data is encrypted with a data key. The data key is in turn encrypted
/// (wrapped) with the SSE-S3, SSE-KMS or SSE-C key. This record stores the wrapped data key, but never the key that wraps it.
/// </summary>
/// <param name="WrappedKey">The wrapped data key. Opaque to the metadata layer.</param>
internal sealed record EncryptionRecord(EncryptionMode Mode, ReadOnlyMemory<byte> WrappedKey)
{
    /// <summary>
    /// Identifies the key that wraps the data key. For SSE-S3, this is a <see cref="StoreKeyRecord.Id"/>. For SSE-KMS, it is the id or ARN that the
    /// client sent. For SSE-C, it is empty.
    /// </summary>
    public string KeyId { get; init; } = "";

    /// <summary>Encryption context of SSE-KMS as the client sent it (base64 of JSON); null for none.</summary>
    public string? Context { get; init; }

    /// <summary>Whether the client requested an S3 Bucket Key.</summary>
    public bool BucketKeyEnabled { get; init; }

    /// <inheritdoc/>
    public bool Equals(EncryptionRecord? other) =>
        other is not null
        && Mode == other.Mode
        && KeyId == other.KeyId
        && Context == other.Context
        && BucketKeyEnabled == other.BucketKeyEnabled
        && WrappedKey.Span.SequenceEqual(other.WrappedKey.Span);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Mode, KeyId, Context, WrappedKey.Length);
}

using System.Security.Cryptography;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Rules.Encryption;

/// <summary>An object's encryption settings and unwrapped data key.</summary>
/// <param name="Record">The encryption metadata stored with the object.</param>
/// <param name="Key">The data key: the random per-object key that protects the object's data.</param>
/// <param name="CustomerKeyMd5">The MD5 of the SSE-C key to echo in responses, or null for other modes.</param>
internal sealed record ObjectEncryption(EncryptionRecord Record, DataKey Key, string? CustomerKeyMd5);

/// <summary>The encryption requested for a new object.</summary>
/// <param name="Mode">SSE-S3, SSE-KMS or SSE-C.</param>
internal sealed record EncryptionRequest(EncryptionMode Mode)
{
    /// <summary>The KMS key ID or ARN, or null for the default key.</summary>
    public string? KeyId { get; init; }

    /// <summary>The validated SSE-KMS encryption context in its original encoding, or null.</summary>
    public string? Context { get; init; }

    public bool BucketKeyEnabled { get; init; }

    /// <summary>Whether the request specified the Bucket Key setting. If not, the bucket's setting applies.</summary>
    public bool IsBucketKeySpecified { get; init; }

    /// <summary>The SSE-C key.</summary>
    public CustomerKey? CustomerKey { get; init; }
}

/// <summary>
/// Generates, wraps (encrypts) and unwraps per-object data keys. The wrapping key depends on the mode: a key from <see cref="StoreKeys"/>
/// (a store key) for SSE-S3, a KMS key for SSE-KMS, or the client's key for SSE-C.
/// </summary>
internal sealed class ObjectKeys(StoreKeys storeKeys, EncryptionSettings settings)
{
    /// <summary>The alias of the built-in SSE-KMS key.</summary>
    private const string ManagedKeyId = "alias/aws/s3";

    private static ReadOnlySpan<byte> ETagPurpose => "bleepstore etag 1"u8;

    /// <summary>Generates and wraps a new data key.</summary>
    /// <exception cref="S3Exception">KMS.NotFoundException: the KMS key is not configured.</exception>
    public async ValueTask<ObjectEncryption> CreateAsync(EncryptionRequest requested, CancellationToken cancellationToken)
    {
        var (keyId, wrappingKey) = requested switch
        {
            { Mode: EncryptionMode.SseS3 } => await storeKeys.GetCurrentAsync(cancellationToken),
            { Mode: EncryptionMode.SseC, CustomerKey: { } customer } => ("", customer.Key.ToArray()),
            { Mode: EncryptionMode.SseKms, KeyId: var id }
                => await FindKmsKeyAsync(id ?? GetDefaultKmsKeyId(settings), isNew: true, cancellationToken),
            _ => throw new ArgumentOutOfRangeException(nameof(requested), requested.Mode, "No wrapping key is available for this encryption mode."),
        };
        var dataKey = RandomNumberGenerator.GetBytes(DataKey.SizeBytes);
        var wrapped = KeyEnvelope.Wrap(wrappingKey, dataKey, KeyEnvelope.PurposeOf(requested.Mode, keyId, requested.Context));
        var record = new EncryptionRecord(requested.Mode, wrapped)
        {
            KeyId = keyId,
            Context = requested.Context,
            BucketKeyEnabled = requested.BucketKeyEnabled,
        };
        return new ObjectEncryption(record, new DataKey(dataKey, DeriveETagKey(requested.Mode, wrappingKey)), requested.CustomerKey?.Md5);
    }

    /// <summary>Returns the KMS key for a request that names none.</summary>
    public static string GetDefaultKmsKeyId(EncryptionSettings settings) => settings.KmsKeys.Default?.Id ?? ManagedKeyId;

    /// <summary>Unwraps a record's data key. Returns null if the SSE-C key is incorrect.</summary>
    /// <param name="customerKey">The key from the request. Required for SSE-C.</param>
    /// <exception cref="S3Exception">KMS.NotFoundException: the KMS key is no longer configured.</exception>
    /// <exception cref="InvalidDataException">The record is corrupt.</exception>
    public async ValueTask<DataKey?> TryUnwrapAsync(EncryptionRecord record, CustomerKey? customerKey, CancellationToken cancellationToken)
    {
        var wrappingKey = record.Mode switch
        {
            EncryptionMode.SseS3 => await storeKeys.GetAsync(record.KeyId, cancellationToken),
            EncryptionMode.SseKms => (await FindKmsKeyAsync(record.KeyId, isNew: false, cancellationToken)).Key,
            EncryptionMode.SseC => (customerKey ?? throw new InvalidOperationException("A customer key is required to read an SSE-C object.")).Key.ToArray(),
            _ => throw new InvalidDataException($"Encryption mode {(int)record.Mode} is not supported by this release."),
        };
        var purpose = KeyEnvelope.PurposeOf(record.Mode, record.KeyId, record.Context);
        return KeyEnvelope.TryUnwrap(wrappingKey, record.WrappedKey.Span, purpose) is { } dataKey
            ? new DataKey(dataKey, DeriveETagKey(record.Mode, wrappingKey))
            : record.Mode == EncryptionMode.SseC ? null
            : throw new InvalidDataException(
                $"Failed to unwrap the data key: the current value of key {record.KeyId} differs from the value that was used to wrap the data key.");
    }

    /// <summary>
    /// Unwraps the data key of an SSE-S3 or SSE-KMS object. Returns null for SSE-C or if the wrapping key is unavailable.
    /// </summary>
    /// <exception cref="InvalidDataException">The record is corrupt.</exception>
    public async ValueTask<DataKey?> FindServerManagedAsync(EncryptionRecord record, CancellationToken cancellationToken)
    {
        try
        {
            return record.Mode == EncryptionMode.SseC ? null : await TryUnwrapAsync(record, customerKey: null, cancellationToken);
        }
        catch (Exception e) when (e is S3Exception or RootKeyException)
        {
            return null;
        }
    }

    /// <summary>
    /// Returns whether a KMS key ID names the built-in SSE-KMS key. The built-in key is the store key with ID 1 (see
    /// <see cref="StoreKeys"/>).
    /// </summary>
    public static bool IsManagedKey(string id) => id == ManagedKeyId || id.EndsWith(':' + ManagedKeyId, StringComparison.Ordinal);

    private async ValueTask<(string Id, byte[] Key)> FindKmsKeyAsync(string id, bool isNew, CancellationToken cancellationToken)
    {
        if (settings.KmsKeys.Find(id) is { } key)
        {
            return (id, key.Material.ToArray());
        }

        if (!IsManagedKey(id))
        {
            throw new S3Exception(S3Errors.KMSNotFoundException.WithMessage(
                id.StartsWith("arn:", StringComparison.Ordinal) || Guid.TryParse(id, out _) ? $"Key '{id}' does not exist" : $"Invalid keyId '{id}'"));
        }

        // An object that uses the built-in key records only the alias (alias/aws/s3), not the ID of a store key. To keep such objects
        // readable, the alias must always map to store key 1, even if newer store keys are added.
        if (isNew)
        {
            await storeKeys.GetCurrentAsync(cancellationToken);
        }

        return (id, await storeKeys.GetAsync("1", cancellationToken));
    }

    // Derive the ETag's HMAC key from the wrapping key, not the data key. A retried upload gets a new data key but must produce the same
    // ETag.
    private static byte[]? DeriveETagKey(EncryptionMode mode, byte[] wrappingKey)
        => mode == EncryptionMode.SseS3 ? null : HKDF.Expand(HashAlgorithmName.SHA256, wrappingKey, DataKey.SizeBytes, ETagPurpose.ToArray());
}

using System.Security.Cryptography;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.KeyServices;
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
internal sealed class ObjectKeys(StoreKeys storeKeys, KmsKeyCache protectedKeys, EncryptionSettings settings)
{
    /// <summary>The alias of the built-in SSE-KMS key.</summary>
    private const string ManagedKeyId = "alias/aws/s3";

    private readonly bool _hasRestrictions = settings.KmsKeys.Keys.Any(key => key.IsRestricted);

    private static ReadOnlySpan<byte> ETagPurpose => "bleepstore etag 1"u8;

    /// <summary>Generates and wraps a new data key.</summary>
    /// <param name="accountId">The account that uses the key: the caller's, or the bucket owner's if the server writes the object itself.</param>
    /// <exception cref="S3Exception">The KMS key is not configured, is unavailable, or is restricted to other accounts.</exception>
    public async ValueTask<ObjectEncryption> CreateAsync(
        EncryptionRequest requested,
        string accountId,
        CancellationToken cancellationToken
    )
    {
        var kmsKeyId = requested.KeyId ?? GetDefaultKmsKeyId(settings);
        Authorize(requested.Mode, kmsKeyId, accountId);
        var (keyId, wrappingKey) = requested is { Mode: EncryptionMode.SseC, CustomerKey: { } customer }
            ? ("", customer.Key.ToArray())
            : await GetWrappingKeyAsync(requested.Mode, kmsKeyId, cancellationToken);
        var dataKey = RandomNumberGenerator.GetBytes(DataKey.SizeBytes);
        var wrapped = KeyEnvelope.Wrap(
            wrappingKey,
            dataKey,
            KeyEnvelope.PurposeOf(requested.Mode, keyId, requested.Context)
        );
        var record = new EncryptionRecord(requested.Mode, wrapped)
        {
            KeyId = keyId,
            Context = requested.Context,
            BucketKeyEnabled = requested.BucketKeyEnabled,
        };
        return new ObjectEncryption(
            record,
            new DataKey(dataKey, DeriveETagKey(requested.Mode, wrappingKey)),
            requested.CustomerKey?.Md5
        );
    }

    /// <summary>Returns the KMS key for a request that names none.</summary>
    public static string GetDefaultKmsKeyId(EncryptionSettings settings) =>
        settings.KmsKeys.Default?.Id ?? ManagedKeyId;

    /// <summary>Throws KMS.NotFoundException unless the ID names a configured key or the built-in key.</summary>
    public void RequireKmsKey(string id) => FindKmsKey(id);

    /// <summary>Throws AccessDenied if an object's SSE-KMS key is restricted to other accounts.</summary>
    public void Authorize(EncryptionRecord? record, string accountId)
    {
        if (record is not null)
        {
            Authorize(record.Mode, record.KeyId, accountId);
        }
    }

    /// <summary>Returns false if the record's KMS key is restricted to other accounts.</summary>
    public bool MayUse(EncryptionRecord? record, string accountId) =>
        record is null || MayUse(record.Mode, record.KeyId, accountId);

    /// <summary>Returns the record of an SSE-S3 or SSE-KMS object from another store, with its data key wrapped by this store's key.</summary>
    public async ValueTask<EncryptionRecord> RewrapAsync(
        EncryptionRecord record,
        byte[] dataKey,
        CancellationToken cancellationToken
    )
    {
        var (keyId, key) = await GetWrappingKeyAsync(record.Mode, record.KeyId, cancellationToken);
        return record with
        {
            KeyId = keyId,
            WrappedKey = KeyEnvelope.Wrap(key, dataKey, KeyEnvelope.PurposeOf(record.Mode, keyId, record.Context)),
        };
    }

    /// <summary>Unwraps a record's data key. Returns null if the SSE-C key is incorrect.</summary>
    /// <param name="customerKey">The key from the request. Required for SSE-C.</param>
    /// <exception cref="S3Exception">The KMS key is no longer configured, or its key service denies its use or is unavailable.</exception>
    /// <exception cref="InvalidDataException">The record is corrupt.</exception>
    public async ValueTask<DataKey?> TryUnwrapAsync(
        EncryptionRecord record,
        CustomerKey? customerKey,
        CancellationToken cancellationToken
    )
    {
        var key = record.Mode switch
        {
            EncryptionMode.SseS3 => TryUnwrap(record, await storeKeys.GetAsync(record.KeyId, cancellationToken)),
            EncryptionMode.SseKms => await TryUnwrapKmsAsync(record, cancellationToken),
            EncryptionMode.SseC => TryUnwrap(
                record,
                (customerKey ?? throw new InvalidOperationException("An SSE-C object needs its key.")).Key
            ),
            _ => throw new InvalidDataException(
                $"Encryption mode {(int)record.Mode} is not supported by this release."
            ),
        };
        return key is not null || record.Mode == EncryptionMode.SseC
            ? key
            : throw new InvalidDataException(
                $"Failed to unwrap the data key: the current value of key {record.KeyId} differs from the value that was used to wrap the data key."
            );
    }

    /// <summary>
    /// Unwraps the data key of an SSE-S3 or SSE-KMS object. Returns null for SSE-C, or if the wrapping key is missing or revoked.
    /// </summary>
    /// <exception cref="S3Exception">ServiceUnavailable: the key service has an outage, so the key may well exist.</exception>
    /// <exception cref="InvalidDataException">The record is corrupt.</exception>
    public async ValueTask<DataKey?> FindServerManagedAsync(
        EncryptionRecord record,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return record.Mode == EncryptionMode.SseC
                ? null
                : await TryUnwrapAsync(record, customerKey: null, cancellationToken);
        }
        catch (Exception e)
            when (e is S3Exception { InnerException: not KeyServiceException { IsDenied: false } } or RootKeyException)
        {
            return null;
        }
    }

    /// <summary>
    /// Returns whether a KMS key ID names the built-in SSE-KMS key. The built-in key is the store key with ID 1 (see
    /// <see cref="StoreKeys"/>).
    /// </summary>
    public static bool IsManagedKey(string id) =>
        id == ManagedKeyId || id.EndsWith(':' + ManagedKeyId, StringComparison.Ordinal);

    private static DataKey? TryUnwrap(EncryptionRecord record, ReadOnlySpan<byte> wrappingKey) =>
        KeyEnvelope.TryUnwrap(wrappingKey, record) is { } dataKey
            ? new DataKey(dataKey, DeriveETagKey(record.Mode, wrappingKey))
            : null;

    private bool MayUse(EncryptionMode mode, string keyId, string accountId) =>
        !_hasRestrictions
        || mode != EncryptionMode.SseKms
        || settings.KmsKeys.Find(keyId) is not { IsRestricted: true } key
        || settings.Accounts.Admits(key.Accounts, accountId);

    private void Authorize(EncryptionMode mode, string keyId, string accountId)
    {
        if (!MayUse(mode, keyId, accountId))
        {
            throw new S3Exception(
                S3Errors.AccessDenied.WithMessage($"The account is not allowed to use the KMS key '{keyId}'.")
            );
        }
    }

    // An object that uses the built-in key records only the alias (alias/aws/s3), not the ID of a store key. To keep such objects readable,
    // the alias must always map to store key 1, even if newer store keys are added.
    private async ValueTask<(string Id, byte[] Key)> GetWrappingKeyAsync(
        EncryptionMode mode,
        string kmsKeyId,
        CancellationToken cancellationToken
    ) =>
        mode switch
        {
            EncryptionMode.SseS3 => await storeKeys.GetCurrentAsync(cancellationToken),
            EncryptionMode.SseKms => (
                kmsKeyId,
                FindKmsKey(kmsKeyId) is not { } key
                    ? await storeKeys.GetOrCreateAsync(StoreKeys.FirstId, cancellationToken)
                : key.Material.IsEmpty ? (await protectedKeys.GetAsync(key, mayCreate: true, cancellationToken))[0]
                : key.Material.ToArray()
            ),
            _ => throw new ArgumentOutOfRangeException(
                nameof(mode),
                mode,
                "No wrapping key is available for this encryption mode."
            ),
        };

    // A key has several materials if the operator added its original material after the server had generated some.
    private async ValueTask<DataKey?> TryUnwrapKmsAsync(EncryptionRecord record, CancellationToken cancellationToken)
    {
        if (FindKmsKey(record.KeyId) is not { } key)
        {
            return TryUnwrap(record, await storeKeys.GetAsync("1", cancellationToken));
        }

        var dataKey = key.Material.IsEmpty ? null : TryUnwrap(record, key.Material);
        if (dataKey is not null || key.Service is null)
        {
            return dataKey;
        }

        var materials = await protectedKeys.GetAsync(key, mayCreate: false, cancellationToken);
        if (materials.Length == 0 && key.Material.IsEmpty)
        {
            throw new S3Exception(
                S3Errors.KMSNotFoundException.WithMessage($"The store has no material for key '{key.Id}'.")
            );
        }

        foreach (var material in materials)
        {
            dataKey ??= TryUnwrap(record, material);
        }

        return dataKey
            ?? throw new InvalidDataException(
                $"No material of key {key.Id} unwraps the data key. If its entry once had 'material', add that again and run 'bleepstore key protect'."
            );
    }

    /// <summary>Returns a configured key, or null for the built-in key.</summary>
    private KmsKey? FindKmsKey(string id) =>
        settings.KmsKeys.Find(id)
        ?? (
            IsManagedKey(id)
                ? null
                : throw new S3Exception(
                    S3Errors.KMSNotFoundException.WithMessage(
                        id.StartsWith("arn:", StringComparison.Ordinal) || Guid.TryParse(id, out _)
                            ? $"Key '{id}' does not exist"
                            : $"Invalid keyId '{id}'"
                    )
                )
        );

    // Derive the ETag's HMAC key from the wrapping key, not the data key. A retried upload gets a new data key but must produce the same
    // ETag.
    private static byte[]? DeriveETagKey(EncryptionMode mode, ReadOnlySpan<byte> wrappingKey)
    {
        if (mode == EncryptionMode.SseS3)
        {
            return null;
        }

        var key = new byte[DataKey.SizeBytes];
        HKDF.Expand(HashAlgorithmName.SHA256, wrappingKey, key, ETagPurpose);
        return key;
    }
}

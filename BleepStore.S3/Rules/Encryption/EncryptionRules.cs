using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Wire.Checksums;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Rules.Encryption;

/// <summary>
/// Selects the encryption mode and key from request headers, bucket defaults and stored records. Completes synchronously when no encryption applies.
/// </summary>
internal sealed class EncryptionRules(
    ObjectKeys keys,
    IKmsPermissions permissions,
    EncryptionSettings settings,
    IMetadataStore metadata
)
{
    private static readonly EncryptionRequest SseS3Request = new(EncryptionMode.SseS3);

    /// <summary>Selects the encryption for a new object or upload. Returns null for plaintext.</summary>
    /// <exception cref="S3Exception">The encryption parameters are invalid.</exception>
    public ValueTask<ObjectEncryption?> ForWriteAsync(S3Request request, CancellationToken cancellationToken) =>
        ResolveRequest(request) is { } requested
            ? CreateAsync(request, requested, cancellationToken)
            : ValueTask.FromResult<ObjectEncryption?>(null);

    /// <summary>
    /// Selects the encryption for a copy. As in AWS, the source's settings are not inherited. However, a copy of an encrypted source is
    /// never plaintext: it uses SSE-S3 if the request, the bucket and the server specify no encryption.
    /// </summary>
    /// <exception cref="S3Exception">The encryption parameters are invalid.</exception>
    public ValueTask<ObjectEncryption?> ForCopyAsync(
        S3Request request,
        ObjectRecord source,
        CancellationToken cancellationToken
    ) =>
        (ResolveRequest(request) ?? (source.Encryption is null ? null : SseS3Request)) is { } requested
            ? CreateAsync(request, requested, cancellationToken)
            : ValueTask.FromResult<ObjectEncryption?>(null);

    /// <summary>
    /// S3 rejects a copy of an object onto itself unless something changes. This method returns true if the encryption counts as changed.
    /// That is the case if the request or the bucket specifies encryption, or if the source uses SSE-KMS or SSE-C. The old and new settings
    /// are not compared.
    /// </summary>
    public static bool MayChangeEncryption(S3Request request, ObjectRecord source) =>
        request.Header(EncryptionHeaders.Algorithm) is not null
        || request.Header(EncryptionHeaders.CustomerAlgorithm) is not null
        || source.Encryption is { Mode: not EncryptionMode.SseS3 }
        || EncryptionConfiguration.Document.Find(request.Bucket) is not null;

    /// <summary>Resolves the decryption key for reading an object. Returns null if the object is unencrypted.</summary>
    /// <exception cref="S3Exception">The SSE-C key is missing, incorrect or not applicable.</exception>
    public async ValueTask<ObjectEncryption?> ForReadAsync(
        S3Request request,
        ObjectRecord record,
        CancellationToken cancellationToken
    )
    {
        EncryptionHeaders.RejectWriteHeaders(request.Header);
        await AuthorizeReadAsync(request, request.Bucket, record, cancellationToken);
        return await OpenAsync(
            record.Encryption,
            EncryptionHeaders.ReadDecryptionKey(request.Header, IsSecure(request)),
            cancellationToken
        );
    }

    /// <summary>
    /// Like <see cref="ForReadAsync"/>, but returns null for SSE-KMS. Clients send HeadObject while they list and delete, which must work
    /// without the key service.
    /// </summary>
    public async ValueTask<ObjectEncryption?> ForHeadAsync(
        S3Request request,
        ObjectRecord record,
        CancellationToken cancellationToken
    )
    {
        if (record.Encryption?.Mode != EncryptionMode.SseKms)
        {
            return await ForReadAsync(request, record, cancellationToken);
        }

        // As in AWS, the checksum of the plaintext requires the permission to use the key.
        EncryptionHeaders.RejectWriteHeaders(request.Header);
        if (request.Header("x-amz-checksum-mode") is not null)
        {
            await AuthorizeReadAsync(request, request.Bucket, record, cancellationToken);
        }

        return await OpenAsync(
            record: null,
            EncryptionHeaders.ReadDecryptionKey(request.Header, IsSecure(request)),
            cancellationToken
        );
    }

    /// <summary>Resolves the decryption key for a copy source. Returns null if the source is unencrypted.</summary>
    /// <exception cref="S3Exception">The SSE-C key is missing, incorrect or not applicable.</exception>
    public async ValueTask<ObjectEncryption?> ForSourceAsync(
        S3Request request,
        ObjectRecord source,
        CancellationToken cancellationToken
    )
    {
        await AuthorizeReadAsync(request, request.SourceBucket, source, cancellationToken);
        return await OpenAsync(
            source.Encryption,
            EncryptionHeaders.ReadSourceKey(request.Header, IsSecure(request)),
            cancellationToken
        );
    }

    /// <summary>Throws AccessDenied if the caller may not decrypt with an object's SSE-KMS key.</summary>
    public ValueTask AuthorizeReadAsync(
        S3Request request,
        BucketRecord bucket,
        ObjectRecord record,
        CancellationToken cancellationToken
    )
    {
        keys.Authorize(record.Encryption, request.CallerId);
        return permissions.RequireAsync(
            request,
            IKmsPermissions.Decrypt,
            bucket,
            record.Key,
            record.Encryption,
            cancellationToken
        );
    }

    /// <summary>Throws AccessDenied if a policy denies the caller the SSE-KMS key of a new object in the request's bucket.</summary>
    public ValueTask AuthorizeWriteAsync(
        S3Request request,
        string key,
        EncryptionRecord? record,
        CancellationToken cancellationToken
    ) =>
        permissions.RequireAsync(
            request,
            IKmsPermissions.GenerateDataKey,
            request.Bucket,
            key,
            record,
            cancellationToken
        );

    /// <summary>Resolves the encryption that a part inherits from its upload. Returns null for plaintext.</summary>
    /// <exception cref="S3Exception">The request's SSE-C key does not match the upload.</exception>
    public async ValueTask<ObjectEncryption?> ForPartAsync(
        S3Request request,
        UploadRecord upload,
        CancellationToken cancellationToken
    )
    {
        EncryptionHeaders.RejectWriteHeaders(request.Header);
        var customerKey = EncryptionHeaders.ReadCustomerKey(request.Header, IsSecure(request));
        RejectBlocked(request, customerKey);
        keys.Authorize(upload.Encryption, request.CallerId);
        await AuthorizeWriteAsync(request, request.Key, upload.Encryption, cancellationToken);
        await permissions.RequireAsync(
            request,
            IKmsPermissions.Decrypt,
            request.Bucket,
            request.Key,
            upload.Encryption,
            cancellationToken
        );
        return upload.Encryption is null && customerKey is null
            ? null
            : await OpenUploadAsync(upload.Encryption, customerKey, cancellationToken);
    }

    /// <summary>
    /// Validates the SSE-C key for CompleteMultipartUpload. As in AWS, the key is required only if the upload specifies a checksum algorithm.
    /// Returns the data key if the request has the SSE-C key.
    /// </summary>
    /// <exception cref="S3Exception">The key is incorrect, or is required but missing.</exception>
    public async ValueTask<DataKey?> CheckCompletionAsync(
        S3Request request,
        UploadRecord upload,
        CancellationToken cancellationToken
    )
    {
        EncryptionHeaders.RejectWriteHeaders(request.Header, mayRepeat: upload.Encryption);
        if (EncryptionHeaders.ReadCustomerKey(request.Header, IsSecure(request)) is { } customerKey)
        {
            return (await OpenUploadAsync(upload.Encryption, customerKey, cancellationToken))?.Key;
        }

        // The checksums of the parts are sealed, so comparing them with that of the object takes the key too.
        var hasChecksum =
            upload.ChecksumAlgorithm != 0
            || ChecksumAlgorithms.HeaderNames.Any(name => request.Header(name) is not null);
        return hasChecksum && upload.Encryption is { Mode: EncryptionMode.SseC } ? throw KeyMissing() : null;
    }

    /// <summary>Returns the record to store, which has <see cref="SealedChecksums"/> if it uses SSE-C.</summary>
    public async ValueTask<ObjectRecord> SealAsync(
        ObjectRecord record,
        DataKey? key,
        CancellationToken cancellationToken
    ) =>
        key is not null && await SealsAsync(record.Encryption, cancellationToken)
            ? record with
            {
                Checksum = record.Checksum.Seal(key),
            }
            : record;

    /// <inheritdoc cref="SealAsync(ObjectRecord, DataKey?, CancellationToken)"/>
    public async ValueTask<PartRecord> SealAsync(PartRecord part, DataKey? key, CancellationToken cancellationToken) =>
        key is not null && await SealsAsync(part.Encryption, cancellationToken)
            ? part with
            {
                Checksum = part.Checksum.Seal(key),
                WholeChecksum = part.WholeChecksum.Seal(key),
            }
            : part;

    /// <summary>
    /// Returns whether a request may see the checksums of an upload's plaintext, which can identify its content. That takes the upload's SSE-C
    /// key, or the permission to use its KMS key. No key service is contacted. The data key is that of an SSE-C upload.
    /// </summary>
    public async ValueTask<(bool IsAllowed, DataKey? Key)> MayShowChecksumsAsync(
        S3Request request,
        UploadRecord upload,
        CancellationToken cancellationToken
    )
    {
        try
        {
            keys.Authorize(upload.Encryption, request.CallerId);
            await permissions.RequireAsync(
                request,
                IKmsPermissions.Decrypt,
                request.Bucket,
                request.Key,
                upload.Encryption,
                cancellationToken
            );
            if (upload.Encryption is { Mode: EncryptionMode.SseC })
            {
                var customerKey = EncryptionHeaders.ReadListingKey(request.Header, IsSecure(request));
                return (true, (await OpenUploadAsync(upload.Encryption, customerKey, cancellationToken))?.Key);
            }

            return (true, null);
        }
        catch (S3Exception e) when (e.Error.Status < StatusCodes.Status500InternalServerError)
        {
            return (false, null);
        }
    }

    // Release 0.9.0 would send a sealed checksum to its clients.
    private async ValueTask<bool> SealsAsync(EncryptionRecord? record, CancellationToken cancellationToken) =>
        record is { Mode: EncryptionMode.SseC }
        && await ServerFeatures.FindOldServerAsync(metadata, ServerFeatures.SafeDefaults, cancellationToken) is null;

    private bool IsSecure(S3Request request) => request.Incoming.IsTls || settings.AllowsCustomerKeysOverHttp;

    /// <summary>
    /// Applies the bucket's default encryption to an object that the server writes itself, such as an access log. Returns null for
    /// plaintext.
    /// </summary>
    public ValueTask<ObjectEncryption?> ForBucketAsync(BucketRecord bucket, CancellationToken cancellationToken) =>
        GetBucketDefault(bucket) is { } requested
            ? CreateAsync(requested, bucket.OwnerId, cancellationToken)
            : ValueTask.FromResult<ObjectEncryption?>(null);

    /// <summary>Returns whether a record has the mode and key that <see cref="ForBucketAsync"/> selects.</summary>
    public bool IsBucketDefault(BucketRecord bucket, EncryptionRecord? record) =>
        GetBucketDefault(bucket) is { } requested
        && requested.Mode == record?.Mode
        && (
            record.Mode == EncryptionMode.SseS3
            || record.KeyId == (requested.KeyId ?? ObjectKeys.GetDefaultKmsKeyId(settings))
        );

    private EncryptionRequest? GetBucketDefault(BucketRecord bucket) =>
        EncryptionConfiguration.Document.Find(bucket) is { } bucketDefault ? FromConfiguration(bucketDefault)
        : settings.EncryptsByDefault ? SseS3Request
        : null;

    private EncryptionRequest? ResolveRequest(S3Request request)
    {
        var fromHeaders = EncryptionHeaders.Read(request.Header, IsSecure(request));
        var bucketDefault = EncryptionConfiguration.Document.Find(request.Bucket);
        RejectBlocked(request, fromHeaders?.CustomerKey);
        return fromHeaders switch
        {
            null => bucketDefault is not null ? FromConfiguration(bucketDefault)
            : settings.EncryptsByDefault ? SseS3Request
            : null,
            { Mode: EncryptionMode.SseKms, IsBucketKeySpecified: false } => fromHeaders with
            {
                BucketKeyEnabled = bucketDefault?.BucketKeyEnabled ?? false,
            },
            _ => fromHeaders,
        };
    }

    // A bucket's encryption configuration can block SSE-C. The block applies only to writes, so existing SSE-C objects remain readable.
    private static void RejectBlocked(S3Request request, CustomerKey? customerKey)
    {
        if (
            customerKey is not null
            && EncryptionConfiguration.Document.Find(request.Bucket) is { BlocksCustomerKeys: true }
        )
        {
            throw new S3Exception(
                S3Errors.AccessDenied.WithMessage(
                    "This bucket blocks uploads that use Server Side Encryption with Customer provided keys (SSE-C)."
                )
            );
        }
    }

    private static EncryptionRequest FromConfiguration(EncryptionConfiguration configuration) =>
        configuration.Algorithm == EncryptionConfiguration.Kms
            ? new EncryptionRequest(EncryptionMode.SseKms)
            {
                KeyId = configuration.KeyId,
                BucketKeyEnabled = configuration.BucketKeyEnabled ?? false,
            }
            : SseS3Request;

    private async ValueTask<ObjectEncryption?> CreateAsync(
        S3Request request,
        EncryptionRequest requested,
        CancellationToken cancellationToken
    )
    {
        var created = await keys.CreateAsync(requested, request.CallerId, cancellationToken);
        await AuthorizeWriteAsync(request, request.Key, created.Record, cancellationToken);
        return created;
    }

    private async ValueTask<ObjectEncryption?> CreateAsync(
        EncryptionRequest requested,
        string accountId,
        CancellationToken cancellationToken
    ) => await keys.CreateAsync(requested, accountId, cancellationToken);

    private ValueTask<ObjectEncryption?> OpenAsync(
        EncryptionRecord? record,
        CustomerKey? customerKey,
        CancellationToken cancellationToken
    ) =>
        (record, customerKey) switch
        {
            (null, null) => ValueTask.FromResult<ObjectEncryption?>(null),
            ({ Mode: EncryptionMode.SseC }, null) => throw KeyMissing(),
            (null or { Mode: not EncryptionMode.SseC }, not null) => throw new S3Exception(
                S3Errors.InvalidRequest.WithMessage("The encryption parameters are not applicable to this object.")
            ),
            _ => OpenAsync(
                record,
                customerKey,
                S3Errors.AccessDenied.WithMessage(
                    "Requests specifying Server Side Encryption with Customer provided keys must provide the correct secret key."
                ),
                cancellationToken
            ),
        };

    private static S3Exception KeyMissing() =>
        new(
            S3Errors.InvalidRequest.WithMessage(
                "The object was stored using a form of Server Side Encryption. The correct parameters must be provided to retrieve the object."
            )
        );

    private ValueTask<ObjectEncryption?> OpenUploadAsync(
        EncryptionRecord? record,
        CustomerKey? customerKey,
        CancellationToken cancellationToken
    ) =>
        record?.Mode == EncryptionMode.SseC != customerKey is not null
            ? throw new S3Exception(
                S3Errors.InvalidRequest.WithMessage(
                    "The multipart upload initiate requested encryption. Subsequent part requests must include the appropriate encryption parameters."
                )
            )
            : OpenAsync(
                record!,
                customerKey,
                S3Errors.InvalidRequest.WithMessage(
                    "The provided encryption parameters did not match the ones used originally."
                ),
                cancellationToken
            );

    private async ValueTask<ObjectEncryption?> OpenAsync(
        EncryptionRecord record,
        CustomerKey? customerKey,
        S3Error wrongKey,
        CancellationToken cancellationToken
    ) =>
        await keys.TryUnwrapAsync(record, customerKey, cancellationToken) is { } key
            ? new ObjectEncryption(record, key, customerKey?.Md5)
            : throw new S3Exception(wrongKey);
}

/// <summary>Adds server-side encryption headers to responses.</summary>
internal static class EncryptionResponseExtensions
{
    /// <summary>Adds the encryption headers, including those for SSE-C.</summary>
    public static S3Response WithEncryption(this S3Response response, ObjectEncryption? encryption) =>
        encryption is null || response.Error is not null
            ? response
            : response
                .WithEncryption(encryption.Record)
                .With(
                    EncryptionHeaders.CustomerAlgorithm,
                    encryption.CustomerKeyMd5 is null ? null : EncryptionHeaders.SseS3
                )
                .With(EncryptionHeaders.CustomerKeyMd5, encryption.CustomerKeyMd5);

    /// <summary>Adds the SSE-S3 or SSE-KMS headers.</summary>
    public static S3Response WithEncryption(this S3Response response, EncryptionRecord? record) =>
        record?.Mode switch
        {
            EncryptionMode.SseS3 => response.With(EncryptionHeaders.Algorithm, EncryptionHeaders.SseS3),
            EncryptionMode.SseKms => response
                .With(EncryptionHeaders.Algorithm, EncryptionHeaders.SseKms)
                .With(EncryptionHeaders.KmsKeyId, record.KeyId)
                .With(EncryptionHeaders.BucketKeyEnabled, record.BucketKeyEnabled ? "true" : null),
            _ => response,
        };

    /// <summary>Adds the encryption headers and the encryption context. Only responses to writes include the context.</summary>
    public static S3Response WithNewEncryption(this S3Response response, ObjectEncryption? encryption) =>
        response
            .WithEncryption(encryption)
            .With(EncryptionHeaders.Context, response.Error is null ? encryption?.Record.Context : null);
}

using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.KeyServices;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups.Buckets;

/// <summary>Makes sure that this store can decrypt a restored object, and encrypts a plain one as its destination requires.</summary>
internal sealed class RestoreKeys(
    ObjectKeys keys,
    EncryptionRules rules,
    EncryptionSettings settings,
    RootKey rootKey,
    IMetadataStore metadata
)
{
    /// <summary>Returns the snapshot's root key if it is not this store's, and the target carries it in a form that this store can open.</summary>
    public async Task<RootKey?> FindCarriedAsync(SnapshotBucket source, CancellationToken cancellationToken)
    {
        if (source.Manifest.RootKeyId is not { } id || rootKey.Includes(id))
        {
            return null;
        }

        var root = await metadata.SearchCredentialsAsync(static key => key.IsStoreRoot, cancellationToken);
        var secret = SnapshotRootKey.FindSecret(root, rootKey);
        return await new CarriedKeys(source.Repository).FindAsync(id, secret, cancellationToken);
    }

    /// <summary>Returns a new data key if a version is plain and its destination has a default encryption.</summary>
    /// <exception cref="BackupTargetException">The bucket's key is unavailable.</exception>
    public async Task<ObjectEncryption?> CreateDefaultAsync(
        ObjectRecord version,
        BucketRecord bucket,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return version is { Encryption: null, IsDeleteMarker: false }
                ? await rules.ForBucketAsync(bucket, cancellationToken)
                : null;
        }
        catch (S3Exception e)
        {
            throw new BackupTargetException(
                $"Failed to apply the default encryption of bucket {bucket.Name}. {e.Message}",
                e
            );
        }
    }

    /// <summary>Returns whether the restore of a version gives it the encryption that a stored copy has.</summary>
    public bool KeepsEncryption(ObjectRecord copy, ObjectRecord version, BucketRecord bucket) =>
        version.Encryption switch
        {
            null => copy.Encryption is null || rules.IsBucketDefault(bucket, copy.Encryption),

            // The server does not store SSE-C keys, so only identical records are known to have the same key.
            { Mode: EncryptionMode.SseC } => copy.Encryption == version.Encryption,
            { Mode: EncryptionMode.SseS3 } => copy.Encryption?.Mode == EncryptionMode.SseS3,
            var kms => (kms.Mode, kms.KeyId) == (copy.Encryption?.Mode, copy.Encryption?.KeyId),
        };

    /// <summary>
    /// Returns the encryption record to store. The record contains the object's data key in wrapped (encrypted) form. If this store's
    /// current keys cannot unwrap it, the data key is unwrapped with a key from the snapshot and rewrapped with this store's key.
    /// </summary>
    /// <exception cref="InvalidDataException">The required root key or KMS key is missing or revoked.</exception>
    /// <exception cref="BackupTargetException">A key service has an outage.</exception>
    public async Task<EncryptionRecord?> ImportAsync(
        EncryptionRecord? record,
        SnapshotBucket source,
        bool isDryRun,
        CancellationToken cancellationToken
    )
    {
        if (record is null or { Mode: EncryptionMode.SseC } || await CanOpenAsync(record, cancellationToken))
        {
            return record;
        }

        var dataKey = (await ListWrappingKeysAsync(record, source, cancellationToken))
            .Select(key => KeyEnvelope.TryUnwrap(key, record))
            .FirstOrDefault(key => key is not null)
            ?? throw new InvalidDataException(
                "its encryption key is unavailable; add the original key to encryption.kms.keys"
            );
        try
        {
            return isDryRun ? record : await keys.RewrapAsync(record, dataKey, cancellationToken);
        }
        catch (S3Exception e) when (e.InnerException is KeyServiceException { IsDenied: true } denial)
        {
            throw new InvalidDataException($"its encryption key is unavailable. {denial.Message}", e);
        }
    }

    private static async Task<byte[]> UnwrapAsync(
        ProtectedKey key,
        KeyProtector service,
        SnapshotBucket source,
        CancellationToken cancellationToken
    )
    {
        try
        {
#pragma warning disable VSTHRD011 // The factory only queues work to the thread pool, so it cannot deadlock.
            var unwrap = new Lazy<Task<byte[]>>(() =>
                Task.Run(() => service.UnwrapAsync(key, source.Manifest.StoreId, cancellationToken), cancellationToken)
            );
#pragma warning restore VSTHRD011
            return await source.Unwrapped.GetOrAdd(key, unwrap).Value;
        }
        catch (KeyServiceException e)
        {
            throw e.IsDenied
                ? new InvalidDataException($"its encryption key is unavailable. {e.Message}", e)
                : new BackupTargetException($"{e.Message} Run the restore again when the key service is available.", e);
        }
    }

    private async Task<IEnumerable<byte[]>> ListWrappingKeysAsync(
        EncryptionRecord record,
        SnapshotBucket source,
        CancellationToken cancellationToken
    )
    {
        var unwrapped = new List<byte[]>();
        if (
            record.Mode == EncryptionMode.SseKms
            && settings.KmsKeys.Find(record.KeyId) is { Service: { } service } kmsKey
        )
        {
            foreach (var key in source.Keys.ListMaterial(kmsKey))
            {
                unwrapped.Add(await UnwrapAsync(key, service, source, cancellationToken));
            }

            return unwrapped;
        }

        if (settings.RootKeyService is { } rootService)
        {
            foreach (var key in source.Keys.Roots)
            {
                unwrapped.Add(await UnwrapAsync(key, rootService, source, cancellationToken));
            }
        }

        return source.StoreKeys.Where(StoreKeys.IsStoreKey).Select(key => Unwrap(key, source, unwrapped));
    }

    private async Task<bool> CanOpenAsync(EncryptionRecord record, CancellationToken cancellationToken)
    {
        try
        {
            return await keys.FindServerManagedAsync(record, cancellationToken) is not null;
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }

    private byte[] Unwrap(StoreKeyRecord key, SnapshotBucket source, List<byte[]> protectedRoots)
    {
        var manifest = source.Manifest;
        try
        {
            var sourceKey = protectedRoots
                .Select(RootKey.FromService)
                .Append(source.SavedKey)
                .OfType<RootKey>()
                .FirstOrDefault(root => root.Includes(RootKey.IdOf(key.WrappedKey.Span)))
                ?? (manifest.RootKey is { } hex ? RootKey.Parse(hex, "the snapshot") : rootKey);
            return sourceKey.Unwrap(key.WrappedKey.Span, StoreKeys.ContextOf(key.Id));
        }
        catch (RootKeyException e)
        {
            throw new InvalidDataException(
                $"its encryption key is unavailable; the restore needs the root key {manifest.RootKeyId} (pass --root-key FILE) "
                    + "or the KMS key that encrypted the object",
                e
            );
        }
    }
}

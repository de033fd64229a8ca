using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Encryption;

namespace BleepStore.Transfer.Backups.Buckets;

/// <summary>Makes sure that this store can decrypt a restored object.</summary>
internal sealed class RestoreKeys(ObjectKeys keys, StoreKeys storeKeys, RootKey rootKey)
{
    /// <summary>
    /// Returns the encryption record to store. The record contains the object's data key in wrapped (encrypted) form. If this store's
    /// current keys cannot unwrap it, the data key is unwrapped with a key from the snapshot and rewrapped with this store's SSE-S3 key.
    /// </summary>
    /// <exception cref="InvalidDataException">The required root key or KMS key is unavailable.</exception>
    public async Task<EncryptionRecord?> ImportAsync(EncryptionRecord? record, SnapshotBucket source, bool isDryRun, CancellationToken cancellationToken)
    {
        if (record is null or { Mode: EncryptionMode.SseC } || await CanOpenAsync(record, cancellationToken))
        {
            return record;
        }

        var purpose = KeyEnvelope.PurposeOf(record.Mode, record.KeyId, record.Context);
        var dataKey = source.StoreKeys
            .Select(key => KeyEnvelope.TryUnwrap(Unwrap(key, source.Manifest), record.WrappedKey.Span, purpose))
            .FirstOrDefault(key => key is not null)
            ?? throw new InvalidDataException("its encryption key is unavailable; add the original key to encryption.kms.keys");
        if (isDryRun)
        {
            return record;
        }

        var (id, storeKey) = await storeKeys.GetCurrentAsync(cancellationToken);
        var keyId = record.Mode == EncryptionMode.SseS3 ? id : record.KeyId;
        return record with { KeyId = keyId, WrappedKey = KeyEnvelope.Wrap(storeKey, dataKey, KeyEnvelope.PurposeOf(record.Mode, keyId, record.Context)) };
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

    private byte[] Unwrap(StoreKeyRecord key, SnapshotManifest manifest)
    {
        try
        {
            return (manifest.RootKey is { } hex ? RootKey.Parse(hex, "the snapshot") : rootKey).Unwrap(key.WrappedKey.Span, StoreKeys.ContextOf(key.Id));
        }
        catch (RootKeyException e)
        {
            throw new InvalidDataException(
                $"its encryption key is unavailable; the restore needs the root key {manifest.RootKeyId} or the KMS key that encrypted the object", e);
        }
    }
}

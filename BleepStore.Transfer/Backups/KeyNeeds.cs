using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;
using BleepStore.S3.KeyServices;
using BleepStore.S3.Rules.Encryption;

namespace BleepStore.Transfer.Backups;

/// <summary>The keys that the versions and uploads of a snapshot need.</summary>
internal sealed class KeyNeeds
{
    /// <summary>True if an object uses SSE-S3 or the built-in SSE-KMS key.</summary>
    public bool NeedsRootKey { get; private set; }

    /// <summary>One record of each other SSE-KMS key, on which its material can be tested, by the key's resource name.</summary>
    public Dictionary<string, EncryptionRecord> KmsKeys { get; } = new(StringComparer.Ordinal);

    public void Observe(SnapshotRow row)
    {
        switch (row.Record)
        {
            case ObjectRecord { Encryption: { } record }:
                Add(record);
                break;
            case UploadRecord { Encryption: { } record }:
                Add(record);
                break;
        }
    }

    /// <summary>Describes each needed SSE-KMS key that the given keys cannot provide. Asks their key services.</summary>
    /// <param name="snapshot">Holds the material that key services have wrapped.</param>
    public async Task<List<string>> ListMissingAsync(
        KmsKeyRing keys,
        BackupKeys snapshot,
        CancellationToken cancellationToken
    )
    {
        var problems = new List<string>();
        foreach (var (name, record) in KmsKeys)
        {
            if (await FindProblemAsync(keys.Find(name), record, snapshot, cancellationToken) is { } problem)
            {
                problems.Add($"Objects need KMS key {name}, {problem}");
            }
        }

        return problems;
    }

    private static async Task<string?> FindProblemAsync(
        KmsKey? key,
        EncryptionRecord record,
        BackupKeys snapshot,
        CancellationToken cancellationToken
    )
    {
        if (key is null)
        {
            return "which is missing from encryption.kms.keys.";
        }

        if (!key.Material.IsEmpty && KeyEnvelope.Opens(key.Material, record))
        {
            return null;
        }

        try
        {
            foreach (var wrapped in key.Service is null ? [] : snapshot.Protected.ListMaterial(key))
            {
                if (
                    KeyEnvelope.Opens(
                        await key.Service!.UnwrapAsync(wrapped, snapshot.Manifest.StoreId, cancellationToken),
                        record
                    )
                )
                {
                    return null;
                }
            }
        }
        catch (KeyServiceException e)
        {
            return $"which its key service did not unwrap. {e.Message}";
        }

        return "whose original material is missing from encryption.kms.keys.";
    }

    private void Add(EncryptionRecord record)
    {
        if (record.Mode == EncryptionMode.SseKms && !ObjectKeys.IsManagedKey(record.KeyId))
        {
            KmsKeys.TryAdd(KmsKeyRing.ResourceOf(record.KeyId), record);
        }
        else if (record.Mode != EncryptionMode.SseC)
        {
            NeedsRootKey = true;
        }
    }
}

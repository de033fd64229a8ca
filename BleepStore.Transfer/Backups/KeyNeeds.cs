using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;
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

    public void UnionWith(KeyNeeds other)
    {
        NeedsRootKey |= other.NeedsRootKey;
        foreach (var (name, record) in other.KmsKeys)
        {
            KmsKeys.TryAdd(name, record);
        }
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

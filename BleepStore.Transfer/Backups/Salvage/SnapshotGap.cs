using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;

namespace BleepStore.Transfer.Backups.Salvage;

/// <summary>Consecutive damaged chunks. Rows are sorted, so their neighbors tell what they held.</summary>
/// <param name="Before">The last entry before the gap, or null at the start of the snapshot.</param>
/// <param name="After">The first entry after the gap.</param>
internal sealed record SnapshotGap(MetadataChunk[] Chunks, SnapshotRow? Before, SnapshotRow After)
{
    /// <summary>Keys and identities precede the first bucket.</summary>
    public bool MayHoldIdentities => SnapshotEntry.BucketOf(Before) is null;

    /// <summary>Names the files and the range of records that are lost.</summary>
    /// <param name="buckets">Bucket names by ID.</param>
    public Finding ToFinding(IReadOnlyDictionary<long, string> buckets)
    {
        var files = Chunks.Length == 1 ? $"{Chunks[0].File} is" : $"{Chunks.Length} files from {Chunks[0].File} on are";
        return new Finding(
            FindingKind.RecordMissing,
            ObjectLocation.Unknown,
            $"{files} missing or corrupt; not restored: everything between {Describe(Before, buckets)} and {Describe(After, buckets)}"
        );
    }

    private static string Describe(SnapshotRow? row, IReadOnlyDictionary<long, string> buckets) =>
        row?.Record switch
        {
            null => "the start of the snapshot",
            SnapshotNumbers => "the end of the snapshot",
            BucketRecord bucket => $"the start of bucket {bucket.Name}",
            ObjectRecord => SnapshotCheck.GetLocation(row, buckets).ToString(),
            UploadRecord upload =>
                $"the incomplete upload of {new ObjectLocation(buckets.GetValueOrDefault(upload.BucketId), upload.Key)}",
            CredentialRecord key => $"access key {key.AccessKey}",
            AccountRecord account => $"account {account.Id}",
            IdentityRecord identity => $"identity '{identity.Name}' of account {identity.AccountId}",
            _ => "the encryption keys",
        };
}

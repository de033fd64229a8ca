using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.Transfer.Backups.Salvage;

/// <summary>A bucket whose objects have survived, but whose own record has not.</summary>
internal sealed class LostBucket(long id)
{
    private bool _hasVersions;
    private bool _hasLocks;

    /// <summary>Null only while the survey runs.</summary>
    public string? Name { get; set; }

    public void Observe(SnapshotRow row)
    {
        var objectLock = (row.Record as ObjectRecord)?.Lock ?? ((UploadRecord)row.Record).Lock;
        _hasLocks |= objectLock != ObjectLock.None;
        _hasVersions |= row is { Kind: SnapshotRowKind.Version } or { Record: ObjectRecord { IsNull: false } };
    }

    /// <summary>Returns a bucket that only its owner's root user can use. The lost policy may have denied what other policies allow.</summary>
    public BucketRecord CreateClosed(string name, string ownerId, string region, DateTimeOffset now)
    {
        var policy = $$$"""
            {"Version":"2012-10-17","Statement":[{"Sid":"ClosedByRestore","Effect":"Deny","Principal":"*","Action":"s3:*",
            "Condition":{"StringNotEquals":{"aws:PrincipalType":"Account"}},"Resource":["arn:aws:s3:::{{{name}}}","arn:aws:s3:::{{{name}}}/*"]}]}
            """;
        var bucket = new BucketRecord
        {
            BucketId = id,
            Name = name,
            Region = region,
            OwnerId = ownerId,
            CreatedAt = now,
            Acl = CannedAcl.Private(ownerId),
            Versioning = _hasVersions || _hasLocks ? VersioningState.Enabled : VersioningState.Unversioned,
            ObjectLockEnabled = _hasLocks,
        };
        return bucket with { Configurations = bucket.Configurations.Add(BucketAccess.PolicyName, policy) };
    }

    public Finding ToFinding() =>
        new(
            FindingKind.RecordMissing,
            new ObjectLocation(Name, Key: null),
            "the bucket's owner and settings are lost; its objects get private ACLs, and a re-created bucket has a policy that admits only the root user"
        );
}

using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Copies;

namespace BleepStore.Transfer.Backups.Buckets;

/// <summary>Adapts the ACLs of a bucket restore, and runs its <see cref="AccessReview"/>. Thread-safe.</summary>
internal sealed class RestoreReview
{
    private const string KmsExposure =
        "MinIO mode would serve SSE-KMS versions to anonymous clients, which the original server may have refused.";

    private readonly AclAdapter _acls;
    private readonly AccessScope _destination;
    private readonly AccessReview _review;
    private readonly PublicAccess _access;
    private readonly bool _isReplacement;

    /// <summary>Starts a review.</summary>
    /// <param name="bucket">The destination, which a dry run only predicts.</param>
    /// <param name="isSameStore">False if the snapshot is another store's, whose <c>server.public_acls</c> is unknown.</param>
    public RestoreReview(
        AclAdapter acls,
        SnapshotBucket snapshot,
        BucketRecord bucket,
        bool isSameStore,
        AccessFinding[] principals,
        DateTimeOffset now
    )
    {
        var source = snapshot.Record;
        _acls = acls;
        _isReplacement = snapshot.IsReplacement;
        _destination = acls.ScopeOf(bucket) with
        {
            SourceOwnerId = source.OwnerId,
            ResetsAcls = snapshot.IsReplacement || bucket.OwnerId != source.OwnerId,
            HasBlockOfSource = HasBlockOfSource(source, bucket),
        };
        var before = new AccessScope(source, isSameStore && _destination.IgnoresPublicAcls);
        var findings = principals.Where(finding => !isSameStore || finding.Kind != AccessFindingKind.AllowByName);
        _review = new AccessReview(before, _destination, findings, now);
        _access = new PublicAccess(_destination, bucket.OwnerId, now);
    }

    /// <summary>True for the original bucket, whose current settings are the operator's choice, and if the operator accepts an exposure.</summary>
    public required bool AllowsExposure { get; init; }

    /// <summary>True if this server runs in MinIO mode, and the snapshot is that of another store, whose mode is unknown.</summary>
    public required bool MayPublishKmsObjects { get; init; }

    /// <summary>Returns false, and counts the version, if its copy would give the public more access than the snapshot did.</summary>
    public bool Admit(ObjectRecord version, AdaptedAcl copy, bool isCurrent)
    {
        if (AllowsExposure)
        {
            return true;
        }

        var exposures = _review.ListExposures(version, copy.Acl, isCurrent, becomesCurrent: isCurrent);
        if (MayPublishKmsObjects && version.Encryption?.Mode == EncryptionMode.SseKms)
        {
            var access = _access.Find(version with { Acl = copy.Acl }, isCurrent);
            if (access.HasFlag(PublicThrough.Policy) || access.HasFlag(PublicThrough.Acl))
            {
                exposures.Add(KmsExposure);
            }
        }

        exposures.ForEach(exposure => _review.AddExposure(exposure, version.Key));
        return exposures.Count == 0;
    }

    /// <summary>Returns the owner and ACL that a version gets in the destination.</summary>
    public ValueTask<AdaptedAcl> AdaptAsync(ObjectRecord version, CancellationToken cancellationToken)
    {
        // The lost settings of the bucket may have ignored public grants, even those of an anonymous upload.
        var acl = _isReplacement ? AclRules.WithoutPublic(version.Acl) : version.Acl;
        return _acls.AdaptAsync(acl, _destination, cancellationToken);
    }

    /// <inheritdoc cref="AccessReview.Add"/>
    public void Add(ObjectRecord version, AdaptedAcl copy, bool isCurrent) => _review.Add(version, copy, isCurrent);

    /// <summary>Returns a line for each finding so far.</summary>
    public IEnumerable<string> Describe() =>
        _review
            .ListFindings()
            .Select(finding =>
                finding.Kind == AccessFindingKind.PublicByAcl ? finding.Message : $"Warning: {finding.Message}"
            );

    // As in an import, a block that the operator set on another bucket admits public grants only if it takes their effect away.
    private static bool HasBlockOfSource(BucketRecord source, BucketRecord bucket)
    {
        var block = PublicAccessBlock.ForBucket(bucket);
        if (block != PublicAccessBlock.ForBucket(source))
        {
            return false;
        }

        var isOriginal = bucket.BucketId == source.BucketId && bucket.CreatedAt == source.CreatedAt;
        return isOriginal || block.IgnorePublicAcls || RestoredBlock.IsOn(bucket);
    }
}

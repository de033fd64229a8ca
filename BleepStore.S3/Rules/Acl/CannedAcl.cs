using System.Collections.Immutable;
using BleepStore.Metadata.Records;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Rules.Acl;

/// <summary>The canned ACLs: https://docs.aws.amazon.com/AmazonS3/latest/userguide/acl-overview.html#canned-acl</summary>
internal static class CannedAcl
{
    public const string BucketOwnerFullControl = "bucket-owner-full-control";

    public static AccessControlList Private(string ownerId) =>
        new(ownerId, [new AclGrant(GranteeKind.CanonicalUser, ownerId, AclPermission.FullControl)]);

    /// <summary>Returns whether an ACL grants nothing to anyone but its owner.</summary>
    public static bool IsPrivate(AccessControlList acl) => acl.Grants.All(grant => grant.Grantee == acl.OwnerId);

    /// <summary>Expands a canned ACL into grants.</summary>
    /// <param name="name">Value of <c>x-amz-acl</c>.</param>
    /// <param name="ownerId">The owner of the bucket or object.</param>
    /// <param name="bucketOwnerId">The bucket's owner if the ACL is for an object. Null if the ACL is for a bucket.</param>
    /// <exception cref="S3Exception">InvalidArgument: no such canned ACL.</exception>
    public static AccessControlList Parse(string name, string ownerId, string? bucketOwnerId)
    {
        var ownerAcl = Private(ownerId);
        return name switch
        {
            "private" => ownerAcl,
            "public-read" => Add(ownerAcl, Group(AclRules.AllUsers, AclPermission.Read)),
            "public-read-write" => Add(
                ownerAcl,
                Group(AclRules.AllUsers, AclPermission.Read),
                Group(AclRules.AllUsers, AclPermission.Write)
            ),
            "authenticated-read" => Add(ownerAcl, Group(AclRules.AuthenticatedUsers, AclPermission.Read)),
            "aws-exec-read" => ownerAcl,
            "log-delivery-write" when bucketOwnerId is null => Add(
                ownerAcl,
                Group(AclRules.LogDelivery, AclPermission.Write),
                Group(AclRules.LogDelivery, AclPermission.ReadAcp)
            ),
            "bucket-owner-read" => ForBucketOwner(ownerAcl, bucketOwnerId, AclPermission.Read),
            BucketOwnerFullControl => ForBucketOwner(ownerAcl, bucketOwnerId, AclPermission.FullControl),

            // AWS returns this error without a message. Supply one, because the AWS CLI cannot handle a missing message.
            _ => throw new S3Exception(S3Errors.Argument("x-amz-acl", name, "The canned ACL is not valid")),
        };
    }

    private static AclGrant Group(string uri, AclPermission permission) => new(GranteeKind.Group, uri, permission);

    private static AccessControlList Add(AccessControlList acl, params ImmutableArray<AclGrant> grants) =>
        acl with
        {
            Grants = acl.Grants.AddRange(grants),
        };

    // As in AWS, bucket-owner-read and bucket-owner-full-control mean the same as "private" when they are applied to a bucket.
    private static AccessControlList ForBucketOwner(
        AccessControlList acl,
        string? bucketOwnerId,
        AclPermission permission
    ) =>
        bucketOwnerId is null || bucketOwnerId == acl.OwnerId
            ? acl
            : Add(acl, new AclGrant(GranteeKind.CanonicalUser, bucketOwnerId, permission));
}

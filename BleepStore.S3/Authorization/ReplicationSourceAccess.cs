using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Acl;

namespace BleepStore.S3.Authorization;

/// <summary>Checks that a rule's author may read what the rule copies.</summary>
internal static class ReplicationSourceAccess
{
    /// <summary>Returns why the author may not send a version, or null. A delete marker has no data, so its owner does not matter.</summary>
    public static async ValueTask<string?> FindReadDenialAsync(
        this RuleAuthors authors,
        Caller.Account author,
        BucketRecord bucket,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        var owned = version.IsDeleteMarker ? version with { Acl = new AccessControlList(bucket.OwnerId, []) } : version;
        foreach (var requirement in ListReads(bucket, owned))
        {
            if (await authors.FindDenialAsync(author, requirement, bucket, owned, cancellationToken) is { } denial)
            {
                return denial;
            }
        }

        return null;
    }

    /// <summary>Checks a typical version that a rule selects.</summary>
    public static ValueTask<string?> FindReadDenialAsync(
        this RuleAuthors authors,
        Caller.Account author,
        BucketRecord bucket,
        ReplicationRule rule,
        CancellationToken cancellationToken
    )
    {
        var typical = new ObjectRecord
        {
            Key = rule.Prefix + "*",
            Tags = rule.Tags,
            Acl = new AccessControlList(bucket.OwnerId, []),
        };
        return authors.FindReadDenialAsync(author, bucket, typical, cancellationToken);
    }

    // AWS asks for an Allow of s3:GetObjectVersionForReplication, and separately for permission to pass the role. There is no role here, so
    // that Allow would let an author with s3:* copy data that a Deny keeps it from reading.
    private static IEnumerable<AccessRequirement> ListReads(BucketRecord bucket, ObjectRecord version)
    {
        var read = new AccessRequirement(
            "s3:GetObjectVersion",
            S3Resource.Object,
            AclPermission.Read,
            bucket.Name,
            version.Key
        )
        {
            VersionId = version.VersionId,
        };
        (string Action, bool IsSent)[] implied =
        [
            ("s3:GetObjectVersionForReplication", true),
            ("s3:GetObjectVersionTagging", !version.Tags.IsEmpty),
            ("s3:GetObjectVersionAcl", !CannedAcl.IsPrivate(version.Acl)),
            ("s3:GetObjectRetention", version.Lock.Mode != RetentionMode.None),
            ("s3:GetObjectLegalHold", version.Lock.LegalHold == LegalHold.On),
        ];
        return implied
            .Where(each => each.IsSent)
            .Select(each => read with { Action = each.Action, Permission = null, IsImplied = true })
            .Prepend(read);
    }
}

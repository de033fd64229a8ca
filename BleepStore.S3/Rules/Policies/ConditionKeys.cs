using System.Collections.Frozen;
using System.Collections.Immutable;
using static BleepStore.S3.Rules.Policies.KeyOrigin;

namespace BleepStore.S3.Rules.Policies;

/// <summary>
/// The table of condition keys. Each key has a source, or a reason for being absent. Resolution, validation, the definition of a public
/// policy, <c>policy check</c> and the manual derive from it. Never remove a row: a stored bucket policy with an unknown key denies everything.
/// </summary>
internal static class ConditionKeys
{
    private const string NoOrganizations = "There are no organizations";
    private const string NoVpcs = "There are no VPCs or VPC endpoints";
    private const string NoServices = "No other AWS service issues credentials or sends requests";
    private const string NoMfa = "MFA is not supported";
    private const string NoAccessPoints = "There are no access points or access grants";
    private const string NoJobs = "There are no batch jobs or inventories";
    private const string NoPause = "AWS's API for pausing replication is not supported";
    private const string NoAnnotations = "Objects have no annotations";
    private const string NoEventHolds = "Event holds are not supported";
    private const string NoBoundaries = "There are no permissions boundaries or role templates";

    public static readonly ImmutableArray<ConditionKey> All =
    [
        .. GlobalKeys.Rows,
        // https://docs.aws.amazon.com/service-authorization/latest/reference/list_amazons3.html#amazons3-policy-keys
        new("s3:authType", KeyScope.Service, Request, "`REST-HEADER`, `REST-QUERY-STRING` or `POST`"),
        new(
            "s3:signatureAge",
            KeyScope.Service,
            Request,
            "Milliseconds since the request was signed. URLs and forms with Signature Version 2 have no value"
        ),
        new("s3:signatureversion", KeyScope.Service, Request, "`AWS4-HMAC-SHA256`, or `AWS` for Signature Version 2"),
        new(
            "s3:TlsVersion",
            KeyScope.Service,
            Request,
            "`1.2` or `1.3`. It has no value without TLS, or behind a trusted proxy"
        ),
        new(
            "s3:x-amz-content-sha256",
            KeyScope.Service,
            Request,
            "The header. For signed forms, and for presigned URLs and MinIO mode's uploads without it, `UNSIGNED-PAYLOAD`"
        ),
        new("s3:BucketTag/", KeyScope.Service, Store, "A tag of the bucket"),
        new("s3:ResourceAccount", KeyScope.Service, Store, "The same as `aws:ResourceAccount`"),
        new("s3:ExistingObjectTag/", KeyScope.Action, Store, "A tag of the stored object"),
        Parameter("s3:prefix", "The parameter, or the key of a missing object") with
        {
            IsListParameter = true,
        },
        Parameter("s3:delimiter", "The parameter") with
        {
            IsListParameter = true,
        },
        Parameter("s3:max-keys", "The parameter") with
        {
            IsListParameter = true,
        },
        Parameter("s3:versionid", "The version that the request names"),
        Parameter("s3:locationconstraint", "The element of CreateBucket"),
        Parameter("s3:if-match", "The header, or a key's `ETag` in DeleteObjects"),
        Parameter("s3:if-none-match", "The header"),
        Parameter(
            "s3:ObjectCreationOperation",
            "`false` for CreateMultipartUpload and for parts, and otherwise `true`"
        ),
        Parameter("s3:RequestObjectTag/", "An object tag that the request sets"),
        Parameter("s3:RequestObjectTagKeys", "The names of the object tags that the request sets"),
        Parameter("s3:object-lock-legal-hold", "The header or element"),
        Parameter("s3:object-lock-mode", "The header or element"),
        Parameter("s3:object-lock-retain-until-date", "The header or element"),
        Parameter("s3:object-lock-remaining-retention-days", "The days until the requested retention date, rounded up"),
        Parameter("s3:x-amz-acl", "The header"),
        Parameter("s3:x-amz-bucket-namespace", "The header"),
        Parameter("s3:x-amz-copy-source", "The source as `BUCKET/KEY`"),
        Parameter("s3:x-amz-grant-full-control", "The header"),
        Parameter("s3:x-amz-grant-read", "The header"),
        Parameter("s3:x-amz-grant-read-acp", "The header"),
        Parameter("s3:x-amz-grant-write", "The header"),
        Parameter("s3:x-amz-grant-write-acp", "The header"),
        Parameter("s3:x-amz-metadata-directive", "The header"),
        Parameter("s3:x-amz-object-ownership", "The header"),
        Parameter("s3:x-amz-server-side-encryption", "The header"),
        Parameter("s3:x-amz-server-side-encryption-aws-kms-key-id", "The header") with
        {
            Limit = PublicLimit.FixedValue,
            IsChosenByAnonymous = true,
        },
        Parameter("s3:x-amz-server-side-encryption-customer-algorithm", "The header"),
        Parameter("s3:x-amz-storage-class", "The header"),
        Parameter("s3:x-amz-website-redirect-location", "The header"),
        // Tags of buckets, IAM entities and sessions.
        Parameter("aws:RequestTag/", "A tag that the request or token sets on a bucket, IAM entity or session"),
        Parameter("aws:TagKeys", "The names of the tags that the request or token sets or removes"),
        // IAM and STS.
        new("iam:ResourceTag/", KeyScope.Service, Store, "The same as `aws:ResourceTag/`"),
        Parameter("iam:PolicyARN", "The policy to attach or detach"),
        Parameter("sts:ExternalId", "The parameter"),
        Parameter("sts:RoleSessionName", "The parameter"),
        Parameter("sts:SourceIdentity", "The parameter, or the token's claim"),
        Parameter("sts:TransitiveTagKeys", "The parameter, or the token's claim"),
        Parameter("sts:RoleAuthorizedByIdp", "Whether the token's roles claim lists the role"),
        // Keys that never have a value. They are accepted, so that policies written for AWS can be saved.
        Absent("aws:AssumedRoot", NoOrganizations),
        Absent("aws:PrincipalOrgID", NoOrganizations) with
        {
            Limit = PublicLimit.FixedValue,
        },
        Absent("aws:PrincipalOrgPaths", NoOrganizations) with
        {
            Limit = PublicLimit.FixedValue,
        },
        Absent("aws:ResourceOrgID", NoOrganizations),
        Absent("aws:ResourceOrgPaths", NoOrganizations),
        Absent("aws:SourceOrgID", NoOrganizations),
        Absent("aws:SourceOrgPaths", NoOrganizations),
        Absent("aws:IsVpcEndpoint", NoVpcs),
        Absent("aws:SourceVpc", NoVpcs) with
        {
            Limit = PublicLimit.FixedValue,
        },
        Absent("aws:SourceVpcArn", NoVpcs),
        Absent("aws:SourceVpce", NoVpcs) with
        {
            Limit = PublicLimit.FixedValue,
        },
        Absent("aws:VpceAccount", NoVpcs),
        Absent("aws:VpceOrgID", NoVpcs),
        Absent("aws:VpceOrgPaths", NoVpcs),
        Absent("aws:VpcSourceIp", NoVpcs),
        Absent("aws:CalledVia", NoServices),
        Absent("aws:CalledViaFirst", NoServices),
        Absent("aws:CalledViaLast", NoServices),
        Absent("aws:CalledViaAWSMCP", NoServices),
        Absent("aws:IsMcpServiceAction", NoServices),
        Absent("aws:ChatbotSourceArn", NoServices),
        Absent("aws:Ec2InstanceSourcePrivateIPv4", NoServices),
        Absent("aws:Ec2InstanceSourceVpc", NoServices),
        Absent("aws:SourceOwner", NoServices) with
        {
            Limit = PublicLimit.FixedValue,
        },
        Absent("ec2:RoleDelivery", NoServices),
        Absent("ec2:SourceInstanceArn", NoServices),
        Absent("glue:CredentialIssuingService", NoServices),
        Absent("glue:RoleAssumedBy", NoServices),
        Absent("identitystore:UserId", NoServices),
        Absent("lambda:SourceFunctionArn", NoServices),
        Absent("ssm:SourceInstanceArn", NoServices),
        Absent("s3:deliverySourceArn", NoServices),
        Absent("s3:logType", NoServices),
        Absent("s3:resourceArnBeingAuthorized", NoServices),
        Absent("aws:MfaAge", NoMfa),
        Absent("aws:MultiFactorAuthAge", NoMfa),
        Absent("s3:AccessGrantScope", NoAccessPoints),
        Absent("s3:AccessGrantsInstanceArn", NoAccessPoints),
        Absent("s3:AccessGrantsLocationScope", NoAccessPoints),
        Absent("s3:AccessPointNetworkOrigin", NoAccessPoints),
        Absent("s3:AccessPointTag/", NoAccessPoints),
        Absent("s3:DataAccessPointAccount", NoAccessPoints) with
        {
            Limit = PublicLimit.FixedValue,
        },
        Absent("s3:DataAccessPointArn", NoAccessPoints) with
        {
            Limit = PublicLimit.FixedAccount,
        },
        Absent("s3:ExistingJobOperation", NoJobs),
        Absent("s3:ExistingJobPriority", NoJobs),
        Absent("s3:InventoryAccessibleOptionalFields", NoJobs),
        Absent("s3:JobSuspendedCause", NoJobs),
        Absent("s3:RequestJobOperation", NoJobs),
        Absent("s3:RequestJobPriority", NoJobs),
        Absent("s3:destinationRegion", NoPause),
        Absent("s3:isReplicationPauseRequest", NoPause),
        Absent("s3:annotation-prefix", NoAnnotations),
        Absent("s3:max-annotation-results", NoAnnotations),
        Absent("s3:x-amz-object-annotation-directive", NoAnnotations),
        Absent("s3:x-amz-object-if-match", NoAnnotations),
        Absent("s3:object-lock-event-hold", NoEventHolds),
        Absent("s3:object-lock-event-hold-duration-days", NoEventHolds),
        Absent("iam:PermissionsBoundary", NoBoundaries),
        Absent("iam:RoleTemplateARN", NoBoundaries),
    ];

    private static readonly FrozenDictionary<string, ConditionKey>.AlternateLookup<ReadOnlySpan<char>> ById =
        All.ToFrozenDictionary(key => key.Id, StringComparer.Ordinal).GetAlternateLookup<ReadOnlySpan<char>>();

    /// <summary>Returns the row of a normalized key, such as <c>s3:existingobjecttag/Team</c>, or null if there is none.</summary>
    public static ConditionKey? Find(string normalized)
    {
        var slash = normalized.IndexOf('/', StringComparison.Ordinal);
        var id = slash < 0 ? normalized.AsSpan() : normalized.AsSpan(0, slash + 1);
        var lacksTagName = slash == normalized.Length - 1;
        return !lacksTagName && ById.TryGetValue(id, out var key) ? key : null;
    }

    private static ConditionKey Parameter(string name, string description) =>
        new(name, KeyScope.Action, Request, description);

    private static ConditionKey Absent(string name, string reason) =>
        new(name, KeyScope.Global, KeyOrigin.Absent, reason);
}

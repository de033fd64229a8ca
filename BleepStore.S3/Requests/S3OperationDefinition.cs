using System.Collections.Immutable;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Requests;

/// <summary>The kind of resource that an operation addresses.</summary>
internal enum S3Resource
{
    Service,
    Bucket,
    Object,
}

/// <summary>The format of a request or response body.</summary>
internal enum S3BodyKind
{
    None,
    Bytes,
    Xml,
    Form,
    Json,
}

/// <summary>Describes a body for the OpenAPI document and the memory budget.</summary>
/// <param name="Kind">None, raw bytes, XML, JSON or a form.</param>
/// <param name="Root">The name of the root element of an XML body. Empty for other kinds.</param>
internal sealed record S3Body(S3BodyKind Kind, string Root = "")
{
    public static readonly S3Body None = new(S3BodyKind.None);
    public static readonly S3Body Bytes = new(S3BodyKind.Bytes);

    public static readonly S3Body Form = new(S3BodyKind.Form);

    public static readonly S3Body Json = new(S3BodyKind.Json) { MaxDocumentBytes = S3Limits.MaxXmlBytes };

    /// <summary>The limit on a request body that is parsed as a whole. Null for object data, which is streamed.</summary>
    public long? MaxDocumentBytes { get; init; }

    public static S3Body Xml(string root, long maxBytes = S3Limits.MaxXmlBytes) =>
        new(S3BodyKind.Xml, root) { MaxDocumentBytes = maxBytes };
}

/// <summary>
/// Declares an S3 operation. Routing, authorization, metrics, traces, events, auditing, the OpenAPI document and <c>docs/reference/operations.md</c> are all
/// derived from it.
/// </summary>
/// <param name="Name">
/// The AWS operation name, such as PutObject. It is also the handler's class name, the metric tag, the span name and the OpenAPI
/// operationId.
/// </param>
internal sealed record S3OperationDefinition(string Name, string Method, S3Resource Resource)
{
    /// <summary>One sentence for the OpenAPI document.</summary>
    public required string Summary { get; init; }

    /// <summary>A short description of unsupported features, or null if fully supported.</summary>
    public string? Limitation { get; init; }

    /// <summary>Query parameters that select the operation. Each is a name (<c>uploads</c>) or a name and value (<c>list-type=2</c>).</summary>
    public ImmutableArray<string> Query { get; init; } = [];

    /// <summary>Header that selects the operation, e.g. <c>x-amz-copy-source</c>.</summary>
    public string? Header { get; init; }

    /// <summary>Supported query parameters that do not affect routing.</summary>
    public ImmutableArray<string> OptionalQuery { get; init; } = [];

    /// <summary>The request headers that the operation honors. A write with a precondition that is not listed here is rejected.</summary>
    public ImmutableArray<string> OptionalHeaders { get; init; } = [];

    public S3Body RequestBody { get; init; } = S3Body.None;

    public S3Body ResponseBody { get; init; } = S3Body.None;

    /// <summary>
    /// The normal response status. It is 404 for operations such as GetBucketMetricsConfiguration, which read a configuration that the server does
    /// not support and therefore never finds.
    /// </summary>
    public int SuccessStatus { get; init; } = 200;

    /// <summary>The meaning of status 202 for the OpenAPI document, or null if it is not a normal response.</summary>
    public string? AcceptedSummary { get; init; }

    /// <summary>The event type published on success, if any.</summary>
    public string? Event { get; init; }

    /// <summary>
    /// The S3 notification event name, if any. Delete operations use just <c>s3:ObjectRemoved</c>, because the suffix (<c>:Delete</c> or
    /// <c>:DeleteMarkerCreated</c>) is not known until the delete is committed. See
    /// https://docs.aws.amazon.com/AmazonS3/latest/userguide/notification-how-to-event-types-and-destinations.html
    /// </summary>
    public string? Notification { get; init; }

    /// <summary>Operation-specific errors, in addition to the common ones.</summary>
    public ImmutableArray<S3Error> Errors { get; init; } = [];

    /// <summary>Optional validation that runs after authentication and before authorization.</summary>
    public Func<VerifiedRequest, S3Error?>? Validate { get; init; }

    /// <summary>
    /// What anonymous callers cannot do whatever the policies allow, such as "copy objects". Null if the operation needs no credentials.
    /// </summary>
    public string? NeedsCredentialsTo { get; init; }

    /// <summary>The error for an anonymous caller that has the required permissions, or null if it may proceed.</summary>
    public S3Error? AnonymousDenial =>
        NeedsCredentialsTo is null
            ? null
            : S3Errors.AccessDenied.WithMessage($"Anonymous users cannot {NeedsCredentialsTo}. Please authenticate.");

    /// <summary>Returns the required permissions. The caller must have all of them.</summary>
    public required Func<IncomingRequest, ImmutableArray<AccessRequirement>> Requirements { get; init; }

    /// <summary>
    /// True if the operation creates, deletes or configures a bucket. Such operations are recorded in the audit log. Operations on objects
    /// appear only in the access log.
    /// </summary>
    public bool IsAudited => Method is not ("GET" or "HEAD") && Resource != S3Resource.Object && Notification is null;

    /// <summary>True for the operations that count toward the listing rate limit.</summary>
    public bool IsListing => Name is ['L', 'i', 's', 't', >= 'A' and <= 'Z', ..];

    public bool TakesBody => RequestBody.Kind != S3BodyKind.None;

    /// <summary>True for a browser form upload, in which form fields supply the headers and the object key.</summary>
    public bool TakesForm => RequestBody.Kind == S3BodyKind.Form;

    /// <summary>Headers that require an additional permission on the same key or bucket.</summary>
    public ImmutableArray<HeaderAction> HeaderActions { get; init; } = [];

    /// <summary>
    /// True if policy conditions can test values in the request body. If a policy applies, the body is then read before authorization.
    /// </summary>
    public bool HasConditionsOnDocument { get; init; }

    /// <summary>True if the body is an archive, so the data that the operation writes can be much larger than the body.</summary>
    public bool ExpandsBody { get; init; }

    /// <summary>True for the operations on multipart uploads.</summary>
    public bool IsMultipart { get; init; }

    /// <summary>The OpenAPI tag: Service, Bucket, Object or MultipartUpload.</summary>
    public string Tag => IsMultipart ? "MultipartUpload" : Resource.ToString();

    /// <summary>True for an operation of the S3 Control API, which names its bucket by an ARN in the path.</summary>
    public bool IsControl { get; init; }

    /// <summary>The path template used as a metric label.</summary>
    public string PathTemplate =>
        Resource switch
        {
            S3Resource.Service => "/",
            S3Resource.Bucket => "/{bucket}",
            _ => "/{bucket}/{key}",
        };

    /// <summary>Returns true if the operation acts on the header. Any other header has no effect, and so must not satisfy a policy condition.</summary>
    public bool Applies(string header) =>
        OptionalHeaders.Contains(header, StringComparer.OrdinalIgnoreCase)
        || header.Equals(Header, StringComparison.OrdinalIgnoreCase)
        || HeaderActions.Any(action => action.Header.Equals(header, StringComparison.OrdinalIgnoreCase));
}

/// <summary>A header that requires an additional permission.</summary>
/// <param name="Action">The required IAM action.</param>
/// <param name="ExemptValue">
/// A header value that requires no permission because it has no effect, such as <c>false</c>. Null if there is none.
/// </param>
internal readonly record struct HeaderAction(string Header, string Action, string? ExemptValue = null)
{
    /// <summary>Headers for CreateBucket: https://docs.aws.amazon.com/AmazonS3/latest/API/API_CreateBucket.html</summary>
    public static readonly ImmutableArray<HeaderAction> ForNewBucket =
    [
        new("x-amz-acl", "s3:PutBucketAcl", ExemptValue: "private"),
        new("x-amz-grant-read", "s3:PutBucketAcl"),
        new("x-amz-grant-write", "s3:PutBucketAcl"),
        new("x-amz-grant-read-acp", "s3:PutBucketAcl"),
        new("x-amz-grant-write-acp", "s3:PutBucketAcl"),
        new("x-amz-grant-full-control", "s3:PutBucketAcl"),
        new("x-amz-object-ownership", "s3:PutBucketOwnershipControls"),
        new("x-amz-bucket-object-lock-enabled", "s3:PutBucketObjectLockConfiguration", ExemptValue: "false"),
        new("x-amz-bucket-object-lock-enabled", "s3:PutBucketVersioning", ExemptValue: "false"),
    ];

    /// <summary>Headers for operations that create an object.</summary>
    public static readonly ImmutableArray<HeaderAction> ForNewObject =
    [
        new("x-amz-acl", "s3:PutObjectAcl", ExemptValue: "private"),
        new("x-amz-grant-read", "s3:PutObjectAcl"),
        new("x-amz-grant-write", "s3:PutObjectAcl"),
        new("x-amz-grant-read-acp", "s3:PutObjectAcl"),
        new("x-amz-grant-write-acp", "s3:PutObjectAcl"),
        new("x-amz-grant-full-control", "s3:PutObjectAcl"),
        new("x-amz-tagging", "s3:PutObjectTagging"),
    ];
}

/// <summary>A permission that a request requires.</summary>
/// <param name="Action">IAM action, e.g. <c>s3:GetObject</c>.</param>
/// <param name="Resource">The resource whose owner and ACL are evaluated. Writes and deletes are evaluated against the bucket.</param>
/// <param name="Permission">The equivalent ACL permission, or null if an ACL cannot grant it.</param>
/// <param name="Bucket">The target bucket, or null for the service.</param>
/// <param name="Key">The target key, or null for a bucket or the service.</param>
internal sealed record AccessRequirement(
    string Action,
    S3Resource Resource,
    AclPermission? Permission = null,
    string? Bucket = null,
    string? Key = null
)
{
    /// <summary>Whether the permission applies to the source of a copy.</summary>
    public bool IsCopySource { get; init; }

    /// <summary>The target version, or null for the current version.</summary>
    public string? VersionId { get; init; }

    /// <summary>The unquoted ETag that one key of a batch delete must have. It is the value of <c>s3:if-match</c> for that key.</summary>
    public string? IfMatch { get; init; }

    /// <summary>
    /// True if the handler authorizes each object key itself, as DeleteObjects does. The authorizer then loads the bucket but does not
    /// check this permission.
    /// </summary>
    public bool IsPerKey { get; init; }

    /// <summary>True if the permission is required only in buckets that have Object Lock enabled.</summary>
    public bool RequiresObjectLock { get; init; }

    /// <summary>True if the permission is for setting an attribute, such as tags, on the object that is being created.</summary>
    public bool AppliesToNewObject { get; init; }

    /// <summary>True if the permission is for setting the ACL of the object that is being created.</summary>
    public bool SetsAclOfNewObject => AppliesToNewObject && Action == "s3:PutObjectAcl";

    /// <summary>True if another permission of the request includes this one, so that only an explicit deny withholds it.</summary>
    public bool IsImplied { get; init; }

    public SettingsCheck Settings { get; init; }

    /// <summary>A narrower action that is also sufficient, unless <see cref="Action"/> is explicitly denied.</summary>
    public string? AlternativeAction { get; init; }

    /// <summary>The multipart upload whose settings policy conditions test instead of the request's headers, or null.</summary>
    public string? UploadId { get; init; }

    /// <summary>
    /// The value of <c>s3:prefix</c> if it is not the request's <c>prefix</c> parameter, such as the key of the missing object in
    /// <see cref="Listing"/>.
    /// </summary>
    public string? ListedKey { get; init; }

    /// <summary>
    /// The permission that the caller needs to be told that the object is missing: ListBucket, with the object's key as the prefix. A
    /// caller without this permission gets AccessDenied instead.
    /// </summary>
    public AccessRequirement Listing =>
        new("s3:ListBucket", S3Resource.Bucket, AclPermission.Read, Bucket)
        {
            IsCopySource = IsCopySource,
            ListedKey = Key,
        };

    /// <summary>Requires a service-level permission, which the root user of every account has.</summary>
    /// <param name="action">IAM action.</param>
    /// <param name="bucket">
    /// The bucket name for the resource ARN, or null for all buckets. The bucket's policy and ACL are not evaluated.
    /// </param>
    public static AccessRequirement OnService(string action, string? bucket = null) =>
        new(action, S3Resource.Service, Bucket: bucket);

    /// <summary>Requires a permission on the request's bucket.</summary>
    public static AccessRequirement OnBucket(string action, AclPermission? permission, IncomingRequest request) =>
        new(action, S3Resource.Bucket, permission, request.Bucket);

    /// <summary>
    /// Requires a permission on the request's object key. The check uses the bucket's owner and ACL, so the object is not loaded.
    /// </summary>
    public static AccessRequirement OnKey(string action, AclPermission? permission, IncomingRequest request) =>
        new(action, S3Resource.Bucket, permission, request.Bucket, request.Key);

    /// <summary>Requires permission to add a part to the request's multipart upload, or to complete it.</summary>
    public static AccessRequirement OnUpload(IncomingRequest request) =>
        OnKey("s3:PutObject", AclPermission.Write, request) with
        {
            UploadId = request.Query["uploadId"],
        };

    /// <summary>Requires permission to delete a key. Deleting a specific version is a separate action that ACLs cannot grant.</summary>
    public static AccessRequirement OnKeyVersion(string? versionId, IncomingRequest request) =>
        versionId is null
            ? OnKey("s3:DeleteObject", AclPermission.Write, request)
            : OnKey("s3:DeleteObjectVersion", permission: null, request) with
            {
                VersionId = versionId,
            };

    /// <summary>Requires a permission on the object. Only callers with list permission learn that an object is missing.</summary>
    public static AccessRequirement OnObject(string action, AclPermission? permission, IncomingRequest request) =>
        new(action, S3Resource.Object, permission, request.Bucket, request.Key);

    /// <summary>Requires <paramref name="versionAction"/> if the request specifies a version, or <paramref name="action"/> otherwise.</summary>
    public static AccessRequirement OnObjectVersion(
        string action,
        string versionAction,
        AclPermission? permission,
        IncomingRequest request
    ) =>
        request.Query["versionId"] is { } versionId
            ? OnObject(versionAction, permission, request) with
            {
                VersionId = versionId,
            }
            : OnObject(action, permission, request);
}

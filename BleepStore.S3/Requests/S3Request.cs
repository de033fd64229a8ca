using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Requests;

/// <summary>
/// The input to a handler: an authenticated, authorized request and the bucket and object records that were loaded to authorize it.
/// </summary>
internal sealed class S3Request(
    VerifiedRequest verified,
    S3OperationDefinition definition,
    AuthorizedRecords authorization
)
{
    public VerifiedRequest Verified { get; } = verified;

    public S3OperationDefinition Definition { get; } = definition;

    public IncomingRequest Incoming => Verified.Incoming;

    public Caller Caller => Verified.Caller;

    /// <summary>
    /// The bucket for which the request was authorized. Metadata writes include this bucket's ID, so they cannot affect a different bucket
    /// that is later created with the same name.
    /// </summary>
    public BucketRecord Bucket =>
        authorization.Bucket ?? throw new InvalidOperationException($"{Definition.Name} has no bucket.");

    public string Key => Incoming.Key ?? throw new InvalidOperationException($"{Definition.Name} has no object key.");

    /// <summary>The object for which the request was authorized, or null if it does not exist or was not loaded.</summary>
    public ObjectRecord? Object => authorization.Object;

    /// <summary>Set instead of <see cref="Object"/> when the latest or requested version is a delete marker.</summary>
    public ObjectRecord? DeleteMarker => authorization.DeleteMarker;

    /// <summary>
    /// The data of <see cref="Object"/> if it is stored inline (in the metadata database). Loaded only for operations that return object
    /// data.
    /// </summary>
    public ReadOnlyMemory<byte>? InlineBody => authorization.InlineBody;

    /// <summary>Bucket of the copy source.</summary>
    public BucketRecord SourceBucket =>
        authorization.SourceBucket ?? throw new InvalidOperationException($"{Definition.Name} has no copy source.");

    /// <summary>The copy source; null when it is absent.</summary>
    public ObjectRecord? SourceObject => authorization.SourceObject;

    /// <summary>Set when the copy source is a delete marker.</summary>
    public ObjectRecord? SourceDeleteMarker => authorization.SourceDeleteMarker;

    /// <summary>The event to commit with the request's metadata write, or null if its operation has none.</summary>
    public EventIntent? Event { get; init; }

    /// <summary>If set, <see cref="OpenBody"/> reads this wrapper instead of the raw body.</summary>
    public Stream? Body { private get; init; }

    /// <summary>The permissions that the request has been granted so far.</summary>
    public GrantedPermission? Granted { get; private set; } = authorization.Granted;

    /// <summary>The body that authorization or <see cref="ReadDocumentAsync"/> has read. Empty before then.</summary>
    public ReadOnlyMemory<byte> Document { get; private set; } = authorization.Document.GetValueOrDefault();

    public Tenant Tenant => Tenant.Of(Caller, authorization.Bucket);

    /// <summary>The caller's canonical account ID, which is recorded as the owner of what the request creates.</summary>
    public string CallerId => IdOf(Caller);

    /// <summary>An account ID, or null. If set, the request may overwrite or delete only objects that the account owns.</summary>
    public string? RequiredOwnerId => authorization.RequiredOwnerId;

    /// <summary>The owner ID that AWS reports for anonymous uploads.</summary>
    public const string AnonymousId = "65a011a29cdf8ec533ec3d1ccaae921c";

    /// <summary>Returns the caller's canonical account ID, or <see cref="AnonymousId"/>.</summary>
    public static string IdOf(Caller caller) => caller is Caller.Account account ? account.AccountId : AnonymousId;

    /// <summary>A header, null when absent.</summary>
    public string? Header(string name) => Verified.Header(name);

    /// <summary>
    /// Opens the body without reading it. The final read throws if the body's length or a digest differs from the value that the client
    /// declared.
    /// </summary>
    public RequestBody OpenBody(BodyRequirements requirements) =>
        RequestBody.Open(Body is null ? Incoming : Incoming with { Body = Body }, Verified.Payload, requirements);

    /// <summary>Reads the entire body, or returns the copy already read during authorization.</summary>
    /// <param name="requireChecksum">Whether Content-MD5 or a checksum is required.</param>
    public async ValueTask<ReadOnlyMemory<byte>> ReadDocumentAsync(
        CancellationToken cancellationToken,
        bool requireChecksum = false
    )
    {
        var requirements = BodyRequirements.Document(S3Limits.MaxXmlBytes) with { RequiresChecksum = requireChecksum };
        if (authorization.Document is { } known)
        {
            ExpectedDigests.Read(Incoming, Verified.Payload, requirements);
            return known;
        }

        using var body = OpenBody(requirements);
        return Document = await body.ReadAllAsync(cancellationToken);
    }

    public void AddGranted(in AuthorizationRequest check) => Granted = new GrantedPermission(check, Granted);

    /// <summary>Records the allowed checks that complete the request's <see cref="SettingsCheck.Deferred"/> permission.</summary>
    public void CompleteDeferred(IReadOnlyList<AuthorizationRequest> checks)
    {
        for (var granted = Granted; granted is not null; granted = granted.Previous)
        {
            if (granted.IsDeferred)
            {
                granted.Completion = checks;
            }
        }
    }

    /// <summary>Returns this request with a newer caller and bucket record. A null bucket keeps the present record.</summary>
    public S3Request With(VerifiedRequest current, BucketRecord? bucket) =>
        current == Verified && (bucket is null || ReferenceEquals(bucket, authorization.Bucket))
            ? this
            : new S3Request(current, Definition, authorization with { Bucket = bucket ?? authorization.Bucket })
            {
                Event = Event,
                Body = Body,
                Granted = Granted,
                Document = Document,
            };

    public S3Query Query => Incoming.Query;
}

/// <summary>The bucket and object records that were loaded to authorize a request.</summary>
internal sealed record AuthorizedRecords(
    BucketRecord? Bucket,
    ObjectRecord? Object,
    BucketRecord? SourceBucket,
    ObjectRecord? SourceObject
)
{
    /// <summary>The data of <see cref="Object"/>, if it is stored in the metadata database and was loaded.</summary>
    public ReadOnlyMemory<byte>? InlineBody { get; init; }

    /// <summary>The request body, if authorization required reading it.</summary>
    public ReadOnlyMemory<byte>? Document { get; init; }

    /// <summary>Set instead of <see cref="Object"/> if the latest or requested version is a delete marker.</summary>
    public ObjectRecord? DeleteMarker { get; init; }

    /// <summary>Set instead of <see cref="SourceObject"/> if the copy source is a delete marker.</summary>
    public ObjectRecord? SourceDeleteMarker { get; init; }

    /// <summary>
    /// The caller's account ID if the caller's write access comes only from the bucket ACL; otherwise, null. If set, the request may
    /// overwrite or delete only objects that the account owns.
    /// </summary>
    public string? RequiredOwnerId { get; init; }

    /// <summary>The permissions that were checked.</summary>
    public GrantedPermission? Granted { get; init; }

    public static readonly AuthorizedRecords None = new(null, null, null, null);

    /// <summary>
    /// Returns a copy that holds the records of the request's own object (not the copy source). A null argument leaves its property
    /// unchanged, except that <paramref name="inlineBody"/> is always assigned.
    /// </summary>
    public AuthorizedRecords WithTarget(
        ObjectRecord? record,
        ReadOnlyMemory<byte>? inlineBody,
        ObjectRecord? marker,
        string? requiredOwnerId
    ) =>
        this with
        {
            Object = record ?? Object,
            InlineBody = inlineBody,
            DeleteMarker = marker ?? DeleteMarker,
            RequiredOwnerId = requiredOwnerId ?? RequiredOwnerId,
        };
}

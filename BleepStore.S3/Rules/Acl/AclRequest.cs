using BleepStore.Metadata.Records;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.S3.Rules.Acl;

/// <summary>Reads the ACL for PutBucketAcl and PutObjectAcl from either the headers or the body.</summary>
internal static class AclRequest
{
    /// <summary>Parses and validates the requested ACL.</summary>
    /// <exception cref="S3Exception">The request has both ACL headers and a body, or has neither.</exception>
    public static async ValueTask<AccessControlList> ReadAsync(
        AclReader acls,
        S3Request request,
        string ownerId,
        string? bucketOwnerId,
        CancellationToken cancellationToken
    )
    {
        var document = await request.ReadDocumentAsync(cancellationToken);
        var fromHeaders = await acls.FromHeadersAsync(request, ownerId, bucketOwnerId, cancellationToken);
        var requested = (fromHeaders, document.Length) switch
        {
            ({ } acl, 0) => acl,
            (null, > 0) => await ReadXmlAsync(acls, request, document, ownerId, cancellationToken),
            (not null, _) => throw new S3Exception(S3Errors.UnexpectedContent),
            _ => throw new S3Exception(
                S3Errors
                    .MissingSecurityHeader.WithMessage("Your request was missing a required header")
                    .With("MissingHeaderName", "x-amz-acl")
            ),
        };
        AclRestrictions.Check(request, requested);
        return requested;
    }

    private static async ValueTask<AccessControlList> ReadXmlAsync(
        AclReader acls,
        S3Request request,
        ReadOnlyMemory<byte> document,
        string ownerId,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await acls.FromXmlAsync(document, ownerId, cancellationToken);
        }
        catch (S3Exception e)
            when (request.Incoming.Dialect.IsMinio
                && e.Error.Code == S3Errors.InvalidArgument.Code
                && IsOwnerOnly(document)
            )
        {
            // MinIO has no owner IDs, so its clients write a private ACL with an empty or arbitrary one.
            return CannedAcl.Private(ownerId);
        }
    }

    /// <summary>Returns true if a document grants full control to the owner that it names, and nothing else.</summary>
    /// <exception cref="S3Exception">The document is malformed.</exception>
    public static bool IsOwnerOnly(ReadOnlyMemory<byte> document)
    {
        var policy = XmlNode.Parse(document, "AccessControlPolicy");
        return policy.Child("AccessControlList")?.Children is [var grant]
            && grant.ChildText("Permission") == "FULL_CONTROL"
            && grant.Child("Grantee") is { Type: "CanonicalUser" } grantee
            && (grantee.ChildText("ID") ?? "") == policy.Child("Owner")?.ChildText("ID");
    }
}

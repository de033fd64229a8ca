using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.S3.Requests;

/// <summary>A required permission and the context needed to evaluate it.</summary>
/// <param name="Bucket">The target bucket, or null for a service-level permission.</param>
/// <param name="Object">The target object, or null if it is missing or was not loaded.</param>
internal readonly record struct AuthorizationRequest(
    VerifiedRequest Request,
    S3OperationDefinition Definition,
    AccessRequirement Requirement,
    BucketRecord? Bucket,
    ObjectRecord? Object
)
{
    /// <summary>The request body. Empty unless it was read to evaluate policy conditions.</summary>
    public ReadOnlyMemory<byte> Document { get; init; }

    /// <summary>
    /// True to check whether the caller may also overwrite or delete objects that other accounts own. A bucket ACL cannot grant that
    /// permission.
    /// </summary>
    public bool IncludesOtherOwners { get; init; }

    /// <summary>The settings of the multipart upload that the request continues, or null for any other request.</summary>
    public UploadSettings? Upload { get; init; }

    public Caller Caller => Request.Caller;

    public bool IsObjectMissing => Requirement.Resource == S3Resource.Object && Object is null;

    public bool IsMinio => Request.Incoming.Dialect.IsMinio;

    /// <summary>Returns the same permission on an untagged object that the bucket's owner owns, and that grants nothing in its ACL.</summary>
    public AuthorizationRequest WithoutObject() =>
        this with
        {
            Object = null,
            Requirement = Requirement with { Resource = S3Resource.Bucket, Permission = null },
        };

    public AuthorizationRequest WithRequirement(AccessRequirement requirement) =>
        this with
        {
            Requirement = requirement,
        };
}

/// <summary>A linked list of the permissions that a request was granted. They are checked again before the request changes anything.</summary>
internal sealed record GrantedPermission(AuthorizationRequest Check, GrantedPermission? Previous)
{
    /// <summary>The checks that completed a <see cref="SettingsCheck.Deferred"/> permission. Every copy of the request shares them.</summary>
    public IReadOnlyList<AuthorizationRequest>? Completion { get; set; }

    public bool IsDeferred => Check.Requirement.Settings == SettingsCheck.Deferred;
}

using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.QueryApi.Iam;

/// <summary>Errors and validation shared by IAM actions.</summary>
internal static class IamConventions
{
    public const string DirectoryManaged =
        "The LDAP directory controls the names of its users and groups, and the members of its groups.";

    public static QueryError NotFound(IdentityKind kind, string name) =>
        QueryErrors.NoSuchEntity.WithMessage(
            kind switch
            {
                IdentityKind.Policy => $"Policy {name} was not found.",
                IdentityKind.OidcProvider => $"OpenIDConnect Provider not found for arn {name}",
                _ => $"The {NameOf(kind)} with name {name} cannot be found.",
            }
        );

    public static QueryError AlreadyExists(IdentityKind kind, string name) =>
        QueryErrors.EntityAlreadyExists.WithMessage(
            kind switch
            {
                IdentityKind.Policy => $"A policy called {name} already exists. Duplicate names are not allowed.",
                IdentityKind.OidcProvider => $"Provider with url {name} already exists.",
                _ => $"{Capitalize(NameOf(kind))} with name {name} already exists.",
            }
        );

    /// <summary>Maps the status of a metadata command to an IAM error, or to null on success.</summary>
    public static QueryError? ToError(IdentityStatus status, IdentityKind kind, string name) =>
        status switch
        {
            IdentityStatus.Done => null,
            IdentityStatus.Missing => NotFound(kind, name),
            IdentityStatus.Exists => AlreadyExists(kind, name),
            IdentityStatus.InUse => QueryErrors.DeleteConflict,
            IdentityStatus.LimitExceeded => QueryErrors.LimitExceeded,
            IdentityStatus.DirectoryManaged => QueryErrors.UnmodifiableEntity.WithMessage(DirectoryManaged),
            _ => QueryErrors.NoSuchEntity,
        };

    public static string NameOf(IdentityKind kind) =>
        kind switch
        {
            IdentityKind.User => "user",
            IdentityKind.Group => "group",
            IdentityKind.Role => "role",
            _ => "policy",
        };

    /// <summary>Reads and validates a policy document parameter.</summary>
    /// <exception cref="QueryException">ValidationError if the document is missing or too long; MalformedPolicyDocument if it is invalid.</exception>
    public static string GetDocument(this QueryRequest request, string parameter, PolicyKind kind) =>
        request.GetDocument(parameter, kind, out _);

    /// <summary>Reads and validates a policy document parameter, and also returns the parsed policy.</summary>
    /// <exception cref="QueryException">ValidationError if the document is missing or too long; MalformedPolicyDocument if it is invalid.</exception>
    public static string GetDocument(
        this QueryRequest request,
        string parameter,
        PolicyKind kind,
        out PolicyDocument policy
    )
    {
        var document = request.Get(parameter);
        if (document.Length is 0 or > IamLimits.MaxDocumentCharacters)
        {
            throw QueryRequest.Invalid(
                parameter,
                "...",
                $"Member must have length between 1 and {IamLimits.MaxDocumentCharacters}"
            );
        }

        try
        {
            policy = PolicyDocument.Parse(document.TrimStart(), kind);
            return document;
        }
        catch (PolicyException e)
        {
            var error = QueryErrors.MalformedPolicyDocument.WithMessage(e.Message);
            throw new QueryException(error.WithCause(e.Explain(document)), e);
        }
    }

    /// <summary>Reads and validates the document of a managed policy.</summary>
    /// <exception cref="QueryException">The document is invalid, or exceeds the quota (LimitExceeded).</exception>
    public static string GetManagedPolicyDocument(this QueryRequest request)
    {
        var document = request.GetDocument("PolicyDocument", PolicyKind.Identity, out var policy);
        if (!policy.IsCurrentVersion)
        {
            throw new QueryException(
                QueryErrors.MalformedPolicyDocument.WithMessage(
                    "Policy document must be version 2012-10-17 or greater."
                )
            );
        }

        return SizeOf(document) <= IamLimits.MaxManagedPolicyCharacters
            ? document
            : throw new QueryException(
                QueryErrors.LimitExceeded.WithMessage(
                    $"Cannot exceed quota for PolicySize: {IamLimits.MaxManagedPolicyCharacters}"
                )
            );
    }

    /// <summary>
    /// Rejects a request that sets a permissions boundary, because boundaries are not supported. Ignoring the boundary would give the new
    /// user or role more permissions than the caller intended.
    /// </summary>
    /// <exception cref="QueryException">NotImplemented: the request sets a permissions boundary.</exception>
    public static void RejectPermissionsBoundary(this QueryRequest request)
    {
        if (request.Find("PermissionsBoundary") is not null)
        {
            throw new QueryException(
                QueryErrors.NotImplemented.WithMessage(
                    "Permissions boundaries are not supported. Attach a policy with Deny statements instead."
                )
            );
        }
    }

    /// <summary>
    /// Returns true if the request specifies <c>PolicyUsageFilter=PermissionsBoundary</c>. Permissions boundaries are not supported, so
    /// nothing matches that filter.
    /// </summary>
    /// <exception cref="QueryException">ValidationError: the filter is invalid.</exception>
    public static bool FiltersByPermissionsBoundary(this QueryRequest request) =>
        request.Find("PolicyUsageFilter") switch
        {
            null or "PermissionsPolicy" => false,
            "PermissionsBoundary" => true,
            var other => throw QueryRequest.Invalid(
                "PolicyUsageFilter",
                other,
                "Member must satisfy enum value set: [PermissionsBoundary, PermissionsPolicy]"
            ),
        };

    /// <summary>Returns the size of a policy document for quota purposes. Whitespace does not count.</summary>
    public static int SizeOf(string document) => document.Count(c => !char.IsWhiteSpace(c));

    /// <summary>URL-encodes a policy document for an IAM response.</summary>
    public static string Escape(string document) => Uri.EscapeDataString(document);

    /// <summary>
    /// Builds the metadata command that creates a user, group, role, policy or OIDC provider, subject to the account's quota.
    /// </summary>
    public static CreateIdentity CreateCommand(IdentityRecord identity) =>
        new()
        {
            Time = identity.CreatedAt,
            Identity = identity,
            Limit = IamLimits.GetQuota(identity.Kind),
        };

    /// <summary>Maps the result of <see cref="CreateCommand"/> to an IAM error, or to null on success.</summary>
    public static QueryError? ToCreateError(IdentityStatus status, IdentityRecord identity) =>
        status == IdentityStatus.LimitExceeded
            ? QueryErrors.LimitExceeded.WithMessage(
                $"Cannot exceed quota for {PluralOf(identity.Kind)}PerAccount: {IamLimits.GetQuota(identity.Kind)}"
            )
            : ToError(status, identity.Kind, identity.Name);

    /// <summary>Renames or moves a user or group.</summary>
    public static async ValueTask<QueryResponse> RenameEntityAsync(
        this IMetadataStore metadata,
        RenameIdentity command,
        CancellationToken cancellationToken
    )
    {
        var status = await metadata.ExecuteAsync(command, cancellationToken);
        var name = status == IdentityStatus.Exists ? command.NewName : command.Name;
        return ToError(status, command.Kind, name) is { } error ? error : QueryResponse.Success;
    }

    /// <summary>Deletes the user, group or role that a request names.</summary>
    public static ValueTask<QueryResponse> DeleteEntityAsync(
        this IMetadataStore metadata,
        QueryRequest request,
        IamEntityType entityType,
        DateTimeOffset now,
        CancellationToken cancellationToken
    )
    {
        var command = new DeleteIdentity
        {
            Time = now,
            AccountId = request.AccountId,
            Kind = entityType.Kind,
            Name = request.GetName(entityType.Parameter),
        };
        return metadata.DeleteIdentityAsync(command, command.Name, cancellationToken);
    }

    /// <summary>
    /// Deletes a user, group, role or policy. If it is still in use, returns a DeleteConflict error that says what to remove first.
    /// </summary>
    public static async ValueTask<QueryResponse> DeleteIdentityAsync(
        this IMetadataStore metadata,
        DeleteIdentity command,
        string displayName,
        CancellationToken cancellationToken
    )
    {
        var status = await metadata.ExecuteAsync(command, cancellationToken);
        if (
            status == IdentityStatus.InUse
            && await metadata.FindIdentityAsync(command.AccountId, command.Kind, command.Name, cancellationToken)
                is { } identity
        )
        {
            return QueryErrors.DeleteConflict.WithMessage(GetConflictMessage(identity));
        }

        return ToError(status, command.Kind, displayName) is { } error ? error : QueryResponse.Success;
    }

    private static string GetConflictMessage(IdentityRecord identity) =>
        identity switch
        {
            { Kind: IdentityKind.Policy, References: 0 } =>
                "This policy has more than one version. Before you delete a policy, you must delete the policy's versions. "
                    + "The default version is deleted with the policy.",
            { Kind: IdentityKind.Policy } => "Cannot delete a policy attached to entities.",
            { AttachedPolicies.IsEmpty: false } => "Cannot delete entity, must detach all policies first.",
            { InlinePolicies.IsEmpty: false } => "Cannot delete entity, must delete policies first.",
            { AccessKeys.IsEmpty: false } => "Cannot delete entity, must delete access keys first.",
            _ => "Cannot delete entity, must remove users from group first.",
        };

    private static string PluralOf(IdentityKind kind) =>
        kind switch
        {
            IdentityKind.Policy => "Policies",
            IdentityKind.OidcProvider => "OpenIdConnectProviders",
            _ => Capitalize(NameOf(kind)) + "s",
        };

    private static string Capitalize(string word) => char.ToUpperInvariant(word[0]) + word[1..];
}

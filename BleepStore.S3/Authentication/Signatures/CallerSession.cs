using System.Collections.Immutable;
using BleepStore.S3.Authentication.Identities.Oidc;

namespace BleepStore.S3.Authentication.Signatures;

/// <summary>The STS action that issued temporary credentials. The numeric values are stored in tokens.</summary>
internal enum SessionKind
{
    /// <summary>
    /// Issued by GetSessionToken, or by AssumeRole without a real role ARN (as MinIO allows). The session has the caller's own permissions.
    /// </summary>
    Own = 1,

    /// <summary>Issued by AssumeRole. The session has the role's permissions.</summary>
    Role = 2,

    /// <summary>Issued by GetFederationToken. The session has the caller's permissions, limited by the session policies.</summary>
    Federated = 3,

    /// <summary>Issued by AssumeRoleWithLDAPIdentity. The session has the directory user's permissions.</summary>
    Directory = 4,
}

/// <summary>Identifies the IAM user of a person who signed in with a directory password.</summary>
internal sealed record DirectoryUserReference(string AccountId, string Name, string Id);

/// <summary>The session attributes of temporary credentials.</summary>
/// <param name="Name">The session name, which may be empty.</param>
internal sealed record CallerSession(SessionKind Kind, string Name, DateTimeOffset IssuedAt, DateTimeOffset ExpiresAt)
{
    /// <summary>The assumed role's name, if any.</summary>
    public string? Role { get; init; }

    /// <summary>The assumed role's ARN, if any.</summary>
    public string? RoleArn { get; init; }

    /// <summary>
    /// Optional session policies. If they are present, an action must be allowed both by a session policy and by the principal's own
    /// policies.
    /// </summary>
    public ImmutableArray<string>? Policies { get; init; }

    /// <summary>The session's tags: <c>aws:PrincipalTag</c>.</summary>
    public ImmutableArray<KeyValuePair<string, string>> Tags { get; init; } = [];

    /// <summary>The keys of the <see cref="Tags"/> that every session chained from this one inherits.</summary>
    public ImmutableArray<string> TransitiveKeys { get; init; } = [];

    public string? SourceIdentity { get; init; }

    /// <summary>
    /// The server role that the assumed role had when the session began. A later grant does not reach the session, whose owner was not checked for it.
    /// </summary>
    public ServerRole ServerRole { get; init; }

    /// <summary>The OIDC identity, or null if the session was created with an access key.</summary>
    public WebIdentity? Identity { get; init; }

    /// <summary>The directory user whose sign-in led to this session, directly or through roles. The session ends with that user's access.</summary>
    public DirectoryUserReference? DirectoryUser { get; init; }
}

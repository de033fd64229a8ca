using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace BleepStore.Metadata.Records;

/// <summary>The type of an IAM entity. The numeric values are persisted.</summary>
internal enum IdentityKind
{
    User = 1,
    Group = 2,
    Role = 3,

    /// <summary>A managed policy that can be attached to the account's users, groups and roles.</summary>
    Policy = 4,

    /// <summary>The account root. Its record holds only its list of access keys.</summary>
    AccountRoot = 5,

    /// <summary>
    /// An OpenID Connect provider. The name is the provider's URL without the scheme, such as <c>login.example.com</c>. A provider has no
    /// unique id.
    /// </summary>
    OidcProvider = 6,
}

/// <summary>An IAM user, group, role or managed policy, including the data needed for authorization.</summary>
internal sealed record IdentityRecord
{
    /// <summary>
    /// The kind of the records that hold the remote targets of replication. They belong to the root account, and IAM does not show them.
    /// </summary>
    internal const IdentityKind RemoteTargetKind = (IdentityKind)7;

    /// <summary>Canonical id of the account.</summary>
    public required string AccountId { get; init; }

    public required IdentityKind Kind { get; init; }

    /// <summary>The case-insensitive name, unique per account and kind. Empty for the account root.</summary>
    public required string Name { get; init; }

    /// <summary>
    /// The unique id, such as <c>AIDA…</c> for a user or <c>AROA…</c> for a role. An identity that is recreated with the same name gets a
    /// new id.
    /// </summary>
    public required string Id { get; init; }

    /// <summary>The IAM path, which begins and ends with a slash.</summary>
    public string Path { get; init; } = "/";

    public DateTimeOffset CreatedAt { get; init; }

    public DateTimeOffset UpdatedAt { get; init; }

    public ImmutableArray<KeyValuePair<string, string>> Tags { get; init; } = [];

    /// <summary>Inline policy documents by name.</summary>
    public ImmutableSortedDictionary<string, string> InlinePolicies { get; init; } =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    /// <summary>The ARNs of attached managed policies, in attachment order.</summary>
    public ImmutableArray<string> AttachedPolicies { get; init; } = [];

    /// <summary>Names of the groups that a user is in.</summary>
    public ImmutableArray<string> Groups { get; init; } = [];

    /// <summary>Access keys of a user or an account root.</summary>
    public ImmutableArray<string> AccessKeys { get; init; } = [];

    /// <summary>The document of a managed policy's default version, or a role's trust policy; otherwise null.</summary>
    public string? Document { get; init; }

    public string? Description { get; init; }

    /// <summary>A role's maximum session duration; otherwise 0.</summary>
    public int MaxSessionSeconds { get; init; }

    /// <summary>A group's member count or a managed policy's attachment count.</summary>
    public int References { get; init; }

    public CredentialOrigin Origin { get; init; }

    /// <summary>An OpenID Connect provider's settings; otherwise null.</summary>
    public OidcProvider? Provider { get; init; }

    /// <summary>A managed policy's versions, or null if it was never edited.</summary>
    public PolicyHistory? History { get; init; }

    /// <summary>
    /// True if the identity is disabled. A disabled user's keys and sessions are rejected, and a disabled group's members are denied all access.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsDisabled { get; init; }

    /// <summary>
    /// For a managed policy that was translated from MinIO's policy syntax, the original text. For a declared user, group or role, the list
    /// of its declared memberships and policies. Otherwise null. Authorization never uses this text.
    /// </summary>
    public string? SourceDocument { get; init; }

    /// <summary>The LDAP entry that controls a user or group, or null for a local identity.</summary>
    public DirectoryLink? Directory { get; init; }

    /// <summary>Normalizes a name for case-insensitive lookup.</summary>
    public static string KeyOf(string name) => name.ToLowerInvariant();
}

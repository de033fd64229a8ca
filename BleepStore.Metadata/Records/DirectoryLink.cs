using System.Collections.Immutable;

namespace BleepStore.Metadata.Records;

/// <summary>Ties an IAM user or group to the LDAP entry that controls it.</summary>
/// <param name="Id">The entry's stable ID, which survives a move and is never reused.</param>
/// <param name="Dn">The entry's distinguished name when it was last seen.</param>
/// <param name="Name">The login name of a user, or the common name of a group.</param>
internal sealed record DirectoryLink(string Id, string Dn, string Name)
{
    /// <summary>The entry's other stable IDs, by which it is still recognized if it loses <see cref="Id"/>.</summary>
    public ImmutableArray<string> OtherIds
    {
        get;
        init => field = value.IsDefault ? [] : value;
    } = [];

    /// <summary>True for an Active Directory group that is not universal, so that the global catalog omits its members.</summary>
    public bool IsDomainScoped { get; init; }

    /// <summary>Why the directory denies access, or null if it does not.</summary>
    public string? Suspension { get; init; }

    /// <summary>The last recorded comparison with the directory.</summary>
    public DateTimeOffset VerifiedAt { get; init; }

    /// <summary>The subjects of the mappings in the configuration that are bound to this entry.</summary>
    public ImmutableArray<string> DeclaredAs { get; init; } = [];

    /// <summary>The ARNs of the policies of those mappings. They apply like attached policies, but only the configuration changes them.</summary>
    public ImmutableArray<string> DeclaredPolicies { get; init; } = [];
}

using System.Collections.Immutable;
using System.Security.Cryptography.X509Certificates;
using BleepStore.Common;
using BleepStore.Metadata.Records;

namespace BleepStore.S3.Authentication.Ldap;

/// <summary>The <c>auth.ldap</c> section.</summary>
/// <param name="Servers"><c>ldaps://</c> and <c>ldap://</c> URLs of replicas of one directory.</param>
internal sealed record LdapSettings(
    ImmutableArray<Uri> Servers,
    string BindDn,
    RotatingSecret BindPassword,
    ImmutableArray<string> UserBases,
    LdapFilter UserFilter
)
{
    /// <summary>The order is part of the stored format: every release must choose the same ID for a new record.</summary>
    public static readonly ImmutableArray<string> StandardIdAttributes =
    [
        "objectGUID",
        "entryUUID",
        "nsUniqueId",
        "ipaUniqueID",
    ];

    private static readonly string[] NameAttributes =
    [
        "uid",
        "cn",
        "mail",
        "sAMAccountName",
        "userPrincipalName",
        "krbPrincipalName",
        "name",
        "distinguishedName",
        "entryDN",
    ];

    /// <summary>The Active Directory servers that have what a global catalog omits.</summary>
    public ImmutableArray<Uri> DomainControllers { get; init; } = [];

    public ImmutableArray<string> GroupBases { get; init; } = [];

    /// <summary>Selects the groups of a user. Null if groups are not used.</summary>
    public LdapFilter? GroupFilter { get; init; }

    /// <summary>The attributes that may hold an entry's stable IDs.</summary>
    public ImmutableArray<string> IdAttributes { get; init; } = StandardIdAttributes;

    /// <summary>The configured <c>id_attribute</c> if it holds a name. It only connects the records of release 0.3 to their stable IDs.</summary>
    public string? FormerIdAttribute { get; init; }

    /// <summary>The <c>id_attribute</c> if the operator vouches that it is an ID, although other directories keep a name in it.</summary>
    public string? StableIdAttribute { get; init; }

    /// <summary>False to use <c>ldap://</c> servers without TLS.</summary>
    public bool UsesStartTls { get; init; } = true;

    public bool VerifiesCertificate { get; init; } = true;

    /// <summary>The certificates to trust instead of the system's, or null.</summary>
    public X509Certificate2Collection? CaCertificates { get; init; }

    /// <summary>The limit for connecting, and for each request.</summary>
    public required TimeSpan Timeout { get; init; }

    public required TimeSpan SyncInterval { get; init; }

    /// <summary>How long a user keeps access after the directory last confirmed it.</summary>
    public required TimeSpan MaxOutage { get; init; }

    public required TimeSpan MaxSession { get; init; }

    /// <summary>The longest life of a key that a user creates for itself. Zero forbids such keys.</summary>
    public TimeSpan KeyLifetime { get; init; }

    public ImmutableArray<LdapMapping> Mappings { get; init; } = [];

    /// <summary>Returns whether an attribute holds a name, which can pass to another person.</summary>
    public bool IsNameAttribute(string attribute) =>
        NameAttributes
            .Where(name => !name.Equals(StableIdAttribute, StringComparison.OrdinalIgnoreCase))
            .Concat(UserFilter.LoginAttributes.Select(login => login.Name))
            .Except(StandardIdAttributes, StringComparer.OrdinalIgnoreCase)
            .Contains(attribute, StringComparer.OrdinalIgnoreCase);

    /// <summary>Omits the password.</summary>
    public override string ToString() => string.Join(',', Servers);
}

/// <summary>An entry of <c>auth.ldap.mappings</c>.</summary>
/// <param name="Subject">A DN, login name or group name.</param>
/// <param name="Policies">Names of managed policies.</param>
internal sealed record LdapMapping(IdentityKind Kind, string Subject, ImmutableArray<string> Policies);

using System.Collections.Immutable;

namespace BleepStore.Metadata.Records;

/// <summary>The type of an ACL grantee. The numeric values are persisted.</summary>
internal enum GranteeKind
{
    CanonicalUser = 1,
    Group = 2,
}

/// <summary>An ACL permission. The numeric values are persisted.</summary>
internal enum AclPermission
{
    Read = 1,
    Write = 2,
    ReadAcp = 3,
    WriteAcp = 4,
    FullControl = 5,
}

/// <summary>One grant of an access control list.</summary>
/// <param name="Kind">User or group.</param>
/// <param name="Grantee">Canonical id of an account, or the URI of a predefined group.</param>
/// <param name="Permission">What is granted.</param>
internal sealed record AclGrant(GranteeKind Kind, string Grantee, AclPermission Permission);

/// <summary>The owner and grants of a bucket or object.</summary>
/// <param name="OwnerId">Canonical id of the owning account.</param>
/// <param name="Grants">Grants in the order given.</param>
internal sealed record AccessControlList(string OwnerId, ImmutableArray<AclGrant> Grants)
{
    /// <summary>Returns whether both ACLs have the same owner and grants, in any order.</summary>
    internal bool IsSameAs(AccessControlList other) =>
        OwnerId == other.OwnerId && Grants.ToHashSet().SetEquals(other.Grants);
}

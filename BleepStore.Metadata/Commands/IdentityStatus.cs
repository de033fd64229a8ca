namespace BleepStore.Metadata.Commands;

/// <summary>The result of an identity command. Any result other than <see cref="Done"/> means that nothing changed.</summary>
internal enum IdentityStatus
{
    Done = 0,

    /// <summary>The identity does not exist.</summary>
    Missing = 1,

    /// <summary>The name is already in use.</summary>
    Exists = 2,

    /// <summary>The identity or policy version is still in use, or an access key has changed since the caller read it.</summary>
    InUse = 3,

    /// <summary>The change would exceed a quota.</summary>
    LimitExceeded = 4,

    /// <summary>A referenced group, policy, tag or access key does not exist.</summary>
    PartMissing = 5,

    /// <summary>Only the LDAP directory can change the name of this identity or the members of this group.</summary>
    DirectoryManaged = 6,
}

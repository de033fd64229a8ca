namespace BleepStore.S3.Authentication.Signatures;

/// <summary>What a caller may do with the server itself (ADR 126). Each role includes the lower ones. The numeric values are stored in tokens.</summary>
internal enum ServerRole
{
    None = 0,

    /// <summary>Sees the state of the server, without secrets or object data.</summary>
    Viewer = 1,

    /// <summary>Also operates disks, nodes, checks, replication and backups.</summary>
    Administrator = 2,

    /// <summary>The root credentials, the admin token and local commands. No policy grants this role.</summary>
    Root = 3,
}

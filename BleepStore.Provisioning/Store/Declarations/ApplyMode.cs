namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>Which declared entries <c>config apply</c> removes if the file lacks them.</summary>
internal enum Pruning
{
    None,

    /// <summary>Those that only this file has declared.</summary>
    Own,

    All,
}

/// <summary>A <c>config apply</c> request.</summary>
/// <param name="Server">The running server's own declarations.</param>
/// <param name="IsServerFile">True if the applied file is the server's configuration file.</param>
/// <param name="Source">The name under which the store remembers the file. Null if the client has sent none.</param>
internal sealed record ApplyMode(ServerDeclarations Server, bool IsServerFile, Pruning Pruning, string? Source);

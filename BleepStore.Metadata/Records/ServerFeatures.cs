namespace BleepStore.Metadata.Records;

/// <summary>Decides whether the servers of a shared store can all handle a feature, so that a rolling upgrade stays safe.</summary>
internal static class ServerFeatures
{
    /// <summary>The <see cref="ServerRecord.FeatureLevel"/> of this release.</summary>
    public const int Current = 7;

    /// <summary>The level that reads and enforces the shared formats and protections that release 0.9.0 would ignore or drop.</summary>
    public const int SafeDefaults = 7;

    /// <summary>The level that reads and enforces the protective fields that release 0.8.0 would ignore or drop.</summary>
    public const int EnforcedRules = 6;

    /// <summary>The level that reads compressed data.</summary>
    public const int Compression = 5;

    /// <summary>The level that can use a backup target in snapshot format 4.</summary>
    public const int MirroredBackups = 4;

    private const int Replication = 1;
    private const int ExternalUsers = 2;
    private const int KeyServices = 2;
    private const int KeyDifferences = 2;

    /// <summary>Returns a server whose release is below a level, or null if there is none.</summary>
    public static async ValueTask<ServerRecord?> FindOldServerAsync(
        IMetadataStore metadata,
        int level,
        CancellationToken cancellationToken
    ) =>
        metadata.IsShared
            ? (await metadata.ListServersAsync(cancellationToken)).Servers.FirstOrDefault(server =>
                server.FeatureLevel < level
            )
            : null;

    /// <summary>
    /// Explains why the store cannot use bucket replication yet, or returns null. An earlier release would not queue its writes, and would
    /// drop the replication state of each version that it rewrites.
    /// </summary>
    public static string? FindReplicationProblem(IEnumerable<ServerRecord> servers) =>
        servers.FirstOrDefault(server => server.FeatureLevel < Replication) is { } old
            ? $"The server {old.Name} (process {old.ProcessId}) runs a release without bucket replication. Upgrade every server of the store."
            : null;

    /// <inheritdoc cref="FindReplicationProblem"/>
    public static async ValueTask<string?> FindReplicationProblemAsync(
        IMetadataStore metadata,
        CancellationToken cancellationToken
    ) =>
        metadata.IsShared ? FindReplicationProblem((await metadata.ListServersAsync(cancellationToken)).Servers) : null;

    /// <summary>Explains why the store cannot have directory users or self-service keys yet, or returns null. Release 0.2 ignores suspensions.</summary>
    public static async ValueTask<string?> FindExternalUserProblemAsync(
        IMetadataStore metadata,
        CancellationToken cancellationToken
    ) =>
        metadata.IsShared
        && (await metadata.ListServersAsync(cancellationToken)).Servers.FirstOrDefault(server =>
            server.FeatureLevel < ExternalUsers
        )
            is { } old
            ? $"The server {old.Name} runs a release without directory users and self-service keys. Upgrade every server of the store."
            : null;

    /// <summary>Explains why the store cannot hold keys that a key service has wrapped yet, or returns null.</summary>
    public static async ValueTask<string?> FindKeyServiceProblemAsync(
        IMetadataStore metadata,
        CancellationToken cancellationToken
    ) =>
        (await metadata.ListServersAsync(cancellationToken)).Servers.FirstOrDefault(server =>
            server.FeatureLevel < KeyServices
        )
            is { } old
            ? $"The server {old.Name} (process {old.ProcessId}) runs a release without key services. Upgrade every server of the store."
            : null;

    /// <summary>Returns whether every server records the <see cref="KeyDifference"/> rows of its writes.</summary>
    public static async ValueTask<bool> RecordsDifferencesAsync(
        IMetadataStore metadata,
        CancellationToken cancellationToken
    ) =>
        !metadata.IsShared
        || (await metadata.ListServersAsync(cancellationToken)).Servers.All(server =>
            server.FeatureLevel >= KeyDifferences
        );
}

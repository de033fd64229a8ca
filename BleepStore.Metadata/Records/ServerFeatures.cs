namespace BleepStore.Metadata.Records;

/// <summary>Decides whether the servers of a shared store can all handle a feature, so that a rolling upgrade stays safe.</summary>
internal static class ServerFeatures
{
    /// <summary>The <see cref="ServerRecord.FeatureLevel"/> of this release.</summary>
    public const int Current = 7;

    /// <summary>The level that reads and enforces the shared formats and protections that release 0.9.0 would ignore or drop.</summary>
    public const int SafeDefaults = 7;

    /// <summary>The lowest level beside which this release starts: that of release 0.9.0.</summary>
    public const int OldestPeer = 6;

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
}

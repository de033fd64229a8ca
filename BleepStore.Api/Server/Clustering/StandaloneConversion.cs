using BleepStore.Api.Authentication.Signatures;
using BleepStore.Api.Server.CommandLine;
using BleepStore.Api.Server.Configuration;
using BleepStore.Api.Server.Hosting;
using BleepStore.Api.Server.RootKeys;
using BleepStore.Cluster;
using BleepStore.Cluster.Peers;
using BleepStore.Metadata.Files;
using BleepStore.Metadata.Sqlite;

namespace BleepStore.Api.Server.Clustering;

/// <summary>
/// Converts a stopped one-node cluster to a standalone store. The conversion runs the node without any S3 listener, so no write can arrive after
/// the metadata is copied. It is safe to run again after an interruption.
/// </summary>
internal static class StandaloneConversion
{
    private const string UnfinishedSuffix = ".from-cluster";

    /// <summary>Runs the conversion.</summary>
    /// <param name="discardsEvents">True to proceed even if events have not been delivered.</param>
    /// <exception cref="StartException">The cluster cannot be converted.</exception>
    public static async Task RunAsync(
        BleepStoreOptions options, ClusterSettings cluster, bool discardsEvents, HostEnvironmentValues environment, CancellationToken cancellationToken)
    {
        try
        {
            RequireStoppedLastNode(cluster);
            await using var store = await StoreOpener.OpenAsync(options, environment.WithClusterRootKey(options), cancellationToken);
            await RequireConvertibleAsync(store, discardsEvents, cancellationToken);
            await WriteDatabaseAsync(store, options.AsStandalone(), cluster, environment, cancellationToken);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or RootKeyException)
        {
            throw new StartException(ExitCodes.StoreUnavailable, $"Cannot convert the cluster. {e.Message}", e);
        }

        await StoreOpener.ClaimAsync(options.AsStandalone(), acceptEmptyStorage: false, environment, cancellationToken);
    }

    // Check before opening the store. Opening would create a new cluster if none exists, or wait minutes for a quorum if the cluster has other nodes.
    private static void RequireStoppedLastNode(ClusterSettings cluster)
    {
        if (!Directory.Exists(cluster.ReplicaDirectory))
        {
            throw new IOException($"No cluster metadata was found in {cluster.ReplicaDirectory}.");
        }

        RequireNoPeers([.. PeerRegistry.GetPeers(cluster with { Others = [] }).Select(peer => peer.Addr)]);
        MetadataFiles.LockDirectory(cluster.ReplicaDirectory).Dispose();
    }

    private static void RequireNoPeers(string[] peers)
    {
        if (peers.Length > 0)
        {
            throw new IOException($"Remove the other nodes first with 'bleepstore cluster remove': {string.Join(", ", peers)}.");
        }
    }

    private static async Task RequireConvertibleAsync(OpenedStore store, bool discardsEvents, CancellationToken cancellationToken)
    {
        var status = await store.Cluster!.GetStatusAsync(cancellationToken);
        RequireNoPeers([.. status.Nodes.Where(node => node.Id != status.NodeId).Select(node => node.Addr)]);
        if (store.Ownership.Mismatch is { } mismatch)
        {
            throw new IOException(mismatch);
        }

        if (!discardsEvents && await store.Metadata.CountEventsAsync(cancellationToken) is var queue && queue != default)
        {
            throw new IOException(
                $"{queue.Events} pending events and {queue.DeadLetters} dead letters would be lost. Start the server to deliver them, or use --discard-events.");
        }
    }

    private static async Task WriteDatabaseAsync(
        OpenedStore store, BleepStoreOptions options, ClusterSettings cluster, HostEnvironmentValues environment, CancellationToken cancellationToken)
    {
        var database = Path.GetFullPath(options.Metadata.SqlitePath);
        var directory = Directory.CreateDirectory(Path.GetDirectoryName(database)!).FullName;
        foreach (var extension in (string[])["-shm", "-wal", ""])
        {
            File.Delete(database + UnfinishedSuffix + extension);
        }

        await using (var target = new SqliteMetadataStore(
            new SqliteMetadataOptions { Path = directory, FileName = Path.GetFileName(database) + UnfinishedSuffix, NewStoreId = store.StoreId }))
        {
            var rootKey = RootKeyFile.Open(options, environment.Variables, mayCreate: true);
            await MetadataCopy.CopyAsync(store.Metadata, store.RootKey, target, rootKey, environment.Time, cancellationToken);
        }

        MetadataCopy.MoveAside(database, ".unused");

        // Write a marker file that declares the cluster metadata outdated, so that neither a second conversion nor a cluster startup uses
        // that metadata. Do this before the database gets its final name, because a standalone server can accept writes from that moment
        // on. If the database is never renamed, startup discards the marker.
        ClusterConversion.MarkDatabaseAsCurrent(cluster, store.StoreId);
        File.Move(database + UnfinishedSuffix, database);
        FileCalls.SyncDirectory(directory);
    }
}

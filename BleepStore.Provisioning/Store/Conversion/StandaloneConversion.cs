using BleepStore.Cluster;
using BleepStore.Cluster.Peers;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata.Files;
using BleepStore.Metadata.Sqlite;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Provisioning.Store.Conversion;

/// <summary>
/// Converts a stopped one-node cluster to a standalone store. The conversion starts the node without an S3 listener, so that no client can
/// write after the metadata is copied. An interrupted conversion can safely be run again.
/// </summary>
internal static class StandaloneConversion
{
    private const string UnfinishedSuffix = ".from-cluster";

    /// <summary>Runs the conversion.</summary>
    /// <param name="discardsEvents">True to proceed even if events have not been delivered.</param>
    /// <exception cref="CommandException">The cluster cannot be converted.</exception>
    public static async Task RunAsync(
        BleepStoreOptions options,
        ClusterSettings cluster,
        bool discardsEvents,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        DatabaseIdentity predecessor;
        CopyOrigin? origin;
        try
        {
            RequireStoppedLastNode(cluster);
            await using var store = await StoreOpener.OpenAsync(
                options,
                environment.WithClusterRootKey(options),
                cancellationToken
            );
            await RequireConvertibleAsync(store, discardsEvents, cancellationToken);

            // A tier's first check replaces its ownership token, which must not happen during the copy.
            await Task.WhenAll(store.Tiers.All.Select(tier => tier.CheckAsync(cancellationToken)));
            predecessor = store.Ownership.Settings.Database;
            origin = await ConversionOrigin.FindAsync(
                store.Metadata,
                store.Ownership.Clones.Home,
                databasePath: null,
                cancellationToken
            );
            await WriteDatabaseAsync(store, options.AsStandalone(), cluster, environment, cancellationToken);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or RootKeyException)
        {
            throw new CommandException(ExitCodes.StoreUnavailable, $"Cannot convert the cluster. {e.Message}", e);
        }

        var (ownership, _) = await StoreOpener.ClaimAsync(
            options.AsStandalone(),
            acceptEmptyStorage: false,
            environment,
            cancellationToken
        );
        if (origin is not null)
        {
            await using var metadata = await MetadataStoreFactory.OpenAsync(
                options.AsStandalone().Metadata,
                environment,
                isReadOnly: false,
                cancellationToken
            );
            await ConversionOrigin.ClaimAsync(
                origin,
                metadata,
                ownership.Clones.Home,
                environment.Time.GetUtcNow(),
                cancellationToken
            );
        }

        await HandOverTiersAsync(options.AsStandalone(), predecessor, environment, cancellationToken);
        await OfflineSnapshot.TakeAsync(options.AsStandalone(), environment, Console.Error, cancellationToken);
    }

    private static async Task HandOverTiersAsync(
        BleepStoreOptions options,
        DatabaseIdentity predecessor,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        if (options.Tiers.IsEmpty)
        {
            return;
        }

        await using var metadata = await MetadataStoreFactory.OpenAsync(
            options.Metadata,
            environment,
            isReadOnly: false,
            cancellationToken
        );
        await using var tiers = await OfflineTiers.OpenAsync(
            options,
            metadata,
            predecessor,
            environment,
            cancellationToken
        );
        foreach (var tier in tiers.Tiers.All)
        {
            await tier.CheckAsync(cancellationToken);
            if (tier.Problem is { } problem)
            {
                await Console.Error.WriteLineAsync(
                    $"bleepstore: warning: Tier {tier.Name} still belongs to the cluster. {LogText.EscapeControls(problem)} "
                        + "Start the server, and run 'bleepstore storage claim --all'.",
                    CancellationToken.None
                );
            }
        }
    }

    // Run this check before opening the store. If no cluster exists, opening the store would create one. If the cluster has other nodes,
    // opening the store would wait several minutes for a quorum.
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
            throw new IOException(
                $"Remove the other nodes first with 'bleepstore cluster remove': {string.Join(", ", peers)}."
            );
        }
    }

    private static async Task RequireConvertibleAsync(
        OpenedStore store,
        bool discardsEvents,
        CancellationToken cancellationToken
    )
    {
        var status = await store.Cluster!.GetStatusAsync(cancellationToken);
        RequireNoPeers([.. status.Nodes.Where(node => node.Id != status.NodeId).Select(node => node.Addr)]);
        if (store.Ownership.Mismatch is { } mismatch)
        {
            throw new IOException(mismatch);
        }

        if (discardsEvents)
        {
            return;
        }

        var queue = await store.Metadata.CountEventsAsync(cancellationToken);
        if (queue != default)
        {
            throw new IOException(
                $"{queue.Events} pending events and {queue.DeadLetters} dead letters would be lost. "
                    + "Start the server to deliver the pending events, and run 'bleepstore events redrive' to retry the dead letters. "
                    + "To convert anyway, use --discard-events."
            );
        }
    }

    private static async Task WriteDatabaseAsync(
        OpenedStore store,
        BleepStoreOptions options,
        ClusterSettings cluster,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        var database = Path.GetFullPath(options.Metadata.SqlitePath);
        var directory = Directory.CreateDirectory(Path.GetDirectoryName(database)!).FullName;
        foreach (var extension in (string[])["-shm", "-wal", ""])
        {
            File.Delete(database + UnfinishedSuffix + extension);
        }

        await using (
            var target = new SqliteMetadataStore(
                new SqliteMetadataOptions
                {
                    Path = directory,
                    FileName = Path.GetFileName(database) + UnfinishedSuffix,
                    NewStoreId = store.StoreId,
                }
            )
        )
        {
            var rootKey = store.RootKey.IsProtected
                ? null
                : RootKeyFile.Open(options, environment.Variables, mayCreate: true);
            await MetadataCopy.CopyAsync(
                store.Metadata,
                store.RootKey,
                target,
                rootKey,
                environment.Time,
                cancellationToken
            );
            await MetadataCopy.RenameNodeAsync(target, cluster.Self.Id, newId: "", environment.Time, cancellationToken);
        }

        MetadataCopy.MoveAside(database, ".unused");

        // Write a marker file that declares the cluster metadata outdated, so that neither a second conversion nor a cluster startup uses
        // that metadata. Write it before the rename below, because a standalone server can accept writes as soon as the database has its
        // final name. If the process stops before the rename, the next cluster startup finds no standalone database and deletes the marker
        // file.
        ClusterConversion.MarkDatabaseAsCurrent(cluster, store.StoreId);
        DurableFile.Move(database + UnfinishedSuffix, database);
    }
}

using BleepStore.Cluster;
using BleepStore.Cluster.Peers;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Maintenance.MetadataLogs;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Metadata;
using BleepStore.Metadata.Sqlite;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store.Restore;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Clones;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Transfer.MetadataExportImport;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Provisioning.Store.Conversion;

/// <summary>
/// Converts a standalone store into a one-node cluster by copying its metadata rows to the cluster. The object data stays in place. The
/// last step renames the standalone database. If the conversion is interrupted before that step, the next startup repeats it from the
/// beginning.
/// </summary>
internal sealed class ClusterConversion : IAsyncDisposable
{
    private const string OldDatabaseSuffix = ".before-cluster";

    private readonly string _database;
    private readonly MarkerFile _marker;
    private readonly SqliteMetadataStore _store;
    private bool _isDisposed;

    private ClusterConversion(string database, MarkerFile marker)
    {
        _database = database;
        _marker = marker;
        _store = new SqliteMetadataStore(
            new SqliteMetadataOptions { Path = Path.GetDirectoryName(database)!, FileName = Path.GetFileName(database) }
        );
    }

    /// <summary>The store ID, which the cluster inherits.</summary>
    public string StoreId => _store.StoreId;

    /// <summary>Starts the conversion. Call before the node joins the cluster. Returns null if there is no standalone store to convert.</summary>
    /// <exception cref="CommandException">The configuration lists other nodes, or the standalone database and the cluster metadata belong to
    /// different stores.</exception>
    public static async Task<ClusterConversion?> BeginAsync(
        ClusterSettings cluster,
        MetadataOptions options,
        bool isGateway
    )
    {
        var database = Path.GetFullPath(options.SqlitePath);
        var marker = MarkerOf(cluster);
        if (!File.Exists(database))
        {
            marker.Clear();
            return null;
        }

        if ((Directory.Exists(EtcdDirectoryOf(cluster)) || !RaftCoordinator.IsNew(cluster)) && !marker.IsSet)
        {
            // The cluster already has its own metadata, and there is no marker file (see MarkDatabaseAsCurrent). The standalone database is
            // therefore a leftover and must not be converted.
            return null;
        }

        // The marker file normally means that a conversion is in progress. However, earlier releases wrote an empty marker file, and with
        // cloud storage they did not delete it after the conversion. An empty marker file therefore does not show whether the conversion
        // finished.
        if (isGateway && marker.Read() is "")
        {
            throw new CommandException(
                ExitCodes.StoreUnavailable,
                $"This node has both a standalone database and cluster metadata. If the cluster has served requests, move {database} elsewhere. "
                    + $"Otherwise, move {cluster.Directory} elsewhere to repeat the conversion."
            );
        }

        if (!cluster.Others.IsEmpty)
        {
            throw new CommandException(
                ExitCodes.StoreUnavailable,
                $"This node has a standalone store at {database}. "
                    + "To convert it, list only this node in cluster.peers, start it, then add the other nodes. "
                    + "To join a cluster without this store, move the database elsewhere."
            );
        }

        // Open the standalone database before deleting any cluster metadata. If the database is unusable, the cluster directory may hold
        // the only copy of the metadata.
        var conversion = new ClusterConversion(database, marker);
        try
        {
            conversion.DeleteSupersededMetadata(cluster);
            return conversion;
        }
        catch
        {
            await conversion.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Durably writes a marker file. The marker means that the store's standalone database supersedes any metadata in the cluster
    /// directory.
    /// </summary>
    public static void MarkDatabaseAsCurrent(ClusterSettings cluster, string storeId)
    {
        Directory.CreateDirectory(cluster.Directory);
        MarkerOf(cluster)
            .Set($"The standalone database of store {storeId} supersedes the metadata in this directory.\n");
    }

    /// <summary>Copies the metadata into the cluster.</summary>
    /// <param name="metadata">The cluster metadata store.</param>
    /// <param name="options">Locates the standalone store's root key, which encrypts its stored secrets.</param>
    /// <param name="environment">Provides the cluster's root key.</param>
    public async Task CopyRowsAsync(
        IMetadataStore metadata,
        BleepStoreOptions options,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        await ImportState.RequireCompleteAsync(_store, cancellationToken);
        await MarkedRestoreTarget.RequireRestoredAsync(_store, _database, cancellationToken);
        await CopyWithKeysAsync(metadata, options, environment, cancellationToken);
        await MetadataCopy.RenameNodeAsync(
            metadata,
            oldId: "",
            options.Cluster!.Self.Id,
            environment.Time,
            cancellationToken
        );
        await MetadataCopy.CopyEventsAsync(_store, metadata, environment.Time, cancellationToken);
    }

    private async Task CopyWithKeysAsync(
        IMetadataStore metadata,
        BleepStoreOptions options,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        if (await ProtectedKeys.ReadAsync(_store, cancellationToken) is { Root: not null })
        {
            await MetadataCopy.CopyAsync(
                _store,
                sourceKey: null,
                metadata,
                targetKey: null,
                environment.Time,
                cancellationToken
            );
            return;
        }

        var wrapped = await _store.ListCredentialsAsync(after: null, limit: 1, cancellationToken);
        var newKey = RootKeyFile.Open(options, environment.Variables, mayCreate: false);
        var oldKey =
            wrapped is [var credential] && !newKey.Includes(RootKey.IdOf(credential.WrappedSecret.Span))
                ? RootKeyFile.Open(options.RootKeyPath, fromEnvironment: null, mayCreate: false)
                : newKey;
        await MetadataCopy.CopyAsync(_store, oldKey, metadata, newKey, environment.Time, cancellationToken);
    }

    private static string EtcdDirectoryOf(ClusterSettings cluster) => Path.Join(cluster.Directory, "etcd");

    private static MarkerFile MarkerOf(ClusterSettings cluster) => new(Path.Join(cluster.Directory, "taking-over"));

    private void DeleteSupersededMetadata(ClusterSettings cluster)
    {
        if (_marker.Read() is { Length: > 0 } marker && !marker.Contains(StoreId, StringComparison.Ordinal))
        {
            throw new CommandException(
                ExitCodes.StoreUnavailable,
                $"The database {_database} belongs to a different store than the cluster metadata in {cluster.Directory}. "
                    + "Restore the original database, or move one of the two elsewhere."
            );
        }

        MarkDatabaseAsCurrent(cluster, StoreId);
        foreach (
            var directory in ((string[])[EtcdDirectoryOf(cluster), cluster.ReplicaDirectory]).Where(Directory.Exists)
        )
        {
            Directory.Delete(directory, recursive: true);
        }

        // Clear the saved peer list. Otherwise, the node would try to join those peers instead of creating a new cluster.
        PeerRegistry.Save(cluster, []);
    }

    /// <summary>Lets the cluster continue the standalone store's backups, unless that store is a copy.</summary>
    public async Task RecordMoveAsync(OpenedStore store, DateTimeOffset now, CancellationToken cancellationToken)
    {
        if (store.Ownership is not { Mismatch: null, Settings.Predecessor: { } predecessor })
        {
            return;
        }

        var recorded = await CloneGuard.FindRecordedHomeAsync(_store, cancellationToken);
        var home = await StoreHome.FindAsync(
            _store,
            StoreHome.AsRecorded(predecessor, recorded),
            recorded,
            cancellationToken
        );
        if (await ConversionOrigin.FindAsync(_store, home, _database, cancellationToken) is { } origin)
        {
            await ConversionOrigin.ClaimAsync(
                origin,
                store.Metadata,
                store.Ownership.Clones.Home,
                now,
                cancellationToken
            );
        }
    }

    /// <summary>
    /// Records what <see cref="ConversionCleanup"/> may remove from the disks. Their snapshots and log are obsolete only if the converted
    /// database owns the disks and is not older than the log, which is also what a standalone server requires before it replaces them.
    /// </summary>
    public async Task RecordSupersededAsync(
        OpenedStore store,
        BleepStoreOptions options,
        CancellationToken cancellationToken
    )
    {
        if (store.Disks is not { } pool)
        {
            return;
        }

        var kept = KeptMetadata.TermOf(await _store.FindPropertyAsync(KeptMetadata.Property, cancellationToken));
        var mark = _store.Logging.ReadMark();
        var history = await DiskHistory.ReadAsync(
            MetadataDisks.ListOnline(pool.Disks),
            StoreId,
            mark,
            kept,
            new DiskCalls(TimeProvider.System, NullLogger.Instance),
            cancellationToken
        );
        var isCurrent = store.Ownership.Mismatch is null && !history.IsNewer;
        long? last = isCurrent ? Math.Max(history.HighestTerm, mark?.Position.Term ?? 0) : null;
        new SupersededMetadata(kept, last, [.. ListKeyIds(store, options)]).Save(options.Cluster!);
    }

    /// <summary>Lists the root keys that this node has outside its disks: the cluster's, and those of the standalone server's key file.</summary>
    public static IEnumerable<string> ListKeyIds(OpenedStore store, BleepStoreOptions options) =>
        store.RootKey.Ids.Union(ListKeyFileIds(options), StringComparer.Ordinal);

    private static IEnumerable<string> ListKeyFileIds(BleepStoreOptions options)
    {
        try
        {
            return RootKeyFile.Open(options.RootKeyPath, fromEnvironment: null, mayCreate: false).Ids;
        }
        catch (RootKeyException)
        {
            return [];
        }
    }

    /// <summary>Renames the old database, which completes the conversion.</summary>
    public async Task FinishAsync()
    {
        await DisposeAsync();
        MetadataCopy.MoveAside(_database, OldDatabaseSuffix);
        _marker.Clear();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (!Interlocked.Exchange(ref _isDisposed, true))
        {
            await _store.DisposeAsync();
        }
    }
}

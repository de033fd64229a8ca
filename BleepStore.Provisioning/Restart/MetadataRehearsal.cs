using System.Runtime.CompilerServices;
using BleepStore.Cluster;
using BleepStore.Cluster.Coordination;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Metadata;
using BleepStore.Metadata.Etcd;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Storage.FileSystem;

namespace BleepStore.Provisioning.Restart;

/// <summary>The step of a <see cref="RestartRehearsal"/> that finds out whether the configuration still leads to the running server's metadata.</summary>
internal sealed class MetadataRehearsal(
    RestartSubject server,
    BleepStoreOptions options,
    HostEnvironmentValues environment,
    RehearsalFindings findings
) : IAsyncDisposable
{
    private IMetadataStore? _login;

    /// <summary>The metadata for the later steps: a new connection to an external database, because the running server's password may be revoked.</summary>
    public IMetadataStore Metadata => _login ?? server.Store.Metadata;

    public ValueTask DisposeAsync() => _login?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <summary>Returns true if the next start would open the same metadata, so that the later steps can query it.</summary>
    public async Task<bool> RunAsync(CancellationToken cancellationToken)
    {
        StartupChecks.RequireUsableMetadata(options);
        if (options.Cluster?.UsesDatabase != server.Options.Cluster?.UsesDatabase)
        {
            return Unverified("The configuration changes the kind of deployment");
        }

        if (IdentityOf(options.Cluster) != IdentityOf(server.Options.Cluster))
        {
            findings.Unverified.Add(
                "The node's ID, address, secret or cluster.data_dir has changed. The restart check cannot tell whether the cluster accepts that."
            );
        }

        return options switch
        {
            { Cluster: { UsesDatabase: false } cluster } => await CheckRaftAsync(cluster, cancellationToken),
            { Metadata.Engine: MetadataEngine.Memory } => server.Store.Metadata.IsDurable
                && Unverified("The configuration selects the memory engine"),
            { Metadata.IsOnDisk: true } => await CheckEmbeddedAsync(cancellationToken),
            _ => await LogInAsync(cancellationToken),
        };
    }

    private static string? IdentityOf(ClusterSettings? node) =>
        node is null ? null : $"{node.Self.Id}\n{node.Self.Addr}\n{node.Secret}\n{node.Directory}";

    // Not inlined, so that the etcd client is loaded only when it is used.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private async Task<bool> CheckRaftAsync(ClusterSettings cluster, CancellationToken cancellationToken)
    {
        RaftCoordinator.RequireStartable(cluster);
        if (cluster.Etcd is { } external)
        {
            await using var connection = await EtcdRowStore.OpenAsync(external, environment.Time, cancellationToken);
        }
        else if (!EtcdProcess.IsInstalled)
        {
            throw new IOException("etcd is not on the PATH.");
        }

        return true;
    }

    // The file is not opened: closing any descriptor of it would release the running database's POSIX locks.
    private async Task<bool> CheckEmbeddedAsync(CancellationToken cancellationToken)
    {
        var path = options.Metadata.DatabaseFile.Path;
        if (!File.Exists(path))
        {
            // Startup would create a new store, unless the storage still belongs to this one.
            await using var storage = await StorageFactory.PeekAsync(
                options.Storage,
                server.Store.StoreId,
                environment,
                cancellationToken
            );
            var cause =
                $"{path} does not exist, so the server would not find this store. Check the mount and the 'data' setting.";
            findings.Failures.Add(
                RestartStep.Metadata.Fail(cause, starts: storage.StoreId is null && !options.Server.IsReadOnly)
            );
            return false;
        }

        return (
                server.Options.Metadata.IsOnDisk
                && CanonicalPath.Of(path) == CanonicalPath.Of(server.Options.Metadata.DatabaseFile.Path)
            ) || Unverified($"The configuration selects another database, {path}");
    }

    private async Task<bool> LogInAsync(CancellationToken cancellationToken)
    {
        // These clients create a missing table or container when they connect.
        if (
            options.Metadata.Engine is MetadataEngine.DynamoDb or MetadataEngine.Cosmos
            && PlaceOf(options.Metadata) != PlaceOf(server.Options.Metadata)
        )
        {
            return Unverified($"The configuration selects another database, {options.Metadata.Location}");
        }

        var fresh = _login = await MetadataStoreFactory.OpenAsync(
            options.Metadata,
            environment,
            isReadOnly: true,
            cancellationToken
        );
        return fresh.StoreId == server.Store.Metadata.StoreId
            ? true
            : throw new IOException(
                $"{options.Metadata.Location} contains store {fresh.StoreId}, but this server runs store {server.Store.Metadata.StoreId}."
            );

        static string PlaceOf(MetadataOptions metadata) =>
            $"{metadata.Location} {metadata.DynamoDb.Region} {metadata.DynamoDb.EndpointUrl} {metadata.Cosmos.Database}";
    }

    private bool Unverified(string change)
    {
        findings.Unverified.Add(
            $"{change}. The restart check has therefore verified only the configuration and the listeners."
        );
        return false;
    }
}

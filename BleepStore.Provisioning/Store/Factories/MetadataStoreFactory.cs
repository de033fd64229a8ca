using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using BleepStore.Cluster;
using BleepStore.Cluster.Coordination;
using BleepStore.Common;
using BleepStore.Configuration.Sections;
using BleepStore.Metadata;
using BleepStore.Metadata.Cosmos;
using BleepStore.Metadata.DynamoDb;
using BleepStore.Metadata.Etcd;
using BleepStore.Metadata.Firestore;
using BleepStore.Metadata.Local;
using BleepStore.Metadata.Memory;
using BleepStore.Metadata.Postgres;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Sqlite;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Storage.CloudCredentials;
using BleepStore.Storage.FileSystem;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Provisioning.Store;

/// <summary>Opens the configured metadata store.</summary>
internal static class MetadataStoreFactory
{
    private const string DefaultRegion = "us-east-1";

    // Opening is retried, because the database may still be starting or the cluster may not have a quorum yet.
    private static readonly RowStoreRetryPolicy StartupRetries = new(TimeProvider.System, TimeSpan.FromSeconds(15));
    private static readonly TimeSpan QuorumTimeout = TimeSpan.FromMinutes(5);
    private static readonly RowStoreRetryPolicy QuorumRetries = new(TimeProvider.System, QuorumTimeout);

    /// <summary>Connects to the store and initializes it if it is new.</summary>
    /// <param name="environment">Provides cloud credentials.</param>
    /// <param name="isReadOnly">True to create and change nothing, except for the lock file of a local directory.</param>
    /// <param name="newStoreId">The ID for a new store, or null to generate one.</param>
    /// <param name="node">The local cluster node. Null for CLI commands.</param>
    /// <param name="log">
    /// Receives messages about long waits and metadata format migrations. By default, these messages are written to standard error.
    /// </param>
    /// <param name="warn">Receives a warning if the database has too little capacity. Null skips that check.</param>
    [SuppressMessage("Reliability", "CA2000", Justification = "The caller owns the store.")]
    public static async ValueTask<IMetadataStore> OpenAsync(
        MetadataOptions options,
        HostEnvironmentValues environment,
        bool isReadOnly,
        CancellationToken cancellationToken,
        string? newStoreId = null,
        ClusterNode? node = null,
        Action<LogLevel, string>? log = null,
        Action<string>? warn = null
    ) =>
        options.Engine switch
        {
            MetadataEngine.Sqlite => OpenSqlite(
                options,
                environment,
                isReadOnly,
                newStoreId,
                log ?? WriteToStandardError
            ),
            MetadataEngine.Memory => new MemoryMetadataStore(),
            _ => await SharedMetadataStore.OpenAsync(
                await ConnectAsync(options, environment, node, isReadOnly, warn, cancellationToken),
                new SharedStoreOptions
                {
                    NewStoreId = newStoreId,
                    IsReadOnly = isReadOnly,
                    IsCluster = options.HoldsCluster,
                    OnRollback = node?.Database is { } database ? database.ClaimRequest.TrySave : null,
                    OpenTimeout = options.Etcd.Cluster is null ? null : QuorumTimeout,
                    OnWaiting = message => (log ?? WriteToStandardError)(LogLevel.Warning, message),
                    OnMigrated = message => (log ?? WriteToStandardError)(LogLevel.Information, message),
                    ChecksClock = ChecksClock(environment),
                    Rest = environment.Jobs?.Rest,
                },
                environment.CrashPoints.Hit,
                environment.Leave,
                cancellationToken
            ),
        };

    /// <summary>Connects to a shared database without opening or creating a store in it.</summary>
    public static ValueTask<IRowStore> OpenDatabaseAsync(
        MetadataOptions options,
        HostEnvironmentValues environment,
        bool isReadOnly,
        CancellationToken cancellationToken
    ) => ConnectAsync(options, environment, node: null, isReadOnly, warn: null, cancellationToken);

    // If a test supplies its own clock, no reference clock may override it.
    private static bool ChecksClock(HostEnvironmentValues environment) => environment.Time == TimeProvider.System;

    private static void WriteToStandardError(LogLevel level, string message) =>
        Console.Error.WriteLine($"bleepstore: {LogText.EscapeControls(message)}");

    private static async ValueTask<IRowStore> ConnectAsync(
        MetadataOptions options,
        HostEnvironmentValues environment,
        ClusterNode? node,
        bool isReadOnly,
        Action<string>? warn,
        CancellationToken cancellationToken
    )
    {
        RaftFence.RequireNone(options.Etcd.Cluster);
        var rows = await (options.Etcd.Cluster is null ? StartupRetries : QuorumRetries).ReadAsync(
            token => OpenRowsOnceAsync(options, environment, node, isReadOnly, warn, token),
            cancellationToken
        );
        try
        {
            // Opening an empty database creates a store, which a cluster node may do only with the consent of its peers.
            await (node?.Database?.PrepareAsync(rows, cancellationToken) ?? Task.CompletedTask);
            return rows;
        }
        catch
        {
            await rows.DisposeAsync();
            throw;
        }
    }

    private static async ValueTask<IRowStore> OpenRowsOnceAsync(
        MetadataOptions options,
        HostEnvironmentValues environment,
        ClusterNode? node,
        bool isReadOnly,
        Action<string>? warn,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await OpenRowsAsync(options, environment, node, isReadOnly, warn, cancellationToken);
        }
        catch (RowStoreException e) when (options.Etcd.Cluster is null && !StartupRetry.IsTransient(e))
        {
            // Skip the retries, because waiting cannot fix a wrong certificate or a missing password.
            throw RowStoreRetryPolicy.ToPublic(e, outcomeUnknown: false);
        }
    }

    // Separate methods ensure that only the selected engine's client assembly is loaded.
    private static ValueTask<IRowStore> OpenRowsAsync(
        MetadataOptions options,
        HostEnvironmentValues environment,
        ClusterNode? node,
        bool isReadOnly,
        Action<string>? warn,
        CancellationToken cancellationToken
    ) =>
        options.Engine switch
        {
            MetadataEngine.Local => OpenLocalAsync(options, isReadOnly),
            MetadataEngine.Postgres => OpenPostgresAsync(options.Postgres, environment, isReadOnly, cancellationToken),
            MetadataEngine.DynamoDb => OpenDynamoDbAsync(options.DynamoDb, environment, isReadOnly, cancellationToken),
            MetadataEngine.Firestore => RuntimeFeature.IsDynamicCodeSupported
                ? OpenFirestoreAsync(options.Firestore, environment, cancellationToken)
                : throw NotInNativeBinary("firestore"),
            MetadataEngine.Cosmos => RuntimeFeature.IsDynamicCodeSupported
                ? OpenCosmosAsync(options.Cosmos, environment, isReadOnly, warn, cancellationToken)
                : throw NotInNativeBinary("cosmos"),
            MetadataEngine.Etcd => OpenEtcdAsync(options.Etcd, environment.Time, node, cancellationToken),
            _ => throw new ArgumentOutOfRangeException(nameof(options), options.Engine, "Unsupported metadata engine."),
        };

    private static SqliteMetadataStore OpenSqlite(
        MetadataOptions options,
        HostEnvironmentValues environment,
        bool isReadOnly,
        string? newStoreId,
        Action<LogLevel, string> log
    ) =>
        new(
            new SqliteMetadataOptions
            {
                Path = Path.GetDirectoryName(Path.GetFullPath(options.SqlitePath)) ?? "/",
                FileName = Path.GetFileName(options.SqlitePath),
                IsReadOnly = isReadOnly,
                NewStoreId = newStoreId,
                ReserveBytes = environment.MetadataReserveBytes,
                LeavesEmptyWal = true,
                OnWarning = message => log(LogLevel.Warning, message),
                Jobs = environment.Jobs,
                Clock = ChecksClock(environment) ? ClockGuard.ForSingleServer(environment.Time, Uptime.Read) : null,
            },
            environment.CrashPoints.Hit,
            ProcessFatalErrors.Instance.End
        );

    [SuppressMessage("Reliability", "CA2000", Justification = "The metadata store owns the row store.")]
    private static ValueTask<IRowStore> OpenLocalAsync(MetadataOptions options, bool isReadOnly) =>
        ValueTask.FromResult<IRowStore>(
            new LocalRowStore(options.LocalRoot, ProcessFatalErrors.Instance.End, isReadOnly)
        );

    private static async ValueTask<IRowStore> OpenPostgresAsync(
        PostgresOptions options,
        HostEnvironmentValues environment,
        bool isReadOnly,
        CancellationToken cancellationToken
    )
    {
        var passwordProvider = options.UseManagedIdentity
            ? await OpenEntraPasswordAsync(options, environment, cancellationToken)
            : null;
        try
        {
            return await PostgresRowStore.OpenAsync(
                options.Secret ?? new RotatingSecret(options.ConnectionString!),
                options.Schema,
                passwordProvider,
                isReadOnly,
                cancellationToken
            );
        }
        catch (ArgumentException e)
        {
            throw new CommandException(
                ExitCodes.Usage,
                $"metadata.postgres.connection_string is invalid: {e.Message}",
                e
            );
        }
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static Task<Func<CancellationToken, ValueTask<string>>> OpenEntraPasswordAsync(
        PostgresOptions options,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    ) =>
        AzureCredentials.OpenPostgresAsync(
            options.ConnectionString!,
            environment.Variables,
            environment.Time,
            cancellationToken
        );

    private static async ValueTask<IRowStore> OpenDynamoDbAsync(
        DynamoDbOptions options,
        HostEnvironmentValues environment,
        bool isReadOnly,
        CancellationToken cancellationToken
    )
    {
        var access = S3Access.Read(
            options.EndpointUrl,
            options.Region,
            options.UseManagedIdentity,
            environment.Variables,
            service: "DYNAMODB"
        );
        var credentials = access.GetCredentials("DynamoDB");
        // Get credentials now, so that startup can tell an authentication failure from an outage.
        await credentials.GetCredentialsAsync().WaitAsync(cancellationToken);
        return await DynamoRowStore.OpenAsync(
            new DynamoOptions(options.Table, access.Region ?? DefaultRegion, access.EndpointUrl, credentials)
            {
                Keys = RotatingAwsKeys.SecretOf(credentials),
                IsReadOnly = isReadOnly,
            },
            cancellationToken
        );
    }

    [SuppressMessage("Reliability", "CA2000", Justification = "The metadata store owns the row store.")]
    private static async ValueTask<IRowStore> OpenFirestoreAsync(
        FirestoreMetadataOptions options,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        var emulator = environment.Variables.FindVariable(FirestoreMetadataOptions.EmulatorVariable);
        var credentials = await GoogleCredentials.FindAsync(
            GoogleCredentials.FirestoreScope,
            options.CredentialsFile,
            options.UseManagedIdentity,
            isGoogle: emulator is null,
            environment.Variables,
            environment.Time,
            cancellationToken
        );
        if (credentials is null && emulator is null)
        {
            throw new CommandException(
                ExitCodes.Usage,
                "No Firestore credentials found. "
                    + "Set metadata.firestore.use_managed_identity, metadata.firestore.credentials_file or GOOGLE_APPLICATION_CREDENTIALS."
            );
        }

        return new FirestoreRowStore(
            new FirestoreOptions(
                options.Project!,
                options.Database,
                options.Collection,
                emulator,
                credentials is null ? null : credentials.GetTokenAsync
            )
        );
    }

    private static async ValueTask<IRowStore> OpenCosmosAsync(
        CosmosDbOptions options,
        HostEnvironmentValues environment,
        bool isReadOnly,
        Action<string>? warn,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var connection = new CosmosOptions(
                options.ManagedIdentityEndpoint ?? options.ConnectionString!,
                options.Database,
                options.Container
            )
            {
                Service = options.Service,
                IsReadOnly = isReadOnly,
                Secret = options.Secret,
                Credential = options.ManagedIdentityEndpoint is null
                    ? null
                    : await AzureCredentials.OpenAsync(
                        AzureCredentials.CosmosScopeOf(new Uri(options.ManagedIdentityEndpoint)),
                        environment.Variables,
                        environment.Time,
                        cancellationToken
                    ),
            };
            var rows = await CosmosRowStore.OpenAsync(connection, cancellationToken);
            if (warn is not null && await rows.FindThroughputWarningAsync(cancellationToken) is { } warning)
            {
                warn(warning);
            }

            return rows;
        }
        catch (Exception e) when (e is ArgumentException or FormatException)
        {
            throw new CommandException(
                ExitCodes.Usage,
                "metadata.cosmos.connection_string is invalid. Expected AccountEndpoint=…;AccountKey=…",
                e
            );
        }
    }

    [SuppressMessage("Reliability", "CA2000", Justification = "The metadata store owns the row store.")]
    private static async ValueTask<IRowStore> OpenEtcdAsync(
        EtcdMetadataOptions options,
        TimeProvider time,
        ClusterNode? node,
        CancellationToken cancellationToken
    ) =>
        node?.Raft?.OpenRows(time)
        ?? (
            options.Cluster is { } cluster
                ? RaftCoordinator.OpenRowsForCommand(cluster, time)
                : await EtcdRowStore.OpenAsync(options.External!, time, cancellationToken)
        );

    // The Google and Cosmos DB SDKs require dynamic code. The check for dynamic code support cannot move into this helper: Native AOT trims
    // an SDK only if the check directly guards the call that uses the SDK.
    private static CommandException NotInNativeBinary(string engine) =>
        new(
            ExitCodes.Usage,
            $"metadata.engine {engine} is not available in the native binary. Use the .NET tool or the container image."
        );
}

using BleepStore.Cluster;
using BleepStore.Configuration.Reading;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Metadata.Local;

namespace BleepStore.Configuration.Sections;

/// <summary>The supported metadata engines.</summary>
internal enum MetadataEngine
{
    Sqlite,
    Memory,
    Local,
    Postgres,
    DynamoDb,
    Firestore,
    Cosmos,
    Etcd,
}

/// <summary>The <c>metadata</c> section.</summary>
internal sealed record MetadataOptions
{
    public required MetadataEngine Engine { get; init; }

    public required string SqlitePath { get; init; }

    /// <summary>The directory of the <c>local</c> engine.</summary>
    public string LocalRoot { get; init; } = "";

    public PostgresOptions Postgres { get; init; } = new(ConnectionString: null, Schema: "");

    public DynamoDbOptions DynamoDb { get; init; } = new(Table: "", Region: null, EndpointUrl: null);

    public FirestoreMetadataOptions Firestore { get; init; } =
        new(Project: null, Database: "", Collection: "", CredentialsFile: null);

    public CosmosDbOptions Cosmos { get; init; } = new(ConnectionString: null, Database: "", Container: "");

    public EtcdMetadataOptions Etcd { get; init; } = new(External: null, Cluster: null);

    /// <summary>True if the database holds the metadata of a cluster, whose object data is on the nodes' disks.</summary>
    public bool HoldsCluster { get; init; }

    /// <summary>True if the operator accepts the risk of creating the metadata on NFS or SMB.</summary>
    public bool AllowsNetworkFileSystem { get; init; }

    /// <summary>Whether the engine stores metadata on a local disk.</summary>
    public bool IsOnDisk => Engine is MetadataEngine.Sqlite or MetadataEngine.Local;

    /// <summary>The metadata directory of the <c>sqlite</c> or <c>local</c> engine. Null for other engines.</summary>
    public string? Directory =>
        Engine switch
        {
            MetadataEngine.Sqlite => Path.GetDirectoryName(Path.GetFullPath(SqlitePath)),
            MetadataEngine.Local => Path.GetFullPath(LocalRoot),
            _ => null,
        };

    /// <summary>The file of the <c>sqlite</c> or <c>local</c> engine.</summary>
    public DatabaseFile DatabaseFile =>
        Engine == MetadataEngine.Sqlite
            ? new(Location, IsSqlite: true)
            : new(Path.Join(Location, LocalRowStore.FileName), IsSqlite: false);

    /// <summary>The metadata location for display. Contains no secrets.</summary>
    public string Location =>
        Engine switch
        {
            MetadataEngine.Sqlite => Path.GetFullPath(SqlitePath),
            MetadataEngine.Local => Path.GetFullPath(LocalRoot),
            MetadataEngine.Postgres => $"PostgreSQL (schema {Postgres.Schema})",
            MetadataEngine.DynamoDb => $"DynamoDB (table {DynamoDb.Table})",
            MetadataEngine.Firestore => $"Firestore (collection {Firestore.Collection})",
            MetadataEngine.Cosmos => $"Cosmos DB (container {Cosmos.Container})",
            MetadataEngine.Etcd => Etcd.Cluster is null ? $"etcd ({Etcd.External!.Prefix})" : "the cluster",
            _ => "memory",
        };

    /// <summary>
    /// Replaces the <c>memory</c> engine with SQLite if the <c>memory</c> backend is persistent, because object data is unusable without its
    /// metadata. The database gets its own directory next to the snapshot.
    /// </summary>
    public MetadataOptions PersistedWith(StorageOptions storage) =>
        Engine == MetadataEngine.Memory && storage.IsMemorySnapshot
            ? this with
            {
                Engine = MetadataEngine.Sqlite,
                SqlitePath = Path.Join(storage.SqlitePath + "-metadata", "metadata.db"),
            }
            : this;

    public static MetadataOptions Read(
        SettingReader settings,
        DataDirectory folder,
        IReadOnlyDictionary<string, string> environment,
        ClusterSettings? cluster
    )
    {
        var engine = settings.Read(
            "metadata.engine",
            cluster is null ? MemoryDefaults.ChooseEngine(settings, folder) : MetadataEngine.Etcd,
            SettingTypes.OneOf(
                ("sqlite", MetadataEngine.Sqlite),
                ("memory", MetadataEngine.Memory),
                ("local", MetadataEngine.Local),
                ("postgres", MetadataEngine.Postgres),
                ("dynamodb", MetadataEngine.DynamoDb),
                ("firestore", MetadataEngine.Firestore),
                ("cosmos", MetadataEngine.Cosmos),
                ("etcd", MetadataEngine.Etcd),
                (ClusterOptions.EngineName, MetadataEngine.Etcd)
            )
        );
        if (cluster is { UsesDatabase: false } && engine != MetadataEngine.Etcd)
        {
            settings.Reject(
                "metadata.engine",
                "must be omitted in a cluster, which then replicates its own metadata, or be postgres."
            );
        }

        // This section is accepted but ignored, so that configuration files written for other implementations still load.
        settings.IgnoreSection("metadata.raft");

        // Ignored: the "local" engine always compacts its journal at startup.
        settings.IgnoreKey("metadata.local.compact_on_startup");
        return new MetadataOptions
        {
            Engine = engine,
            AllowsNetworkFileSystem = settings.Read("metadata.allow_network_file_system", false, SettingTypes.Flag),
            HoldsCluster = cluster is { UsesDatabase: true },
            SqlitePath = folder.ReadMetadataPath(isUsed: engine == MetadataEngine.Sqlite),
            LocalRoot = folder.ReadJournalPath(isUsed: engine == MetadataEngine.Local),
            Postgres = PostgresOptions.Read(settings, environment, isUsed: engine == MetadataEngine.Postgres),
            DynamoDb = DynamoDbOptions.Read(settings),
            Firestore = FirestoreMetadataOptions.Read(
                settings,
                environment,
                isUsed: engine == MetadataEngine.Firestore
            ),
            Etcd = EtcdMetadataOptions.Read(
                settings,
                isUsed: engine == MetadataEngine.Etcd,
                cluster is { UsesDatabase: true } ? null : cluster
            ),
            Cosmos = CosmosDbOptions.Read(settings, environment, isUsed: engine == MetadataEngine.Cosmos),
        };
    }
}

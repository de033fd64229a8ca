using System.Collections.Immutable;
using BleepStore.Configuration.Reading;
using BleepStore.Storage.Gateways;
using BleepStore.Storage.Local.Packs;
using BleepStore.Storage.Pool;

namespace BleepStore.Configuration.Sections;

/// <summary>The supported storage backends.</summary>
internal enum StorageBackend
{
    Local,
    Memory,
    Sqlite,
    Aws,
    Azure,
    Gcp,
}

/// <summary>The <c>storage</c> section.</summary>
internal sealed record StorageOptions
{
    private const long DefaultInlineThreshold = 4 << 10;

    // Above this size, storing an object body inline (in the metadata database) costs more than storing it as a blob, on every engine.
    private const long MaxInlineThreshold = 32 << 10;

    // A laptop's disk is large and often nearly full, so a share of its size would reject uploads with many gigabytes free.
    private const long CheckoutMinFree = 1L << 30;

    public required StorageBackend Backend { get; init; }

    /// <summary>
    /// True for the <c>memory</c> backend with <c>persistence: snapshot</c>. It persists every write, so it runs as the <c>sqlite</c> backend
    /// on the snapshot file.
    /// </summary>
    public bool IsMemorySnapshot { get; init; }

    /// <summary>The value of <c>storage.backend</c>.</summary>
    public string BackendName => (IsMemorySnapshot ? StorageBackend.Memory : Backend).ToString().ToLowerInvariant();

    /// <summary>The root directory of the <c>local</c> backend.</summary>
    public required string LocalRoot { get; init; }

    /// <summary>
    /// The absolute paths of the configured disks. If any are configured, they replace <see cref="LocalRoot"/>. To keep using that
    /// directory, include it in the list.
    /// </summary>
    public ImmutableArray<string> Disks { get; init; } = [];

    /// <summary>The storage classes at a tier's provider, or null for the provider's default.</summary>
    public ProviderClasses? ProviderClasses { get; init; }

    public PoolOptions Pool { get; init; } = new();

    /// <summary>
    /// The interval between the metadata snapshots that a standalone server writes to its disks. Zero disables the snapshots and the log.
    /// </summary>
    public TimeSpan MetadataSnapshotInterval { get; init; }

    /// <summary>True if a standalone server logs each commit to its disks, so that a restore loses nothing.</summary>
    public bool HasMetadataLog { get; init; }

    /// <summary>The absolute paths of the pool's disks that are preferred for the metadata log.</summary>
    public ImmutableArray<string> MetadataLogDisks { get; init; } = [];

    /// <summary>True if a pool may write large shards past the page cache.</summary>
    public bool HasDirectWrites { get; init; }

    /// <summary>The maximum size in bytes of a blob stored in a pack (a file that holds many small blobs). Zero disables packs.</summary>
    public required long LocalPackThreshold { get; init; }

    /// <summary>The capacity of the <c>memory</c> backend in bytes, or null for unlimited.</summary>
    public required long? MemoryMaxSize { get; init; }

    /// <summary>
    /// The minimum free space in bytes. Below it, writes are rejected. If null, it is 1 GiB or 2% of the file system, whichever is larger.
    /// </summary>
    public required long? MinFree { get; init; }

    /// <summary>The maximum size in bytes of a body stored inline in the metadata. The metadata engine may impose a lower limit.</summary>
    public required long InlineThreshold { get; init; }

    /// <summary>The database path of the <c>sqlite</c> backend.</summary>
    public required string SqlitePath { get; init; }

    public required AwsStorageOptions Aws { get; init; }

    public required AzureStorageOptions Azure { get; init; }

    public required GcpStorageOptions Gcp { get; init; }

    /// <summary>True if a cloud provider holds the blobs.</summary>
    public bool IsRemote => Backend is StorageBackend.Aws or StorageBackend.Azure or StorageBackend.Gcp;

    /// <summary>
    /// The object data directory of the <c>local</c> or <c>sqlite</c> backend. Null for other backends. Also null if <c>storage.disks</c>
    /// is set.
    /// </summary>
    public string? Directory =>
        Backend switch
        {
            StorageBackend.Local when Disks.IsEmpty => Path.GetFullPath(LocalRoot),
            StorageBackend.Sqlite => Path.GetDirectoryName(Path.GetFullPath(SqlitePath)),
            _ => null,
        };

    /// <summary>The storage location for display.</summary>
    public string Location =>
        Backend switch
        {
            StorageBackend.Local => Disks.IsEmpty
                ? Path.TrimEndingDirectorySeparator(Path.GetFullPath(LocalRoot))
                : string.Join(", ", Disks),
            StorageBackend.Memory => "memory",
            StorageBackend.Sqlite => Path.GetFullPath(SqlitePath),
            StorageBackend.Azure => Azure.ToString(),
            StorageBackend.Gcp => Gcp.ToString(),
            _ => Aws.ToString(),
        };

    public static StorageOptions Read(SettingReader settings, DataDirectory folder)
    {
        var isPersistent = settings.Read(
            "storage.memory.persistence",
            false,
            SettingTypes.OneOf(("none", false), ("snapshot", true))
        );
        var snapshotPath = folder.ReadSnapshotPath();
        settings.IgnoreKey("storage.memory.snapshot_interval_seconds");
        var memoryMaxSize = settings.Read("storage.memory.max_size_bytes", null, SettingTypes.OptionalSize);
        var backend = settings.Read(
            "storage.backend",
            MemoryDefaults.ChooseBackend(settings, folder),
            SettingTypes.OneOf(
                ("local", StorageBackend.Local),
                ("memory", StorageBackend.Memory),
                ("sqlite", StorageBackend.Sqlite),
                ("aws", StorageBackend.Aws),
                ("azure", StorageBackend.Azure),
                ("gcp", StorageBackend.Gcp)
            )
        );
        var isSnapshot = isPersistent && backend == StorageBackend.Memory;
        var blobsPath = folder.ReadBlobsPath(isUsed: backend == StorageBackend.Sqlite);
        var disks = DiskOptions.ReadDisks(settings, backend);

        // The log protects every change, so a snapshot only has to replace rows that were deleted long ago, and copies that may have decayed.
        var hasLog = settings.Read("storage.metadata_log", true, SettingTypes.Flag);
        var snapshotInterval = hasLog ? TimeSpan.FromDays(30) : TimeSpan.FromMinutes(5);
        var effectiveBackend = isSnapshot ? StorageBackend.Sqlite : backend;
        var sqlitePath = isSnapshot ? snapshotPath : blobsPath;
        return new StorageOptions
        {
            Backend = effectiveBackend,
            IsMemorySnapshot = isSnapshot,
            LocalRoot = folder.ReadObjectsPath(isUsed: backend == StorageBackend.Local),
            Disks = disks,
            Pool = DiskOptions.ReadPool(settings, backend),
            MetadataSnapshotInterval = settings.Read(
                "storage.metadata_snapshot_interval",
                snapshotInterval,
                SettingTypes.Duration
            ),
            HasMetadataLog = hasLog,
            MetadataLogDisks = DiskOptions.ReadLogDisks(settings, disks),
            HasDirectWrites = settings.Read("storage.direct_writes", true, SettingTypes.Flag),
            LocalPackThreshold = settings.Read(
                "storage.local.pack_threshold",
                PackOptions.DefaultThreshold,
                SettingTypes.Size(0, PackOptions.MaximumThreshold)
            ),
            SqlitePath = sqlitePath,
            Aws = AwsStorageOptions.Read(settings, isUsed: backend == StorageBackend.Aws),
            Azure = AzureStorageOptions.Read(settings, isUsed: backend == StorageBackend.Azure),
            Gcp = GcpStorageOptions.Read(settings, isUsed: backend == StorageBackend.Gcp),
            MemoryMaxSize = memoryMaxSize is 0 ? null : memoryMaxSize,
            MinFree = settings.Read(
                "storage.min_free",
                folder.IsInCheckout ? CheckoutMinFree : null,
                SettingTypes.OptionalSize
            ),
            InlineThreshold = settings.Read(
                "storage.inline_threshold",
                DefaultInlineThreshold,
                SettingTypes.Size(0, MaxInlineThreshold)
            ),
        };
    }

    /// <summary>The object naming scheme at the cloud provider. Other backends always use blob IDs.</summary>
    public ObjectNaming Naming =>
        Backend switch
        {
            StorageBackend.Aws => Aws.Naming,
            StorageBackend.Azure => Azure.Naming,
            StorageBackend.Gcp => Gcp.Naming,
            _ => ObjectNaming.Id,
        };

    /// <summary>
    /// The inline threshold that is in effect. It is zero with <c>naming: key</c>, where every object must appear in the cloud bucket under
    /// its S3 key. An inline object exists only in the metadata, so it would be missing from that bucket.
    /// </summary>
    public long EffectiveInlineThreshold => Naming == ObjectNaming.Key ? 0 : InlineThreshold;

    public static ObjectNaming ReadNaming(SettingReader settings, string key) =>
        settings.Read(key, ObjectNaming.Id, SettingTypes.OneOf(("id", ObjectNaming.Id), ("key", ObjectNaming.Key)));
}

using System.Collections.Immutable;
using BleepStore.Cluster;
using BleepStore.Configuration.Declarations;
using BleepStore.Configuration.Reading;
using BleepStore.Configuration.Sections;
using BleepStore.Configuration.Sources;
using BleepStore.Events.Delivery;
using BleepStore.Maintenance.Background;
using BleepStore.Maintenance.Integrity;
using BleepStore.Maintenance.Settings;
using BleepStore.S3.Authentication.Ldap;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.S3.Rules.Expiration;
using BleepStore.Storage.Local;

namespace BleepStore.Configuration;

/// <summary>The complete, validated server configuration.</summary>
internal sealed record BleepStoreOptions
{
    public required ServerOptions Server { get; init; }

    public required CredentialOptions Auth { get; init; }

    public ExternalUserSettings ExternalUsers { get; init; } = ExternalUserSettings.None;

    public Declaration Declaration { get; init; } = Declaration.None;

    /// <summary>The full path of the configuration file, or null if there is none.</summary>
    public string? ConfigurationFile { get; init; }

    /// <summary>The full paths of the files that settings name, such as secrets, certificates and policies, except the root key.</summary>
    public ImmutableArray<string> NamedFiles { get; init; } = [];

    /// <summary>True if the configuration or a file that it names came from a pipe, which cannot be read again.</summary>
    public bool IsFromPipe { get; init; }

    /// <summary>The <c>cluster</c> section, or null for a standalone server.</summary>
    public ClusterSettings? Cluster { get; init; }

    public required MetadataOptions Metadata { get; init; }

    public required StorageOptions Storage { get; init; }

    public ImmutableArray<TierOptions> Tiers { get; init; } = [];

    public DeletionSettings Deletion { get; init; } = DeletionSettings.Default;

    public required EncryptionOptions Encryption { get; init; }

    public required LimitsOptions Limits { get; init; }

    public required LifecycleSettings Lifecycle { get; init; }

    public DeliverySettings Queue { get; init; } = DeliverySettings.None;

    public required ScrubOptions Scrub { get; init; }

    public required BackupOptions Backup { get; init; }

    public ReplicationSettings Replication { get; init; } = new();

    public required ObservabilityOptions Observability { get; init; }

    public required LoggingOptions Logging { get; init; }

    public required ConsoleOptions Console { get; init; }

    /// <summary>The part of the request memory that a pool's direct writes may use, or 0 if they are off.</summary>
    public long DirectBufferBytes
    {
        get
        {
            var budgetBytes = Limits.RequestMemory > 0 ? Limits.RequestMemory : MemoryBudget.DefaultLimitBytes;
            return Storage.HasDirectWrites && OperatingSystem.IsLinux() ? DirectBuffers.LimitOf(budgetBytes) : 0;
        }
    }

    /// <summary>The effective value and source of every setting, for <c>/admin/config</c>.</summary>
    public ImmutableArray<EffectiveSetting> Effective { get; init; } = [];

    /// <summary>Where each declared policy is written, by key.</summary>
    public Dictionary<string, PolicyOrigin> PolicyOrigins { get; init; } = [];

    /// <summary>The secrets that a running server reads again from their files.</summary>
    public SecretFiles Secrets { get; init; } = new();

    /// <summary>Warnings about settings that have no effect. A warning never includes the setting's value.</summary>
    public ImmutableArray<string> Warnings { get; init; } = [];

    /// <summary>
    /// Warnings about <c>MINIO_</c> environment variables that have no effect. They are printed only at server startup, not by other
    /// commands.
    /// </summary>
    public ImmutableArray<string> MinioWarnings { get; init; } = [];

    /// <summary>Warnings about accepted keys, such as keys that have no effect. They are printed at server startup and by <c>config check</c>.</summary>
    public ImmutableArray<string> KeyWarnings { get; init; } = [];

    public ImmutableArray<UndeclaredAccount> UndeclaredAccounts { get; init; } = [];

    public string RootKeyPath =>
        Encryption.RootKeyFile ?? Path.Join(Path.GetDirectoryName(Path.GetFullPath(Metadata.SqlitePath)), "root.key");

    /// <summary>Returns the source of a key's value, or null for a default.</summary>
    public string? OriginOf(string key) => Effective.FirstOrDefault(setting => setting.Key == key)?.Origin;

    /// <summary>Returns <see cref="Effective"/> with the values that the <see cref="Secrets"/> have or will get without a restart.</summary>
    /// <param name="reread">False to use what the files held when they were last read.</param>
    public ImmutableArray<EffectiveSetting> ListCurrentSettings(bool reread)
    {
        var latest = Secrets.ListLatest(reread);
        return
        [
            .. Effective.Select(setting =>
                latest.TryGetValue(setting.Key, out var value) ? setting with { Value = value } : setting
            ),
        ];
    }

    /// <summary>
    /// Returns a copy of these options with clustering turned off. The copy uses the same directories. It keeps a shared database,
    /// and uses SQLite instead of the Raft log.
    /// </summary>
    public BleepStoreOptions AsStandalone() =>
        Cluster is null or { UsesDatabase: true }
            ? this with
            {
                Cluster = null,
            }
            : this with
            {
                Cluster = null,
                Metadata = Metadata with
                {
                    Engine = MetadataEngine.Sqlite,
                    Etcd = Metadata.Etcd with { Cluster = null },
                },
            };
}

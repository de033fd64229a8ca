using BleepStore.Configuration.Reading;
using BleepStore.Configuration.Sections;
using BleepStore.Storage.CloudCredentials;
using BleepStore.Storage.Gateways;

namespace BleepStore.Configuration;

/// <summary>
/// Declares when each setting takes effect (ADR 106). A key can be in several scopes, and its first obstacle becomes its warning or, in a
/// protective scope, stops the server. A test fails for a key that is in none.
/// </summary>
internal sealed class SettingScopes(
    BleepStoreOptions options,
    SettingReader settings,
    IReadOnlyDictionary<string, string> environment
)
{
    private const string NoProject = "the bucket name identifies the bucket in any project";
    private const string UseHttps = "Write an https:// URL there";

    public IEnumerable<SettingScope> All =>
        [
            .. ListServer(),
            .. ListAuth(),
            .. ListCluster(),
            .. ListMetadata(),
            .. ListStorage(),
            .. ListEncryption(),
            .. ListQueue(),
            .. ListMaintenance(),
            .. ListMonitoring(),
        ];

    private string? WithoutTiers => If(options.Tiers.IsEmpty, "storage.tiers is empty");

    /// <summary>Warns about or refuses each key that is set and has no effect.</summary>
    public void Check()
    {
        foreach (var scope in All)
        {
            scope.Check(settings);
        }
    }

    private static string? If(bool condition, string? obstacle) => condition ? obstacle : null;

    private static SettingScope Unless(string key, string? obstacle) => new(key, _ => obstacle);

    private static SettingScope Section(string key, string? obstacle) =>
        Unless(key, obstacle) with
        {
            HasSwitch = true,
        };

    private static SettingScope Protective(string key, string? obstacle, string remedy) =>
        Protective(key, _ => obstacle, remedy);

    private static SettingScope Protective(string key, Func<string, string?> findObstacle, string remedy) =>
        new(key, findObstacle) { Remedy = remedy };

    /// <summary>Declares keys of a section, separated by spaces, that have the same obstacle.</summary>
    private static IEnumerable<SettingScope> Each(string section, string names, string? obstacle) =>
        names.Split(' ').Select(name => Unless($"{section}.{name}", obstacle));

    private static IEnumerable<SettingScope> Always(string section, string names) =>
        Each(section, names, obstacle: null);

    private static IEnumerable<string> NamesOf<T>()
        where T : struct, Enum => Enum.GetNames<T>().Select(name => name.ToLowerInvariant());

    private static string ParentOf(string key) => key[..key.LastIndexOf('.')];

    private bool IsEmpty(string key) => settings.ValueOf(key).Length == 0;

    private string? FindPlainHttp(string key) =>
        If(
            settings.ValueOf(key).Split(',').Any(url => url.StartsWith("http://", StringComparison.OrdinalIgnoreCase)),
            $"{key} uses http://, which is not encrypted"
        );

    private IEnumerable<SettingScope> ListServer()
    {
        var withoutAdmin = If(options.Server.AdminPort is null, "server.admin_port is off");
        return
        [
            Unless("data", obstacle: null),
            .. Always("server", "host port region compatibility public_acls domains website_domains trusted_proxies"),
            .. Always("server", "cors_default_origins admin_port admin_token max_object_size tls.cert tls.key"),
            .. Always("server", "shutdown_timeout drain_delay read_only buckets"),
            Unless("server.admin_host", withoutAdmin),
            Section("console", withoutAdmin ?? If(!options.Console.IsEnabled, "the console is disabled")),
            Unless("console.oidc", If(options.Console.Oidc is null, "console.oidc.issuer is not set")),
            .. Always("limits", "upload_lease max_connections request_memory max_buckets_per_account default_quota"),
            .. Always("limits", "requests_per_second listings_per_second accounts"),
        ];
    }

    private IEnumerable<SettingScope> ListAuth()
    {
        var ldap = options.ExternalUsers.Ldap;
        var isPlain =
            ldap is { UsesStartTls: false }
            && ldap.Servers.Concat(ldap.DomainControllers).All(server => server.Scheme == "ldap");
        var withoutTls = If(isPlain, "auth.ldap.start_tls is off");
        var unverified = If(ldap is { VerifiesCertificate: false }, "auth.ldap.verify_certificate is off");
        return
        [
            .. Always(
                "auth",
                "access_key secret_key allow_default_credentials signature_v2 users groups policies roles"
            ),
            .. Always("auth.oidc", "providers trusted_hosts key_roles"),
            Unless("auth.oidc.key_lifetime", If(IsEmpty("auth.oidc.key_roles"), "auth.oidc.key_roles is empty")),
            Unless("auth.ldap", If(ldap is null, "auth.ldap.servers is not set")),
            Protective("auth.ldap.ca_file", withoutTls, "Write 'auth.ldap.start_tls: true'"),
            Protective("auth.ldap.ca_file", unverified, "Write 'auth.ldap.verify_certificate: true'"),
        ];
    }

    // ClusterOptions warns about advertise_addr and bind_port while it determines the node's address.
    private IEnumerable<SettingScope> ListCluster()
    {
        if (options.Cluster is not { } cluster)
        {
            return [Section("cluster", "cluster.enabled is not true")];
        }

        var shared = If(cluster.UsesDatabase, "the metadata is stored in PostgreSQL");
        return
        [
            .. Always("cluster", "enabled node_id zone peers advertise_addr bind_addr bind_port data_dir discovery"),
            .. Always("cluster", "secret previous_secret"),
            Unless("cluster.snapshot_interval", shared ?? "cluster.snapshot_threshold controls log compaction"),
            Unless("cluster.max_append_entries", shared ?? "the server sizes its replication batches itself"),
            .. Each("cluster", "consistency snapshot_threshold election_timeout_ms heartbeat_interval_ms", shared),
            .. Each(
                "storage",
                "metadata_snapshot_interval metadata_log metadata_log_disks",
                shared ?? "a cluster replicates its metadata"
            ),
            // A conversion from Raft still reads the external etcd.
            Unless("cluster.etcd", shared is null || Directory.Exists(cluster.ReplicaDirectory) ? null : shared),
            .. ListEtcd("cluster.etcd"),
            Unless("cluster.dns", If(cluster.Discovery is null, "cluster.discovery is static")),
        ];
    }

    private IEnumerable<SettingScope> ListEtcd(string section)
    {
        var withoutEndpoints = If(IsEmpty(section + ".endpoints"), $"{section}.endpoints is not set");
        var withoutTls = FindPlainHttp(section + ".endpoints");
        var withoutCertificate = If(IsEmpty(section + ".cert_file"), $"{section}.cert_file is not set");
        var withoutUser = If(IsEmpty(section + ".username"), $"{section}.username is not set");
        string[] credentials = ["password", "ca_file", "cert_file", "key_file"];
        return
        [
            .. Always(section, "endpoints"),
            .. Each(section, "prefix username", withoutEndpoints),
            .. credentials.Select(name =>
                Protective($"{section}.{name}", withoutEndpoints, $"Set {section}.endpoints")
            ),
            Protective(section + ".password", withoutUser, $"Write '{section}.username: NAME'"),
            Protective(section + ".ca_file", withoutTls, UseHttps),
            Protective(section + ".cert_file", withoutTls, UseHttps),
            Protective(section + ".key_file", withoutTls, UseHttps),
            Protective(section + ".key_file", withoutCertificate, $"Write '{section}.cert_file: PATH'"),
        ];
    }

    private IEnumerable<SettingScope> ListMetadata()
    {
        var hasConnectionString = settings.OriginOf("metadata.cosmos.connection_string") is not null;
        var usesEndpoint = !hasConnectionString || options.Metadata.Cosmos.ManagedIdentityEndpoint is not null;
        return
        [
            .. Always("metadata", "engine allow_network_file_system"),
            Unless("metadata.raft", "the cluster section configures replication"),
            .. NamesOf<MetadataEngine>().Select(engine => Unless($"metadata.{engine}", FindEngineObstacle(engine))),
            Unless("metadata.local.compact_on_startup", "the journal is always compacted at startup"),
            Unless("metadata.cosmos.endpoint", If(!usesEndpoint, "metadata.cosmos.connection_string is set")),
            .. ListEtcd("metadata.etcd"),
        ];
    }

    private string? FindEngineObstacle(string engine)
    {
        // With every persistent engine, metadata.sqlite.path still determines where the root key and the disk list are stored.
        if (engine == "sqlite" && options.Metadata.Engine != MetadataEngine.Memory)
        {
            return null;
        }

        var isSelected = engine.Equals(options.Metadata.Engine.ToString(), StringComparison.OrdinalIgnoreCase);
        return If(options.Cluster is { UsesDatabase: false }, "a cluster manages its own metadata")
            ?? If(!isSelected, $"metadata.engine is not {engine}");
    }

    private IEnumerable<SettingScope> ListStorage()
    {
        var storage = options.Storage;
        var otherBackend = $"storage.backend is {storage.BackendName}";
        var notPersistent = If(!storage.IsMemorySnapshot, "storage.memory.persistence is none");
        var withoutSnapshots = If(
            storage.MetadataSnapshotInterval == TimeSpan.Zero,
            "storage.metadata_snapshot_interval is 0"
        );
        return
        [
            .. Always("storage", "backend disks code min_free orphan_quarantine delete_grace_period"),
            .. NamesOf<StorageBackend>()
                .Select(backend => Unless($"storage.{backend}", If(backend != storage.BackendName, otherBackend))),
            .. Each(
                "storage",
                "disk_timeout repair_rate direct_writes metadata_snapshot_interval metadata_log metadata_log_disks",
                If(storage.Backend != StorageBackend.Local, otherBackend)
            ),
            Protective(
                "storage.metadata_log",
                If(storage.HasMetadataLog, withoutSnapshots),
                "Write 'storage.metadata_snapshot_interval: 30d'"
            ),
            Unless(
                "storage.metadata_log_disks",
                withoutSnapshots ?? If(!storage.HasMetadataLog, "storage.metadata_log is false")
            ),
            Unless(
                "storage.memory.snapshot_interval_seconds",
                notPersistent ?? "every write is saved to storage.memory.snapshot_path immediately"
            ),
            Unless("storage.memory.snapshot_path", notPersistent),
            Unless(
                "storage.inline_threshold",
                If(storage.Naming == ObjectNaming.Key, "key-based naming stores every object at the provider")
            ),
            Unless("storage.gcp.project", NoProject),
            .. Always("storage.tiers.*", "name classes backend"),
            .. "aws azure gcp local".Split(' ').Select(ForTierBackend),
            Unless("storage.tiers.*.gcp.project", NoProject),
        ];
    }

    private SettingScope ForTierBackend(string backend) => new($"storage.tiers.*.{backend}", key =>
        {
            var selected = settings.ValueOf(ParentOf(key) + ".backend").ToLowerInvariant();
            return If(selected != backend, $"the tier's backend is {selected}");
        });

    private IEnumerable<SettingScope> ListEncryption()
    {
        const string Variable = EncryptionOptions.RootKeyVariable;
        var hasService = options.Encryption.KmsKeys.Any(key => key.Service is not null);
        string[] protectors = ["encryption.root_key_service", "encryption.kms.keys.*"];
        return
        [
            .. Always("encryption", "default allow_customer_keys_over_http root_key_service kms.keys"),
            Protective(
                "encryption.root_key_file",
                If(environment.FindVariable(Variable) is not null, $"{Variable} is set"),
                "The store and its backups need the variable's key. Put that key in the file and unset the variable"
            ),
            Unless("encryption.kms.max_outage", If(!hasService, "no entry of encryption.kms.keys has a key service")),
            .. protectors
                .SelectMany(section => (string[])[section, section + ".previous"])
                .Select(section =>
                    Protective(section + ".vault.ca_file", key => FindPlainHttp(ParentOf(key) + ".address"), UseHttps)
                ),
        ];
    }

    // Each kind of sink declares the obstacles of its own settings. QueueOptions warns if all targets override the retry settings.
    private IEnumerable<SettingScope> ListQueue()
    {
        if (options.Queue.Targets.IsEmpty)
        {
            return [Section("queue", "queue.enabled is not true")];
        }

        var backend = EventSinks.Find(settings.ValueOf("queue.backend"))?.Name;
        var section = $"queue.{backend}";
        var withoutKafka = If(backend != "kafka", "it applies only to Kafka");
        return
        [
            .. Always(
                "queue",
                "enabled backend consistency format own targets max_attempts retry_delay max_pending on_full"
            ),
            .. EventSinks.All.Select(kind =>
                Unless($"queue.{kind.Name}", If(kind.Name != backend, $"queue.backend is {backend}"))
            ),
            .. QueueOptions.ConsumerKeys.Select(key =>
                Unless($"{section}.{key}", "it applies only to event consumers")
            ),
            .. QueueOptions.TopicKeys.Select(key => Unless($"{section}.{key}", withoutKafka)),
        ];
    }

    // Without a schedule, backup.target and backup.use_managed_identity still apply to the commands.
    private IEnumerable<SettingScope> ListMaintenance()
    {
        var backup = options.Backup;
        var cause = backup.Target is null ? "backup.target is not set" : "backup.interval is 0 or not set";
        var unscheduled = If(!backup.IsScheduled, $"it applies only to scheduled backups, and {cause}");
        return
        [
            .. Always("backup", "target use_managed_identity password targets"),
            new("backup.targets.*.keep", FindUnscheduled),
            new("backup.targets.*.rate", FindUnscheduled),
            Protective(
                "backup.interval",
                If(backup.Interval > TimeSpan.Zero && !backup.IsScheduled, cause),
                "Write 'backup.target: PATH'"
            ),
            Unless("backup.keep", If(backup.Keep > 0, unscheduled)),
            Unless("backup.rate", If(backup.Rate > 0, unscheduled)),
            Section("lifecycle", If(!options.Lifecycle.IsEnabled, "lifecycle.enabled is false")),
            .. Each("lifecycle", "transition_rate transition_read_back", WithoutTiers),
            .. Always("scrub", "interval rate"),
            Unless("scrub.tiers", If(options.Scrub.ReadsTiers, WithoutTiers)),
            .. Always("replication", "rate targets"),
            Protective("replication.targets.*.ca_certificate", key => FindPlainHttp(ParentOf(key) + ".url"), UseHttps),
        ];
    }

    private string? FindUnscheduled(string key) =>
        If(
            options.Backup.Targets.Any(entry => entry.Section == ParentOf(key) && !entry.IsScheduled),
            "it applies only to scheduled backups, and the entry's interval is 0"
        );

    private IEnumerable<SettingScope> ListMonitoring() =>
        [
            .. Always("observability", "metrics health_check restart_check"),
            .. Each(
                "observability",
                "metrics_public metrics_token usage_series",
                If(!options.Observability.Metrics, "observability.metrics is false")
            ),
            .. Always("logging", "level format access_log audit_log delivery_interval"),
        ];
}

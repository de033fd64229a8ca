using BleepStore.Configuration.Sections;
using BleepStore.Storage.Gateways;

namespace BleepStore.Configuration.Reading;

/// <summary>Warns about keys that the server accepts but that have no effect, usually because their feature is not selected.</summary>
internal static class UnusedSettings
{
    /// <summary>Warns about each key that is set at or below the given one.</summary>
    /// <param name="reason">Completes the sentence "has no effect, because …".</param>
    public static void WarnUnused(this SettingReader settings, string key, string reason) =>
        settings.Warn(key, $"has no effect, because {reason}.");

    /// <summary>Warns about each key of a disabled section, except the switch that disables it.</summary>
    public static void WarnUnusedSection(this SettingReader settings, string section, string reason)
    {
        foreach (var key in settings.OptionsOf(section))
        {
            settings.WarnUnused(key, reason);
        }
    }

    /// <summary>Warns about the unused keys outside the <c>queue</c> section.</summary>
    public static void Check(BleepStoreOptions options, SettingReader settings)
    {
        CheckCluster(options, settings);
        CheckMetadata(options, settings);
        CheckStorage(options, settings);
        CheckBackup(options, settings);
        if (options.Server.AdminPort is null)
        {
            settings.WarnUnused("server.admin_host", "server.admin_port is off");
            settings.WarnUnusedSection("console", "server.admin_port is off");
        }

        if (!options.Console.IsEnabled)
        {
            settings.WarnUnusedSection("console", "the console is disabled");
        }

        if (!options.Observability.Metrics)
        {
            settings.WarnUnused("observability.metrics_public", "observability.metrics is false");
            settings.WarnUnused("observability.usage_series", "observability.metrics is false");
        }

        if (!options.Lifecycle.IsEnabled)
        {
            settings.WarnUnusedSection("lifecycle", "lifecycle.enabled is false");
        }
    }

    // Without a schedule, backup.target and backup.use_managed_identity still apply to the commands.
    private static void CheckBackup(BleepStoreOptions options, SettingReader settings)
    {
        var backup = options.Backup;
        if (backup.IsScheduled)
        {
            return;
        }

        var cause = backup.Target is null ? "backup.target is not set" : "backup.interval is 0 or not set";
        if (backup.Interval > TimeSpan.Zero)
        {
            settings.WarnUnused("backup.interval", cause);
        }

        if (backup.Keep > 0)
        {
            settings.WarnUnused("backup.keep", $"it applies only to scheduled backups, and {cause}");
        }

        if (backup.Rate > 0)
        {
            settings.WarnUnused("backup.rate", $"it applies only to scheduled backups, and {cause}");
        }
    }

    private static void CheckCluster(BleepStoreOptions options, SettingReader settings)
    {
        if (options.Cluster is null)
        {
            settings.WarnUnusedSection("cluster", "cluster.enabled is not true");
            return;
        }

        var shared = options.Cluster.UsesDatabase ? "the metadata is stored in PostgreSQL" : null;
        settings.WarnUnused(
            "cluster.snapshot_interval",
            shared ?? "cluster.snapshot_threshold controls log compaction"
        );
        settings.WarnUnused("cluster.max_append_entries", shared ?? "the server sizes its replication batches itself");
        settings.WarnUnused("storage.metadata_snapshot_interval", shared ?? "a cluster replicates its metadata");
        settings.WarnUnused("storage.metadata_log", shared ?? "a cluster replicates its metadata");
        foreach (
            var key in shared is null
                ? []
                : (string[])["consistency", "snapshot_threshold", "election_timeout_ms", "heartbeat_interval_ms"]
        )
        {
            settings.WarnUnused("cluster." + key, shared!);
        }

        if (shared is not null && !Directory.Exists(options.Cluster.ReplicaDirectory))
        {
            settings.WarnUnused("cluster.etcd", shared);
        }

        if (options.Cluster.Discovery is null)
        {
            settings.WarnUnused("cluster.dns", "cluster.discovery is static");
        }
    }

    private static void CheckMetadata(BleepStoreOptions options, SettingReader settings)
    {
        settings.WarnUnused("metadata.raft", "the cluster section configures replication");
        var isRaft = options.Cluster is { UsesDatabase: false };
        foreach (
            var engine in Enum.GetValues<MetadataEngine>().Where(engine => engine != options.Metadata.Engine || isRaft)
        )
        {
            // With every persistent engine, metadata.sqlite.path still determines where the root key and the disk list are stored.
            if (engine != MetadataEngine.Sqlite || options.Metadata.Engine == MetadataEngine.Memory)
            {
                settings.WarnUnused(
                    $"metadata.{NameOf(engine)}",
                    isRaft ? "a cluster manages its own metadata" : $"metadata.engine is not {NameOf(engine)}"
                );
            }
        }

        settings.WarnUnused("metadata.local.compact_on_startup", "the journal is always compacted at startup");
    }

    private static void CheckStorage(BleepStoreOptions options, SettingReader settings)
    {
        var storage = options.Storage;
        var otherBackend = $"storage.backend is {storage.BackendName}";
        foreach (
            var backend in Enum.GetValues<StorageBackend>()
                .Select(NameOf)
                .Where(backend => backend != storage.BackendName)
        )
        {
            settings.WarnUnused($"storage.{backend}", otherBackend);
        }

        if (storage.Backend != StorageBackend.Local)
        {
            settings.WarnUnused("storage.disk_timeout", otherBackend);
            settings.WarnUnused("storage.repair_rate", otherBackend);
            settings.WarnUnused("storage.metadata_snapshot_interval", otherBackend);
            settings.WarnUnused("storage.metadata_log", otherBackend);
        }

        if (storage.IsMemorySnapshot)
        {
            settings.WarnUnused(
                "storage.memory.snapshot_interval_seconds",
                "every write is saved to storage.memory.snapshot_path immediately"
            );
        }
        else
        {
            settings.WarnUnused("storage.memory.snapshot_interval_seconds", "storage.memory.persistence is none");
            settings.WarnUnused("storage.memory.snapshot_path", "storage.memory.persistence is none");
        }

        if (storage.Naming == ObjectNaming.Key)
        {
            settings.WarnUnused("storage.inline_threshold", "key-based naming stores every object at the provider");
        }

        settings.WarnUnused("storage.gcp.project", "the bucket name identifies the bucket in any project");
    }

    private static string NameOf<T>(T value)
        where T : struct, Enum => value.ToString().ToLowerInvariant();
}

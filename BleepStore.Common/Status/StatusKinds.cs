using static BleepStore.Common.StatusAction;
using static BleepStore.Common.StatusFinding;

namespace BleepStore.Common;

/// <summary>Every kind of finding, with its next action (ADR 68). A code is part of the admin API and of the metrics, so it never changes.</summary>
internal static class StatusKinds
{
    /// <summary>Follows any advice to delete objects, which alone frees nothing in a versioned bucket.</summary>
    public const string VersionsNote = "In a versioned bucket, only deleting versions frees space.";

    private static readonly List<StatusKind> Defined = [];

    // The server.
    public static readonly StatusKind ServerStopping = Define(
        "server_stopping",
        Critical,
        Run("Start it again, and run", "status --wait"),
        blocksRestart: true
    );
    public static readonly StatusKind MetadataUnavailable = Define(
        "metadata_unavailable",
        Critical,
        Read(
            "Make the database reachable. Put a changed password in its secret file, or else in the configuration and restart.",
            "docs/reference/status.md#health-checks"
        ),
        check: "metadata",
        blocksRestart: true
    );
    public static readonly StatusKind StorageUnavailable = Define(
        "storage_unavailable",
        Critical,
        Read("Check the connection to the provider, and the credentials.", "docs/reference/status.md#health-checks"),
        check: "storage",
        blocksRestart: true
    );
    public static readonly StatusKind PeersUnreachable = Define(
        "peers_unreachable",
        Critical,
        Read(
            "Check its connections to their peer ports.",
            "docs/operate/troubleshooting.md#a-cluster-node-does-not-become-ready"
        ),
        check: "peers",
        blocksRestart: true
    );
    public static readonly StatusKind HealthCheckFailed = Define(
        "health_check_failed",
        Error,
        Read("Find the cause in the server log.", "docs/operate/monitoring.md#logs"),
        blocksRestart: true
    );
    public static readonly StatusKind StatusIncomplete = Define(
        "status_incomplete",
        Error,
        Run("Fix the cause, and run", "status"),
        blocksRestart: true
    );
    public static readonly StatusKind StatusUncertain = Define(
        "status_uncertain",
        Warning,
        Run("Fix the cause, and run", "status")
    );
    public static readonly StatusKind MetadataNotWritable = Define(
        "metadata_not_writable",
        Error,
        Read(
            "Check that the database is reachable, is the primary, and is not read-only.",
            "docs/reference/status.md#health-checks"
        ),
        check: "metadata_writes",
        blocksRestart: true
    );
    public static readonly StatusKind MetadataChecksumsMissing = Define(
        "metadata_checksums_missing",
        Error,
        Read(
            "Fix the cause, and restart the server.",
            "docs/reference/formats.md#adding-checksums-to-an-existing-file"
        ),
        check: "metadata_checksums"
    );
    public static readonly StatusKind MetadataDiskFull = Define(
        "metadata_disk_full",
        Error,
        Read("Free some space, or lower storage.min_free.", "docs/operate/maintenance.md#full-disks"),
        check: "metadata_disk"
    );
    public static readonly StatusKind MetadataDiskLow = Define(
        "metadata_disk_low",
        Warning,
        Read("Expand the disk, or free some space.", "docs/operate/maintenance.md#full-disks")
    );
    public static readonly StatusKind StorageFull = Define(
        "storage_full",
        Error,
        Read(
            $"Delete objects, add space or lower storage.min_free. {VersionsNote}",
            "docs/operate/maintenance.md#full-disks"
        )
    );
    public static readonly StatusKind DiskLow = Define(
        "disk_low",
        Warning,
        Read($"Add space, or delete objects. {VersionsNote}", "docs/operate/maintenance.md#full-disks")
    );
    public static readonly StatusKind DiskErrors = Define(
        "disk_errors",
        Warning,
        Read(
            "Check its SMART data and the kernel log, and replace a failing drive. A restart resets the counts.",
            "docs/operate/disks.md#replace-a-failed-disk"
        )
    );
    public static readonly StatusKind RequestsFailing = Define(
        "requests_failing",
        Error,
        Read(
            "Fix that cause. To find the details, search the log for the request ID.",
            "docs/operate/monitoring.md#logs"
        )
    );
    public static readonly StatusKind ProviderThrottling = Define(
        "provider_throttling",
        Warning,
        Read(
            "If that is too slow, raise its request limit or lower the load.",
            "docs/reference/providers.md#throttling"
        )
    );
    public static readonly StatusKind ThrottlingFailsRequests = Define(
        "throttling_fails_requests",
        Error,
        Read(
            "Check the provider's status, and raise its request limit or lower the load.",
            "docs/reference/providers.md#throttling"
        )
    );
    public static readonly StatusKind ProgramReplaced = Define(
        "program_replaced",
        Error,
        Read("Finish the update, and restart the server.", "docs/operate/upgrading.md")
    );
    public static readonly StatusKind ClockSkewed = Define(
        "clock_skewed",
        Error,
        Read("Synchronize all clocks with NTP.", "docs/reference/metadata-integrity.md#clocks"),
        check: "clock"
    );
    public static readonly StatusKind InvariantViolated = Define(
        "invariant_violated",
        Error,
        Read(
            "Save the log entries with event ID 7800, report them, and restart the server.",
            "docs/reference/status.md#health-checks"
        ),
        check: "invariants"
    );
    public static readonly StatusKind JobFailing = Define(
        "job_failing",
        Error,
        Read("Fix the cause. The job tries again by itself.", "docs/reference/jobs.md#jobs"),
        check: "jobs"
    );
    public static readonly StatusKind ObjectDataCorrupt = Define(
        "object_data_corrupt",
        Error,
        Run("Restore or delete the affected objects. To list any others and to confirm, run", "check --deep"),
        check: "object_data"
    );
    public static readonly StatusKind ScrubIncomplete = Define(
        "scrub_incomplete",
        Warning,
        Run("Make the data readable, and run", "check --deep")
    );

    // Restarts and settings.
    public static readonly StatusKind RestartWouldFail = Define(
        "restart_would_fail",
        Error,
        Read("Fix the cause before you restart the server.", "docs/reference/status.md#steps-of-the-restart-check"),
        check: "restart",
        blocksRestart: true
    );
    public static readonly StatusKind RestartPending = Define(
        "restart_pending",
        Warning,
        Read("Restart the server, or undo the change.", "docs/reference/status.md#restart-check")
    );
    public static readonly StatusKind RestartUncertain = Define(
        "restart_uncertain",
        Warning,
        Read(
            "Unless this is intended, correct it before you restart the server.",
            "docs/reference/status.md#limits-of-the-restart-check"
        )
    );
    public static readonly StatusKind SettingsDiffer = Define(
        "settings_differ",
        Error,
        Read(
            "Give every server the same values, and restart the servers that you change.",
            "docs/reference/status.md#health-checks"
        ),
        check: "settings"
    );
    public static readonly StatusKind SettingsRollingOut = Define(
        "settings_rolling_out",
        Warning,
        Read("Finish the rollout, so that every server has the same values.", "docs/reference/status.md#health-checks")
    );
    public static readonly StatusKind DeclarationsDeferred = Define(
        "declarations_deferred",
        Error,
        Read("Restart all servers with the same configuration.", "docs/reference/declarations.md#rollouts"),
        check: "configuration"
    );
    public static readonly StatusKind PolicyInvalid = Define(
        "policy_invalid",
        Warning,
        Read("Store the corrected policy.", "docs/reference/iam.md#condition-values")
    );
    public static readonly StatusKind PolicyIneffective = Define(
        "policy_ineffective",
        Warning,
        Read("Correct or remove these statements.", "docs/reference/condition-keys.md#statements-that-cannot-work")
    );

    // Keys and certificates.
    public static readonly StatusKind CertificateExpired = Define(
        "certificate_expired",
        Error,
        Read("Renew it.", "docs/reference/status.md#certificates"),
        check: "certificates"
    );
    public static readonly StatusKind CertificateExpiring = Define(
        "certificate_expiring",
        Warning,
        Read("Renew it.", "docs/reference/status.md#certificates")
    );
    public static readonly StatusKind VaultCredentialExpiring = Define(
        "vault_credential_expiring",
        Warning,
        Read("Replace it.", "docs/reference/key-services.md#logins")
    );
    public static readonly StatusKind AccessKeyExpiring = Define(
        "access_key_expiring",
        Warning,
        Run("Give its clients a new key if they still need access, and then run", "user key delete {0} --account {1}")
    );
    public static readonly StatusKind DeclaredKeyExpiring = Define(
        "declared_key_expiring",
        Warning,
        Read(
            "Change the date or replace the entry in the file that declares it, and apply that file.",
            "docs/reference/declarations.md#identities"
        )
    );
    public static readonly StatusKind UserAccessExpiring = Define(
        "user_access_expiring",
        Warning,
        Run(
            "A new key for this user would expire too. If its clients still need access, give them one from 'bucket create --key'. Then run",
            "user delete {0} --force --account {1}"
        )
    );
    public static readonly StatusKind KeyServiceFailing = Define(
        "key_service_failing",
        Error,
        Read(
            "Restore the server's access to the key, and do not restart it until then.",
            "docs/reference/key-services.md#revocation-and-outages"
        ),
        check: "key_service",
        blocksRestart: true
    );
    public static readonly StatusKind RootKeyUnprotected = Define(
        "root_key_unprotected",
        Error,
        Run("Run", "key protect"),
        check: "key_service"
    );
    public static readonly StatusKind KmsKeyMissing = Define(
        "kms_key_missing",
        Error,
        Run("Configure the key's original material and restart the server, or delete its objects and run", "key usage")
    );

    // Backups, events, tiers and moves.
    public static readonly StatusKind BackupFailed = Define(
        "backup_failed",
        Error,
        Run("Fix the cause, and run", "backup"),
        check: "backup"
    );
    public static readonly StatusKind BackupDamaged = Define(
        "backup_damaged",
        Error,
        Read("Back up to that target again, which repairs what it can.", "docs/operate/backup.md#verify-a-backup")
    );
    public static readonly StatusKind BackupOverdue = Define(
        "backup_overdue",
        Error,
        Run("Run", "backup"),
        check: "backup"
    );
    public static readonly StatusKind EventsPaused = Define(
        "events_paused",
        Error,
        Read(
            "Make the event target reachable, and check its credentials. Put a changed password in its secret file, or else in the configuration and restart.",
            "docs/operate/troubleshooting.md#events-do-not-arrive"
        ),
        check: "queue"
    );
    public static readonly StatusKind EventBacklogFull = Define(
        "event_backlog_full",
        Error,
        Read(
            "Wait for the target to catch up. If this recurs, speed up the target, or raise queue.max_pending and restart.",
            "docs/use/events.md#monitoring-and-recovery"
        ),
        check: "queue"
    );
    public static readonly StatusKind EventTargetMissing = Define(
        "event_target_missing",
        Warning,
        Read(
            "Add the target and restart, or remove it from the bucket's notifications.",
            "docs/use/events.md#missing-targets"
        )
    );
    public static readonly StatusKind EventsUndelivered = Define(
        "events_undelivered",
        Warning,
        Run("Fix the event target, and run", "events redrive")
    );
    public static readonly StatusKind TierUnavailable = Define(
        "tier_unavailable",
        Error,
        Read(
            "Fix the cause. The server checks the tier again by itself.",
            "docs/reference/tiering.md#ownership-and-outages"
        ),
        check: "tiers"
    );
    public static readonly StatusKind TierArchived = Define(
        "tier_archived",
        Error,
        Run("Restore them at the provider. To list them, run", "check --tiers"),
        check: "tiers"
    );
    public static readonly StatusKind TierUnchecked = Define("tier_unchecked", Warning, Run("Run", "check --tiers"));
    public static readonly StatusKind StoreHeldBack = Define(
        "store_held_back",
        Error,
        Run("If it replaces the original, stop the original and run", "storage claim --all"),
        check: "storage_ownership"
    );
    public static readonly StatusKind StoreReplaced = Define(
        "store_replaced",
        Warning,
        Run("If the copy is in use, stop this server, or at least run", "replication pause")
    );
    public static readonly StatusKind OwnershipMismatch = Define(
        "ownership_mismatch",
        Error,
        Read(
            "Run 'bleepstore storage status' for the cause. Run 'bleepstore storage claim' only if you want to keep this metadata.",
            "docs/operate/disaster-recovery.md#resolve-an-ownership-mismatch"
        ),
        check: "storage_ownership"
    );
    public static readonly StatusKind SecondServer = Define(
        "second_server",
        Error,
        Read("Stop one of the servers. The log names the other one.", "docs/deploy/stateless.md"),
        check: "single_server",
        blocksRestart: true
    );
    public static readonly StatusKind ConversionUnconfirmed = Define(
        "conversion_unconfirmed",
        Error,
        Run("Check the converted store, and run", "cluster conversion confirm"),
        check: "conversion"
    );

    // Replication.
    public static readonly StatusKind ReplicationDiffers = Define(
        "replication_differs",
        Error,
        Read("Recover the writes that you need before you resync.", "docs/operate/move.md#recover-later-writes")
    );
    public static readonly StatusKind ReplicationUnverified = Define(
        "replication_unverified",
        Warning,
        Run("Run", "replication verify {0}")
    );
    public static readonly StatusKind ReplicationPaused = Define(
        "replication_paused",
        Warning,
        Run("If this store should replicate, run", "replication resume {0}")
    );
    public static readonly StatusKind ReplicationFailing = Define(
        "replication_failing",
        Warning,
        Run("Fix the cause, and run", "replication resume {0}")
    );
    public static readonly StatusKind ReplicationBehind = Define(
        "replication_behind",
        Warning,
        Run("To follow the backlog, run", "replication status {0} --wait")
    );
    public static readonly StatusKind ReplicationKeysDiffer = Define(
        "replication_keys_differ",
        Warning,
        Run("To see why, run", "replication differences {0}")
    );
    public static readonly StatusKind ReplicationHoldsVersions = Define(
        "replication_holds_versions",
        Warning,
        Read("They may have no other copy, so check them first.", "docs/reference/replication.md#lifecycle-rules")
    );

    // The disk pool.
    public static readonly StatusKind BlobsLost = Define(
        "blobs_lost",
        Critical,
        Read(
            "Check that all disks are mounted before you restore the objects.",
            "docs/operate/disaster-recovery.md#recover-from-missing-storage"
        ),
        check: "disks",
        blocksRestart: true
    );
    public static readonly StatusKind BlobsUnreadable = Define(
        "blobs_unreadable",
        Critical,
        Read("Bring back the offline disks or nodes.", "docs/operate/troubleshooting.md#the-disk-pool-is-degraded"),
        check: "disks",
        blocksRestart: true
    );
    public static readonly StatusKind DiskOffline = Define(
        "disk_offline",
        Error,
        Run(
            "Mount or reconnect the disk. If its drive is lost, mount an empty one at its path, and run",
            "disk replace {0}"
        ),
        check: "disks",
        blocksRestart: true
    );
    public static readonly StatusKind DiskReadOnly = Define(
        "disk_read_only",
        Error,
        Read("Repair its file system, or replace the disk.", "docs/operate/disks.md#check-and-remount-a-drive"),
        check: "disks",
        blocksRestart: true
    );
    public static readonly StatusKind DiskFull = Define(
        "disk_full",
        Error,
        Read(
            $"Add a disk, delete objects, or lower the reserve, storage.min_free. {VersionsNote}",
            "docs/operate/disks.md#add-a-disk"
        ),
        check: "disks"
    );
    public static readonly StatusKind DiskUnusable = Define(
        "disk_unusable",
        Error,
        Read("Check the disks' mounts and storage.disks.", "docs/operate/troubleshooting.md#the-disk-pool-is-degraded"),
        check: "disks",
        blocksRestart: true
    );
    public static readonly StatusKind RedundancyReduced = Define(
        "redundancy_reduced",
        Error,
        Run("Keep all servers running, and wait for the repair with", "status --wait"),
        check: "disks",
        blocksRestart: true
    );
    public static readonly StatusKind RedundancyUnverified = Define(
        "redundancy_unverified",
        Error,
        Run("Keep all servers running, and wait for the result with", "status --wait"),
        blocksRestart: true
    );
    public static readonly StatusKind RepairBlocked = Define(
        "repair_blocked",
        Error,
        Read("Give the repair the disks or nodes that it needs.", "docs/operate/maintenance.md#repair"),
        blocksRestart: true
    );
    public static readonly StatusKind CodeUnavailable = Define(
        "code_unavailable",
        Error,
        Read("Add disks, or change storage.code.", "docs/operate/disks.md#change-the-code"),
        check: "disks"
    );
    public static readonly StatusKind CodeHeld = Define(
        "code_held",
        Warning,
        Read("Check storage.code on every node.", "docs/operate/disks.md#change-the-code")
    );
    public static readonly StatusKind MetadataSnapshotFailing = Define(
        "metadata_snapshot_failing",
        Error,
        Read(
            "Bring back the offline disks, or free some space.",
            "docs/reference/metadata-integrity.md#when-the-log-fails"
        ),
        check: "metadata_snapshot",
        blocksRestart: true
    );
    public static readonly StatusKind MetadataCopyKept = Define(
        "metadata_copy_kept",
        Warning,
        Read("Restore or delete that copy.", "docs/operate/disaster-recovery.md#kept-metadata")
    );

    // Other servers.
    public static readonly StatusKind QuorumLost = Define(
        "quorum_lost",
        Critical,
        Read("Make the database reachable.", "docs/operate/cluster.md#node-failures"),
        check: "metadata",
        blocksRestart: true
    );
    public static readonly StatusKind NodeUnreachable = Define(
        "node_unreachable",
        Error,
        Read("Start or reconnect each node, or replace one that is lost.", "docs/operate/cluster.md#node-failures"),
        check: "cluster",
        blocksRestart: true
    );
    public static readonly StatusKind NodeNotReady = Define(
        "node_not_ready",
        Error,
        Run("Keep all nodes running, and wait with", "status --wait"),
        blocksRestart: true
    );
    public static readonly StatusKind NodeNotMember = Define(
        "node_not_member",
        Error,
        Read("Add it again if it does not rejoin.", "docs/operate/cluster.md#adding-and-removing-nodes"),
        blocksRestart: true
    );
    public static readonly StatusKind NodeCannotRejoin = Define(
        "node_cannot_rejoin",
        Warning,
        Read("Add the other nodes to its cluster.peers, and restart it.", "docs/deploy/cluster.md#setup")
    );
    public static readonly StatusKind NodeDrained = Define(
        "node_drained",
        Warning,
        Run("To finish its removal, run", "cluster remove {0}")
    );
    public static readonly StatusKind NodeSlow = Define(
        "node_slow",
        Warning,
        Read("Check that node's network link, disks and load.", "docs/reference/cluster.md#slow-nodes")
    );
    public static readonly StatusKind EtcdUnsafe = Define(
        "etcd_unsafe",
        Warning,
        Read("Upgrade etcd.", "docs/reference/engines.md#etcd")
    );
    public static readonly StatusKind ServerUnresponsive = Define(
        "server_unresponsive",
        Error,
        Read("Start it again, or wait until the other servers evict it.", "docs/deploy/stateless.md"),
        blocksRestart: true
    );
    public static readonly StatusKind ServerUnconfirmed = Define(
        "server_unconfirmed",
        Warning,
        Run("Wait for it with", "status --wait"),
        blocksRestart: true
    );
    public static readonly StatusKind ServerUnknown = Define(
        "server_unknown",
        Warning,
        Read("Query it with --url.", "docs/operate/monitoring.md#status")
    );

    public static IReadOnlyList<StatusKind> All => Defined;

    private static StatusKind Define(
        string code,
        string severity,
        StatusAction action,
        string? check = null,
        bool blocksRestart = false
    )
    {
        Defined.Add(new StatusKind(code, severity, action, check, blocksRestart));
        return Defined[^1];
    }
}

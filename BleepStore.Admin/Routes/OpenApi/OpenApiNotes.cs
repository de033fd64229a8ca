namespace BleepStore.Admin.Routes.OpenApi;

/// <summary>What the OpenAPI document says about a route or a field beyond its name and type.</summary>
internal static class OpenApiNotes
{
    /// <summary>The key is the method and the path.</summary>
    public static readonly IReadOnlyDictionary<string, string> Routes = new Dictionary<string, string>(
        StringComparer.Ordinal
    )
    {
        ["POST /admin/backup"] =
            "Returns 409 if a backup is running. The connection settings of an S3 target default to the server's own.",
        ["POST /admin/buckets/rewind"] =
            "Returns 409 unless versioning is enabled. The rewind stops if the client disconnects.",
        ["GET /admin/buckets/{bucket}/replication"] = "Returns 404 if the bucket has no rules.",
        ["POST /admin/buckets/{bucket}/replication/resync"] = "The last line of a complete stream has the type end.",
        ["POST /admin/buckets/{bucket}/replication/skip"] = "Returns 404 if the version has no failed change.",
        ["GET /admin/buckets/{bucket}/replication/verify"] = "The last line of a complete stream has the type end.",
        ["GET /admin/buckets/{bucket}/space"] = "The request lists every version under the prefix.",
        ["POST /admin/cluster/nodes"] = "Repeating the request succeeds until the node has started.",
        ["DELETE /admin/cluster/nodes/{node}"] =
            "Returns 202 during the drain. With replace, the pool keeps its erasure code for up to storage.disk_timeout.",
        ["GET /admin/cluster/nodes/{node}/removal-plan"] =
            "The plan is null if no data has to move. Returns 409 if the removal would be rejected.",
        ["POST /admin/cluster/raft/snapshot"] =
            "Writes snapshot.db in cluster.data_dir. The file is not a substitute for a backup.",
        ["GET /admin/config/export"] = "The last line of a complete response has the field end.",
        ["POST /admin/config/export"] = "The last line of a complete response has the field end.",
        ["GET /admin/credentials"] = "A page ends early if its policies are large.",
        ["POST /admin/credentials"] = "Only this response has the secret. All fields are optional.",
        ["GET /admin/disks"] =
            "Without a pool, the storage directory or provider is the only entry, and the POST routes return 409.",
        ["POST /admin/disks"] = "The dry run returns the state planned and no ID.",
        ["POST /admin/disks/replace"] = "A repeated request changes nothing, and returns the new disk with a warning.",
        ["POST /admin/fsck"] =
            "Returns 409 if an fsck is running. With node, it verifies only that node's metadata replica.",
        ["GET /admin/metrics/history"] = "The samples are ten seconds apart.",
        ["DELETE /admin/orphans"] =
            "Returns 409 during an ownership mismatch. The last line of a complete stream has the type summary.",
        ["GET /admin/orphans"] = "The last line of a complete stream has the type summary.",
        ["GET /admin/overview"] = "A part that cannot be read within 20 seconds is null, and counts as a problem.",
        ["GET /admin/policies"] = "The last page has the built-in policies.",
        ["POST /admin/replication/resume"] = "Resuming also retries the failed changes.",
        ["DELETE /admin/replication/targets/{target}"] = "Returns 409 if a rule uses the target, unless force is true.",
        ["POST /admin/restore"] = "Returns 409 if a restore is running.",
        ["POST /admin/root-key/rotate"] = "Returns 409 if other servers use a local key.",
        ["POST /admin/scrub"] =
            "A cluster node scrubs only its own disks. With node, the scrub starts from the beginning and does not read tiers.",
        ["GET /admin/site/inventory"] =
            "Secret keys and documents appear only as fingerprints. The last line of a complete stream has the kind end.",
        ["POST /admin/storage/claim"] = "Claiming a tier can take 90 seconds.",
        ["POST /admin/storage/claim-all"] =
            "Returns 409 with the reason if the store cannot be claimed. It can take 90 seconds.",
        ["POST /admin/tiers/recall"] =
            "Returns 404 for an unknown tier or bucket. The recall stops if the client disconnects.",
    };

    /// <summary>The key is the component and the field, separated by a dot.</summary>
    public static readonly IReadOnlyDictionary<string, string> Fields = new Dictionary<string, string>(
        StringComparer.Ordinal
    )
    {
        ["AddNodeRequest.addr"] = "The node's host and peer port, such as 10.0.0.4:9100.",
        ["AdoptionPreview.was_adopted"] = "True if an earlier claim has adopted these backups.",
        ["BackendStatus.data_directory"] = "Null unless one directory holds the object data.",
        ["BackendStatus.state"] = "One of ready, degraded and unavailable.",
        ["BackupRequest.target"] = "An absolute directory on the server, or s3://bucket/prefix.",
        ["BackupView.last_success"] =
            "The time of the latest complete snapshot that any server of the store has taken.",
        ["BackupView.problem"] = "Why backups are failing or overdue.",
        ["BackupView.schedule"] = "Null if backups are not scheduled.",
        ["CheckVerdict.outcome"] = "One of running, damaged, stopped, incomplete and intact.",
        ["ClaimReport.partial_adoption"] = "The earlier backups that adopt_backups adopts after a partial restore.",
        ["ClaimReport.resumes_expiration"] = "True if the claim ends a lifecycle hold.",
        ["CodeRequest.code"] = "An erasure code such as 4+2, or auto.",
        ["CompressionStatus.finished"] = "In the last line of a run, whether everything was done.",
        ["CompressionStatus.state"] = "One of on, expanding and off.",
        ["CredentialView.policy_too_large"] = "Replaces policy if the key's policy exceeds the size limit.",
        ["DeclaredSetting.key"] = "The setting's key, such as server.buckets.0.",
        ["DeclaredSetting.source"] = "The place to name in errors, such as store.yaml:3.",
        ["DestinationStatus.differing"] =
            "The number of keys that differ. It is too low while is_surveying or has_more_differing is true.",
        ["DestinationStatus.is_disabled"] = "True for a destination without an enabled rule.",
        ["DestinationStatus.is_up_to_date"] =
            "Whether the destination is up to date. It ignores the deletes in exclusions.",
        ["DestinationStatus.left_out"] = "The versions that were not sent. The count includes the keys that differ.",
        ["DestinationStatus.unverified"] = "Why the destination is not confirmed after a restore or a move.",
        ["DiskRequest.disk"] = "The disk's ID, path or node:path.",
        ["DiskView.answered_at"] = "When the disk last completed a sync. Null for the disks of other nodes.",
        ["DiskView.reserved_bytes"] = "The space that is reserved for linked blobs, which available_bytes excludes.",
        ["DiskView.safe_to_remove"] =
            "True once no object or upload needs a drained disk. An offline disk leaves the list instead.",
        ["DiskView.state"] = "One of active, draining, drained, failed and unusable.",
        ["DiskView.warning"] = "Repeats the warnings of the plan.",
        ["DisksView.code"] = "The erasure code. Null if the server has no pool.",
        ["DisksView.shards_checked_at"] = "When the disks were last compared with the metadata.",
        ["DisksView.suggested_code"] = "A wider erasure code that the disks allow.",
        ["EntryView.problem"] = "What could not be read from the directory.",
        ["FileVersion.sha256"] = "The hash of the configuration file. Secret and policy files have none.",
        ["IamImportReport.problems"] = "The import is complete only if this list is empty.",
        ["KnownServer.restart"] =
            "The result of the server's restart check. It is unknown until the server reports, and during an outage.",
        ["KnownServer.version"] = "Null until the server reports.",
        ["LdapStatusView.sync_problem"] = "Why the synchronization is failing on the leader.",
        ["LdapStatusView.unapplied_mappings"] = "The configured mappings that are not in effect.",
        ["MoveRequest.disk"] = "The disk's ID, path or node:path.",
        ["NewCredential.access_key"] = "The server generates a key if you omit it.",
        ["NewCredential.account"] = "The existing account that gets the key. Without it, a new account is created.",
        ["NewCredential.display_name"] = "Defaults to that of the existing account, or else to the access key.",
        ["NewCredential.email"] = "The email address of the new account, for use in ACL grants.",
        ["NewCredential.id"] =
            "The new account's ID, by default the access key. With account, the key's principal: the account's ID gives full access.",
        ["NewCredential.secret_key"] = "The server generates a secret if you omit it.",
        ["OverviewView.findings"] =
            "The worst come first, each cause before its effects. Limited to about 100 per code and 20 per other server.",
        ["OverviewView.problems"] = "Repeats the critical findings and errors as text.",
        ["OverviewView.warnings"] = "Repeats the warnings as text.",
        ["OwnershipView.held_back"] = "What waits for a claim.",
        ["OwnershipView.mismatch"] = "Why the server's database does not own the storage.",
        ["PolicyView.document"] = "The text of the version in effect.",
        ["ProtectionReport.plaintext"] = "This server's keys that are still in plaintext.",
        ["RebalanceStatus.gap_percent"] = "The difference in usage between the disks.",
        ["RebalanceStatus.reason"] = "Why rebalancing waits.",
        ["RecallLine.summary"] = "A response without this line did not finish.",
        ["RecallProgress.phase"] = "One of counting, moving and verifying.",
        ["RecallRequest.rate"] = "Bytes per second.",
        ["RecallSummary.deletion_problem"] = "Set if the tier is unreachable, or belongs to another copy of the store.",
        ["RedundancyView.survives"] = "Confirmed only while repair.is_counting is false.",
        ["RepairEstimate.remaining_seconds"] =
            "An estimate. Null while it cannot be predicted within a factor of about two.",
        ["RepairView.progress"] = "The progress of a repair on this server. Null until the affected blobs are counted.",
        ["RepairView.stranded"] =
            "Queued blobs that are unreadable. Their disks cannot finish a drain until the blobs are readable or deleted.",
        ["RestartFailure.starts"] = "True if the server would start despite the failure.",
        ["RestartSafety.interrupts_service"] = "True if no other server can serve requests during the restart.",
        ["RestoreRequest.root_key"] = "The snapshot's root key in hex. Send it only over TLS or loopback.",
        ["RewindChange.action"] = "One of restore, delete, skip and keep.",
        ["RewindChange.reason"] = "Explains a skipped or uncertain key.",
        ["RewindLine.error"] = "Why the rewind stopped.",
        ["RewindLine.summary"] = "A response without this line did not finish.",
        ["RewindRequest.to"] = "A time, or a duration before the server's time, such as 2h.",
        ["RewindStart.started_at"] = "A rewind to this time undoes this one.",
        ["RewindSummary.complete"] = "False if anything was skipped or is uncertain.",
        ["ScopeView.other_nodes"] = "The nodes that scrub their own disks.",
        ["ServerRestartView.effects"] = "What a restart would do to the declared users and buckets.",
        ["ServerRestartView.files"] = "The configuration file, and the newest secret and policy files that it names.",
        ["ServerRestartView.pending_settings"] = "The settings that differ on disk and that only a restart applies.",
        ["SourceView.declared_in"] = "Null if the identity is not declared.",
        ["StatusAction.command"] =
            "The arguments of a bleepstore command, without those that select the server. Run it on a server of the finding.",
        ["StatusAction.page"] = "A page of the manual, if there is no command.",
        ["StatusAction.text"] = "Read this first, because it can state a condition.",
        ["StatusFinding.blocks_restart"] = "True if 'bleepstore status --wait' waits for the finding to end.",
        ["StatusFinding.caused_by"] = "The code of the finding that explains this one, if known.",
        ["StatusFinding.code"] = "A code never changes, but a message can.",
        ["StatusFinding.servers"] = "The servers that the finding concerns, or none for the whole store.",
        ["StatusFinding.severity"] = "One of critical, error and warning.",
        ["StatusFinding.subject"] = "The part that the finding concerns, if known.",
        ["TraceLine.bytes_in"] = "The declared length of the request body.",
        ["TraceLine.canceled"] = "True if the client closed the request.",
        ["TraceLine.count"] =
            "For dropped, the number of lost entries. For watching and joined, the number of earlier errors.",
        ["TraceLine.earlier"] = "True for an error from before the stream started.",
        ["TraceLine.event"] = "One of watching, joined, missing, left, dropped, list_failed and list_recovered.",
    };
}

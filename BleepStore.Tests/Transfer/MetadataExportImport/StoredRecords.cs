using BleepStore.Metadata.Shared.Rows;
using BleepStore.Metadata.Snapshots;
using BleepStore.Transfer.MetadataExportImport;

namespace BleepStore.Tests.Transfer.MetadataExportImport;

/// <summary>A kind of row, with the snapshot rows that carry it in every move, or the reason why some move need not.</summary>
/// <param name="Table">The SQLite table that holds the same records, if any.</param>
internal sealed record StoredRowKind(RowKind? Kind, string? Table, SnapshotRowKind[] CarriedAs, string Reason = "");

/// <summary>A kind of store property, with the moves that carry it and the reason why the others need not.</summary>
/// <param name="Name">The name, or a prefix that ends with a slash.</param>
/// <param name="Writers">The code that writes it, as the file's name and the start of the expression for the property's name.</param>
internal sealed record StoredProperty(string Name, StoreMoves CarriedBy, string Reason, params string[] Writers);

/// <summary>
/// Every kind of record in a metadata database, and what an export, a backup and a conversion between a single node and a cluster do with it.
/// The conversion from Raft to a database copies all rows as they are.
/// </summary>
internal static class StoredRecords
{
    public const StoreMoves All = StoreMoves.Export | StoreMoves.Backup | StoreMoves.Conversion;

    private const StoreMoves OnSameStorage = StoreMoves.Export | StoreMoves.Conversion;
    private const string Derived = "Writing the carried rows rebuilds it.";
    private const string OfDatabase = "It describes the database or its running servers, not the store's contents.";
    private const string Events =
        "A conversion to a cluster carries them, and the reverse one requires --discard-events. "
        + "An export warns of them. A restored or imported store may be a copy, which must not deliver the original's events.";
    private const string Replication =
        "Replication is paused in another database. Resuming queues the versions that are recorded as pending, "
        + "and requires a verification, which finds the deletions that were not sent.";
    private const string Boots =
        "A conversion carries them. A restored or imported store starts above the storage's highest boot, "
        + "and treats the unreferenced blobs of earlier boots as orphans.";

    public static StoredRowKind[] Rows { get; } =
    [
        new(RowKind.Bucket, "buckets", [SnapshotRowKind.Bucket]),
        new(RowKind.Object, "objects", [SnapshotRowKind.CurrentObject]),
        new(RowKind.Version, "versions", [SnapshotRowKind.Version]),
        new(
            RowKind.InlineBody,
            "inline_bodies",
            [SnapshotRowKind.CurrentObject, SnapshotRowKind.Version, SnapshotRowKind.Part]
        ),
        new(RowKind.Upload, "uploads", [SnapshotRowKind.Upload]),
        new(RowKind.Part, "parts", [SnapshotRowKind.Part]),
        new(RowKind.ManifestChunk, "manifests", [SnapshotRowKind.ManifestChunk]),
        new(RowKind.CompletedUpload, "completed_uploads", [SnapshotRowKind.CompletedUpload]),
        new(RowKind.Account, "accounts", [SnapshotRowKind.Account]),
        new(RowKind.Credential, "credentials", [SnapshotRowKind.Credential]),
        new(RowKind.Identity, "identities", [SnapshotRowKind.Identity]),
        new(RowKind.StoreKey, "store_keys", [SnapshotRowKind.StoreKey]),
        new(RowKind.Control, "meta", [SnapshotRowKind.Numbers]),
        new(RowKind.Property, "properties", [], "See the list of properties."),
        new(RowKind.Counters, "bucket_counters", [], Derived),
        new(RowKind.VersionOrder, null, [], Derived),
        new(RowKind.UploadByStart, null, [], Derived),
        new(RowKind.CompletedByTime, null, [], Derived),
        new(RowKind.BlobOwner, "blob_owners", [], Derived),
        new(null, "backends", [], Derived),
        new(null, "bucket_usage", [], "It is counted again when it is first needed."),
        new(
            RowKind.Operation,
            "operations",
            [],
            "Saved responses serve only retries. A graceful stop, a conversion and an online backup apply queued writes first."
        ),
        new(RowKind.OperationByOrder, null, [], "It indexes the operations."),
        new(
            RowKind.Garbage,
            "garbage",
            [],
            "A backup omits these blobs. Elsewhere they become orphans, which the orphan scan finds."
        ),
        new(RowKind.Event, "outbox", [], Events),
        new(RowKind.DeadLetter, "dead_letters", [], Events),
        new(RowKind.LifecyclePlace, "lifecycle_place", [], "The lifecycle pass starts again."),
        new(RowKind.Boot, "boots", [], Boots),
        new(RowKind.Server, null, [], OfDatabase),
        new(RowKind.Copied, null, [], OfDatabase),
        new(RowKind.Lane, null, [], OfDatabase),
        new(RowKind.Guard, null, [], OfDatabase),
        new(null, "journal", [], OfDatabase),
    ];

    public static StoredProperty[] Properties { get; } =
    [
        new(
            "configuration.file",
            StoreMoves.None,
            "A restored or moved store has another configuration, which its first start records.",
            "ConfigurationFileRecord NameOf"
        ),
        new(
            "pool/map",
            OnSameStorage,
            "A restore writes to other disks, and takes only the erasure code.",
            "PoolCommands PoolRows.Map"
        ),
        new("pool/epoch", OnSameStorage, "It is written with the map."),
        new("pool/open-disks", OnSameStorage, "It is written with the map."),
        new(
            "pool/rebalancing-paused",
            OnSameStorage,
            "A restore writes to other disks.",
            "MetadataPoolCatalog PoolRows.RebalancingPaused"
        ),
        new(
            "pool/generations/",
            OnSameStorage,
            "A restore writes to other disks.",
            "MetadataPoolCatalog PoolRows.GenerationsPrefix"
        ),
        new(
            "pool/repair/",
            StoreMoves.None,
            "Every blob that stays on its disks is queued.",
            "BlobHolder PoolRows.RepairName",
            "PoolSteps PoolRows.RepairName",
            "PoolCommands name"
        ),
        new(
            "pool/release/",
            StoreMoves.None,
            "The scan for surplus shards queues them again.",
            "PoolSteps PoolRows.ReleasePrefix"
        ),
        new(
            "pool/statistics/",
            StoreMoves.None,
            "They are counted again.",
            "MetadataPoolCatalog PoolRows.StatisticsPrefix"
        ),
        new(
            "pool/index/",
            StoreMoves.None,
            "The leader builds the index again.",
            "PoolIndexCommands Name",
            "PoolIndexCommands name",
            "PoolIndexCommands row.Name",
            "PoolIndexCommands PoolIndexRows.Term",
            "PoolIndexSteps name",
            "PoolIndexSteps PoolIndexRows.Term",
            "MetadataIndexCatalog PoolIndexRows.Term"
        ),
        new("remote-bucket-owner/", All, "", "RemoteBucketOwners NameOf"),
        new("backup/", OnSameStorage, "A restored store begins its own series of backups.", "BackupReceipt property"),
        new("restored", OnSameStorage, "A restore sets its own.", "CloneGuard name"),
        new("expiration_hold", OnSameStorage, "A restore sets its own.", "ExpirationHold Property"),
        new("event_hold", StoreMoves.Conversion, "A restored or imported store sets its own.", "EventHold Property"),
        new(
            "gateway_hold",
            StoreMoves.Conversion,
            "Exports and backups carry no token to hold.",
            "GatewayHold Property"
        ),
        new("partial-restore", All, ""),
        new(
            "kms-keys/",
            StoreMoves.Export | StoreMoves.Conversion,
            "A restore records the keys that its objects need.",
            "KmsKeyLedger PropertyOf"
        ),
        new("key-use", StoreMoves.None, "Tracking begins again after a restore.", "KeyUsage name"),
        new("restored_rows", StoreMoves.None, "It exists only during a restore.", "RestoreCommands PositionProperty"),
        new("origin", StoreMoves.None, "Each copy records its own.", "CopyOrigin Property"),
        new("place", StoreMoves.None, "It describes the directory of the home.", "StoreHome PlaceProperty"),
        new("home", StoreMoves.None, "It names the database's own location, which the first start records."),
        new("restore_period/", StoreMoves.None, Derived, "ArchiveCommands period.Name"),
        new(
            "removals/",
            StoreMoves.None,
            "The bucket's row carries the time of the last one, which limits a rewind.",
            "RemovalSteps entry.NameIn",
            "RemovalLogTrimmer area"
        ),
        new(
            "import-expiries/",
            StoreMoves.None,
            "Without one, an import reports the version as deleted locally, and copies it again on request.",
            "ImportedExpiries NameOf"
        ),
        new(
            "ownership",
            StoreMoves.Conversion,
            "A restored or imported store must claim its storage.",
            "OwnershipLedger _property"
        ),
        new(
            "tiers/",
            StoreMoves.Conversion,
            "A restored or imported store must claim its tiers.",
            "TierWriters name",
            "CloneDetection OwnershipLedger.TierRoot"
        ),
        new("tier-check/", StoreMoves.None, "Each copy records its own claims.", "ClaimedTiers Area"),
        new("tier-backlog", StoreMoves.None, "The next lifecycle pass counts it again.", "TierBacklog Property"),
        new(
            "compression/",
            StoreMoves.None,
            "The next scan counts it again.",
            "BucketCompression ReportName",
            "PutCompressionReport BucketCompression.ReportName"
        ),
        new("boot/", StoreMoves.None, Boots, "NodeBoot Property", "RejoinServer BaseProperty"),
        new(
            "quarantine/",
            StoreMoves.None,
            "Without it, the quarantine starts again, which only delays deletions.",
            "BootHistory PropertyOf"
        ),
        new(
            "garbage/checkpoints",
            StoreMoves.None,
            "It dates the garbage rows, which stay behind.",
            "DeletionGrace Property"
        ),
        new(
            "replication/progress/",
            StoreMoves.None,
            Replication + " Only an operator's pause is carried, as a new record.",
            "DifferenceSteps Queue.Progress",
            "ReplicationCommands Queue.Progress",
            "ReplicationCommands queue.Progress",
            "ReplicationTaskCommands Queue.Progress",
            "RemovedDestinations queue.Progress"
        ),
        new(
            "replication/queue/",
            StoreMoves.None,
            Replication,
            "ReplicationSteps queue.NameOf",
            "ReplicationSteps new"
        ),
        new(
            "replication/differences/",
            StoreMoves.None,
            Replication,
            "DifferenceSteps name",
            "ReplicationSteps queue.MissedOf",
            "ReplicationTaskCommands Queue.MissedOf",
            "ReplicationTaskCommands Queue.ServedOf"
        ),
        new(
            "replication/uploads/",
            StoreMoves.None,
            "The versions are sent again, and a copy must not abort the original's uploads.",
            "OpenUploads NameOf"
        ),
        new(
            "site-id",
            StoreMoves.None,
            "It tells a store from its copies, together with the database's identity, which every move changes.",
            "ReplicaOrigin Property"
        ),
        new(
            "metadata_kept",
            StoreMoves.None,
            "It refers to this database's log. The claim after a move decides again what to keep.",
            "MetadataProtection KeptMetadata.Property"
        ),
        new("metadata-import", StoreMoves.None, OfDatabase, "UpdateImportState Property"),
        new("root-key.next", StoreMoves.None, OfDatabase, "SharedKeyGuard name"),
        new("root-key.location", StoreMoves.None, OfDatabase),
        new(
            "declaration.account/",
            StoreMoves.None,
            "The next startup or apply records the declared accounts again.",
            "DeclaredAccountLedger Prefix"
        ),
        new(
            "declaration.source",
            StoreMoves.None,
            "The next startup with declared identities records it again.",
            "DeclarationSource Property"
        ),
        new(
            "declaration.bucket/",
            StoreMoves.None,
            "It only marks buckets, and refers to their IDs.",
            "DeclaredBucketLedger Prefix"
        ),
        new(
            "declaration.settings/",
            StoreMoves.None,
            "The next startup or apply records it again. Until then, no setting is removed.",
            "DeclaredSettingLedger Prefix"
        ),
        new(
            "declaration.file/",
            StoreMoves.None,
            "The next apply of each file records it again. Until then, only a full prune removes its entries.",
            "DeclaredFileLedger Prefix"
        ),
        new(
            "leading-slash/",
            StoreMoves.None,
            "It protects the repetition of a recent delete, and refers to bucket IDs.",
            "LeadingSlash PropertyOf"
        ),
        new("declaration.rollout", StoreMoves.None, OfDatabase, "DeclarationRollout Property"),
        new("cluster/members", StoreMoves.None, OfDatabase, "MemberTable Property"),
        new(
            "cluster/places/",
            StoreMoves.None,
            "They name the nodes' own locations, which each start records.",
            "RaftPlace _property"
        ),
        new("cluster/probe/", StoreMoves.None, OfDatabase, "DatabaseProbes name"),
    ];
}

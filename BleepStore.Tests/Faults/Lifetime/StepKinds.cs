namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>A kind of client request or operator event.</summary>
/// <param name="Weight">How often it is drawn, relative to the others of its list.</param>
internal sealed record StepKind(string Name, int Weight, Func<World, Task> RunAsync, Features Needs = Features.None)
{
    public Layout[] Layouts { get; init; } = Enum.GetValues<Layout>();

    /// <summary>True if clients also send it in the middle of an event. It must make no lifecycle action due.</summary>
    public bool IsMidway { get; init; }
}

/// <summary>All steps of a lifetime run.</summary>
internal static class StepKinds
{
    private static readonly Layout[] Pool = [Layout.Pool];
    private static readonly Layout[] Local = [Layout.OneDisk, Layout.Pool];

    public static StepKind Specimens { get; } = new("specimens", 1, SpecimenSteps.CreateAsync);

    public static StepKind Failover { get; } = new("failover", 2, SuccessorEvents.FailOverAsync, Features.Replication);

    public static StepKind[] Requests { get; } =
    [
        new("put", 24, ObjectRequests.PutAsync) { IsMidway = true },
        new("copy", 8, ObjectRequests.CopyAsync, Features.Copies) { IsMidway = true },
        new("get", 4, ObjectRequests.GetAsync),
        new("delete", 7, ObjectRequests.DeleteAsync) { IsMidway = true },
        new("delete-version", 8, ObjectRequests.DeleteVersionAsync) { IsMidway = true },
        new("delete-batch", 2, ObjectRequests.DeleteBatchAsync) { IsMidway = true },
        new("tag", 5, ObjectRequests.TagAsync, Features.Tags) { IsMidway = true },
        new("acl", 3, ObjectRequests.SetAclAsync, Features.Acls) { IsMidway = true },
        new("hold", 2, ObjectRequests.HoldAsync, Features.Locks),
        new("retain", 2, ObjectRequests.RetainAsync, Features.Locks) { IsMidway = true },
        new("upload", 4, UploadRequests.UploadAsync, Features.Uploads) { IsMidway = true },
        new("upload-part", 5, UploadRequests.AddPartAsync, Features.Uploads) { IsMidway = true },
        new("end-upload", 3, UploadRequests.EndAsync, Features.Uploads) { IsMidway = true },
        new("bucket-setting", 4, BucketRequests.ChangeSettingAsync),
        new("versioning", 1, BucketRequests.ChangeVersioningAsync),
        new("lifecycle", 1, BucketRequests.ChangeLifecycleAsync, Features.Lifecycle),
        new("quota", 2, BucketRequests.ChangeQuotaAsync, Features.Quotas),
        new("access-key", 3, AccessSteps.ChangeKeyAsync, Features.Users),
    ];

    public static StepKind[] Events { get; } =
    [
        new("restart", 2, ServerEvents.RestartAsync),
        new("crash", 3, ServerEvents.CrashAsync),
        new("days", 5, ServerEvents.PassDaysAsync),
        new("configuration", 3, ServerEvents.EditConfigurationAsync),
        new("root-key", 2, ServerEvents.RotateRootKeyAsync),
        new("secrets", 2, ServerEvents.RotateSecretsAsync),
        new("backup", 3, BackupEvents.BackUpAsync),
        new("restore", 3, BackupEvents.RestoreAsync),
        new("bucket-restore", 3, BackupEvents.RestoreBucketAsync),
        new("slow-restore", 2, RetentionEvents.OverlapRestoreAsync),
        new("move", 3, SuccessorEvents.MoveAsync) { Layouts = Local },
        new("engine", 3, SuccessorEvents.ChangeEngineAsync),
        new("import", 3, ImportEvents.ImportAsync),
        Failover,
        new("new-standby", 1, SuccessorEvents.ReplaceStandbyAsync, Features.Replication),
        new("clone", 3, CloneEvents.CloneAsync),
        new("rewind", 3, RewindEvents.RewindAsync),
        new("recall", 3, TierEvents.RecallAsync, Features.Tier),
        new("tier-outage", 2, TierEvents.InterruptAsync, Features.Tier),
        new("replica-outage", 2, OutageEvents.InterruptReplicationAsync, Features.Replication),
        new("sink-outage", 1, OutageEvents.InterruptSinkAsync, Features.Notifications),
        new("full-disk", 2, OutageEvents.FillDisksAsync) { Layouts = Local },
        new("to-pool", 1, DiskEvents.ConvertToPoolAsync) { Layouts = [Layout.OneDisk] },
        new("lost-disk", 3, DiskEvents.LoseDiskAsync) { Layouts = Pool },
        new("dead-drive", 2, DeadDriveEvents.KillDriveAsync) { Layouts = Pool },
        new("drain", 3, DiskEvents.DrainAsync) { Layouts = Pool },
        new("code", 3, DiskEvents.ChangeCodeAsync) { Layouts = Pool },
        new("lost-metadata", 3, DiskEvents.LoseMetadataAsync) { Layouts = Pool },
    ];
}

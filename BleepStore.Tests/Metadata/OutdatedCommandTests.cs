using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;

namespace BleepStore.Tests.Metadata;

/// <summary>A command changes nothing if the bucket or version no longer allows what its caller prepared.</summary>
public sealed class OutdatedCommandTests : StoreTest<MemoryEngine>
{
    private static readonly ObjectLock Retention = new(RetentionMode.Compliance, Start.AddYears(1));

    [Theory]
    [InlineData(nameof(AddReplica))]
    [InlineData(nameof(AddImportedVersion))]
    [InlineData(nameof(RestoreVersion))]
    [InlineData(nameof(ApplyBucketSettings))]
    [InlineData(nameof(SetImportedSettings))]
    [InlineData(nameof(SetBucketReplication))]
    public async Task A_command_for_a_deleted_bucket_does_not_reach_its_successor(string name)
    {
        var deleted = await SetVersioningAsync(isEnabled: true);
        await RecreateAsync(deleted);

        await ShouldChangeNothingAsync(Prepare(name, deleted), WriteStatus.BucketMissing);
    }

    [Fact]
    public async Task A_part_is_not_acknowledged_for_an_upload_in_a_deleted_bucket()
    {
        // The upload outlives its bucket until the collector removes it.
        await ExecuteAsync(Initiate("key", "upload"));
        await RecreateAsync(await GetBucketAsync());

        await ShouldChangeNothingAsync(Part("key", "upload", 1), WriteStatus.BucketMissing);
    }

    [Fact]
    public async Task The_new_owner_of_a_deleted_bucket_does_not_get_its_successor()
    {
        await RecreateAsync(await GetBucketAsync());

        var isDone = await ExecuteAsync(
            new ReassignBucket(Bucket, BucketId, new OwnerChange("owner", "other")) { Time = Now() }
        );

        (await GetBucketAsync()).OwnerId.ShouldBe("owner");
        isDone.ShouldBeFalse();
    }

    [Theory]
    [InlineData(nameof(AddReplica), WriteStatus.VersioningRequired)]
    [InlineData(nameof(SetBucketReplication), WriteStatus.VersioningRequired)]
    [InlineData(nameof(RestoreVersion), WriteStatus.BucketMissing)]
    [InlineData(nameof(SetImportedSettings), WriteStatus.ObjectChanged)]
    internal async Task A_command_that_relies_on_versioning_fails_once_it_is_suspended(string name, WriteStatus status)
    {
        var versioned = await SetVersioningAsync(isEnabled: true);
        await SetVersioningAsync(isEnabled: false);

        await ShouldChangeNothingAsync(Prepare(name, versioned), status);
    }

    [Theory]
    [InlineData("lock")]
    [InlineData("acl")]
    [InlineData("policy")]
    public async Task Imported_settings_do_not_undo_a_concurrent_change(string setting)
    {
        var read = await SetVersioningAsync(isEnabled: true);
        var changed = setting switch
        {
            "lock" => read with { ObjectLockEnabled = true },
            "acl" => read with { Acl = new AccessControlList("owner", []) },
            _ => read with { Configurations = read.Configurations.Add("policy", "{}") },
        };
        await ExecuteAsync(Settings(read, changed));

        await ShouldChangeNothingAsync(Settings(read, read), WriteStatus.ObjectChanged);
    }

    [Fact]
    public async Task An_import_adds_no_history_to_an_unversioned_bucket()
    {
        await ShouldChangeNothingAsync(Add(NewVersion()), WriteStatus.VersioningRequired);
        await ShouldChangeNothingAsync(
            Add(Put("key").Object with { Order = 1, IsDeleteMarker = true, Segments = [] }),
            WriteStatus.VersioningRequired
        );
    }

    [Fact]
    public async Task A_locked_version_is_not_imported_into_a_bucket_without_Object_Lock()
    {
        await SetVersioningAsync(isEnabled: true);

        await ShouldChangeNothingAsync(Add(NewVersion() with { Lock = Retention }), WriteStatus.BucketNotLocked);
    }

    [Fact]
    public async Task An_import_locks_no_version_in_a_bucket_without_Object_Lock()
    {
        await ExecuteAsync(Put("key"));
        var stored = (await FindAsync("key"))!;

        await ShouldChangeNothingAsync(Change(stored, stored with { Lock = Retention }), WriteStatus.BucketNotLocked);
    }

    [Fact]
    public async Task An_import_does_not_replace_a_locked_version()
    {
        var stored = await ImportAsync(Retention);

        await ShouldChangeNothingAsync(
            Add(NewVersion() with { VersionId = "other", Order = 11 }) with
            {
                Replaces = stored.Order,
            },
            WriteStatus.ObjectLocked
        );
    }

    [Fact]
    public async Task An_import_does_not_end_compliance_retention()
    {
        var stored = await ImportAsync(Retention);

        await ShouldChangeNothingAsync(
            Change(stored, stored with { Lock = ObjectLock.None }),
            WriteStatus.ObjectLocked
        );
    }

    [Theory]
    [InlineData("tags")]
    [InlineData("acl")]
    [InlineData("lock")]
    [InlineData("mark")]
    public async Task An_import_neither_reverts_nor_removes_a_version_that_has_changed(string attribute)
    {
        var read = await ImportAsync(ObjectLock.None);
        var changed = attribute switch
        {
            "tags" => read with { Tags = [new("keep", "yes")] },
            "acl" => read with { Acl = new AccessControlList("owner", []) },
            "lock" => read with { Lock = new ObjectLock(LegalHold: LegalHold.On) },
            _ => read with { ImportMark = "later" },
        };
        await ExecuteAsync(Change(read, changed));

        await ShouldChangeNothingAsync(Change(read, read), WriteStatus.ObjectChanged);
        await ShouldChangeNothingAsync(Change(read, changed: null), WriteStatus.ObjectChanged);
    }

    [Theory]
    [InlineData(false, 1, false)]
    [InlineData(true, -1, false)]
    [InlineData(true, 1, true)]
    public async Task An_exported_row_replaces_a_version_only_on_request_and_never_a_newer_or_locked_one(
        bool replaces,
        int laterBy,
        bool isLocked
    )
    {
        var stored = await ImportAsync(isLocked ? Retention : ObjectLock.None);
        var row = new SnapshotRow(SnapshotRowKind.CurrentObject, NewVersion() with { Order = stored.Order + laterBy });

        var written = await ExecuteAsync(
            new ImportRows
            {
                Time = Now(),
                Rows = [new(Bucket, row)],
                Replaces = replaces,
            }
        );

        Describe.Record((await FindAsync("key"))!).ShouldBe(Describe.Record(stored));
        written.ShouldBe(0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_metadata_import_does_not_begin_after_a_server_or_another_import_has_started(bool isServer)
    {
        var begin = new UpdateImportState
        {
            Time = Now(),
            Expected = null,
            Value = "running",
            ExpectedBoot = 0,
        };
        if (isServer)
            await ExecuteAsync(
                new StartBoot
                {
                    Time = Now(),
                    Node = 0,
                    RootHighestBoot = 0,
                }
            );
        else
            (await ExecuteAsync(begin)).ShouldBeTrue();

        (await ExecuteAsync(begin)).ShouldBeFalse();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_version_is_not_restored_from_parts_that_a_client_has_replaced_or_aborted(bool isAborted)
    {
        var bucket = await SetVersioningAsync(isEnabled: true);
        await ExecuteAsync(Initiate("key", "upload"));
        await ExecuteAsync(Part("key", "upload", 1));
        var restore = Restore(bucket, NewVersion() with { UploadId = "upload", Segments = [] }) with
        {
            Parts = await Store.ListPartsAsync("upload", 0, 10, Cancellation),
        };
        if (isAborted)
            await ExecuteAsync(Abort("key", "upload"));
        else
            await ExecuteAsync(Part("key", "upload", 1, eTag: new string('f', 32)));

        await ShouldChangeNothingAsync(restore, WriteStatus.PartChanged);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Promoting_a_delete_marker_of_a_deleted_key_does_not_bring_the_object_back(bool isLatest)
    {
        await SetVersioningAsync(isEnabled: true);
        await ExecuteAsync(Put("key"));
        var first = (await ExecuteAsync(Delete("key")))[0].VersionId!;
        var latest = (await ExecuteAsync(Delete("key")))[0].VersionId!;
        var promote = new PromoteReplica(Bucket, BucketId, "key", isLatest ? latest : first, "site")
        {
            Time = Now(),
            Supersedes = [first, latest],
            RemovesMarkersUntil = Now(),
        };

        await ShouldChangeNothingAsync(promote, WriteStatus.Done);
    }

    private async Task ShouldChangeNothingAsync(MetadataCommand<WriteOutcome> command, WriteStatus status)
    {
        var before = await Describe.StoreAsync(Store, Cancellation);
        var outcome = await ExecuteAsync(command);
        (await Describe.StoreAsync(Store, Cancellation)).ShouldBe(before);
        outcome.Status.ShouldBe(status);
    }

    private MetadataCommand<WriteOutcome> Prepare(string name, BucketRecord bucket) =>
        name switch
        {
            nameof(AddReplica) => new AddReplica
            {
                Time = Now(),
                Bucket = Bucket,
                BucketId = BucketId,
                Version = NewVersion(),
            },
            nameof(AddImportedVersion) => Add(NewVersion()),
            nameof(RestoreVersion) => Restore(bucket, NewVersion()),
            nameof(ApplyBucketSettings) => new ApplyBucketSettings(
                Bucket,
                BucketId,
                BucketSettings.None with
                {
                    Versioning = false,
                }
            )
            {
                Time = Now(),
            },
            nameof(SetImportedSettings) => Settings(bucket, bucket with { Acl = PrivateAcl("other") }),
            _ => new SetBucketReplication
            {
                Time = Now(),
                Bucket = Bucket,
                BucketId = BucketId,
                Plan = new ReplicationPlan("<document/>", "author", [new(Id: "", "arn:aws:s3:::copy", [])]),
                Home = "home",
            },
        };

    private ObjectRecord NewVersion() => Put("key").Object with { VersionId = "imported", IsNull = false, Order = 10 };

    private AddImportedVersion Add(ObjectRecord version) =>
        new()
        {
            Time = Now(),
            Bucket = Bucket,
            BucketId = BucketId,
            Version = version,
        };

    private ChangeImportedVersion Change(ObjectRecord expected, ObjectRecord? changed) =>
        new()
        {
            Time = Now(),
            Bucket = Bucket,
            BucketId = BucketId,
            Expected = expected,
            Changed = changed,
        };

    private SetImportedSettings Settings(BucketRecord expected, BucketRecord changed) =>
        new()
        {
            Time = Now(),
            Expected = expected,
            Changed = changed,
        };

    private RestoreVersion Restore(BucketRecord bucket, ObjectRecord version) =>
        new()
        {
            Time = Now(),
            Bucket = bucket,
            Version = version,
            Mode = RestoreMode.Original,
            LatestOrder = null,
        };

    private async Task<ObjectRecord> ImportAsync(ObjectLock protection)
    {
        await ExecuteAsync(
            new ApplyBucketSettings(Bucket, BucketId, BucketSettings.None with { ObjectLock = true }) { Time = Now() }
        );
        await ExecuteAsync(Add(NewVersion() with { Lock = protection }));
        return (await FindAsync("key")).ShouldNotBeNull();
    }

    private async Task RecreateAsync(BucketRecord bucket)
    {
        await ExecuteAsync(
            new DeleteBucket
            {
                Time = Now(),
                Bucket = Bucket,
                BucketId = BucketId,
            }
        );
        (await ExecuteAsync(new CreateBucket { Time = Now(), Bucket = bucket })).IsDone.ShouldBeTrue();
    }

    private async Task<BucketRecord> SetVersioningAsync(bool isEnabled)
    {
        await ExecuteAsync(
            new SetBucketVersioning
            {
                Time = Now(),
                Bucket = Bucket,
                BucketId = BucketId,
                IsEnabled = isEnabled,
            }
        );
        return await GetBucketAsync();
    }

    private async Task<BucketRecord> GetBucketAsync() => (await Store.FindBucketAsync(Bucket, Cancellation))!;
}

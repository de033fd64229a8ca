using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;

namespace BleepStore.Tests.Metadata;

/// <summary>The engine contract for the replication queue, which every change to a version writes in its own transaction.</summary>
public abstract partial class MetadataStoreContract<TEngine>
{
    [Theory]
    [InlineData("It uses SSE-C.", false, false)]
    [InlineData("It uses SSE-C.", true, true)]
    [InlineData("An operator skipped the version.", false, true)]
    public async Task A_left_out_version_gets_a_delete_marker_but_is_not_removed(
        string reason,
        bool isLifted,
        bool isRemoved
    )
    {
        var queue = await ReplicateAsync();
        await ConfigureAsync(ExpireObjects.Configuration, "rules");
        await ConfigureAsync(LeftOutHold.ExpiryConfiguration, isLifted ? "true" : null);
        await ExecuteAsync(Put("a/key"));
        var version = (await FindAsync("a/key"))!;
        var copy = version.Replication!.Copies[0] with { Status = ReplicationStatus.LeftOut, Reason = reason };
        var task = (await TasksAsync(queue)).Single();
        await ExecuteAsync(new SettleReplicationTask(queue, task) { Time = Now(), Copy = copy });

        (await ExpireAsync(ExpirationKind.Current)).ShouldBeTrue();
        (await ExpireAsync(ExpirationKind.Noncurrent)).ShouldBe(isRemoved);

        async Task ConfigureAsync(string name, string? document) =>
            await ExecuteAsync(
                new SetBucketConfiguration
                {
                    Time = Now(),
                    Bucket = Bucket,
                    BucketId = BucketId,
                    Name = name,
                    Document = document,
                }
            );

        async Task<bool> ExpireAsync(ExpirationKind kind)
        {
            var expire = new ExpireObjects
            {
                Time = Now(),
                Bucket = Bucket,
                BucketId = BucketId,
                Rules = "rules",
                Expirations = [new(kind, version)],
            };
            return (await ExecuteAsync(expire))[0].IsDone;
        }
    }

    [Fact]
    public async Task Every_change_to_a_replicated_version_queues_a_task_in_commit_order()
    {
        const string Key = "a/\u0001ü";
        var queue = await ReplicateAsync();
        var written = await ExecuteAsync(Put(Key));
        await ExecuteAsync(
            new SetObjectTags
            {
                Time = Now(),
                Bucket = Bucket,
                BucketId = BucketId,
                Key = Key,
                Tags = [new("a", "b")],
            }
        );
        await ExecuteAsync(
            new SetObjectAcl
            {
                Time = Now(),
                Bucket = Bucket,
                BucketId = BucketId,
                Key = Key,
                Acl = PrivateAcl("owner"),
            }
        );
        await ExecuteAsync(
            new ReassignVersion(Bucket, BucketId, Key, written.Order, new OwnerChange("owner", "heir")) { Time = Now() }
        );
        var marker = (await ExecuteAsync(Delete(Key)))[0];
        var imported = Put(Key).Object with { VersionId = "imported", IsNull = false, Order = 1 };
        await ExecuteAsync(
            new AddImportedVersion
            {
                Time = Now(),
                Bucket = Bucket,
                BucketId = BucketId,
                Version = imported,
            }
        );
        var replica = Put(Key).Object with
        {
            VersionId = "replica",
            IsNull = false,
            Order = 2,
            Replication = ReplicationState.Replica,
        };
        await ExecuteAsync(
            new AddImportedVersion
            {
                Time = Now(),
                Bucket = Bucket,
                BucketId = BucketId,
                Version = replica,
            }
        );
        await ExecuteAsync(Put("not selected"));
        await ExecuteAsync(Delete() with { Keys = [new(Key, VersionId: "replica"), new(Key, VersionId: "imported")] });

        var tasks = await TasksAsync(queue);
        tasks
            .Select(task => task.VersionId)
            .ShouldBe([.. Enumerable.Repeat(written.VersionId, 4), marker.VersionId, "imported", "imported"]);
        (tasks[0].Key, tasks[^1].Kind).ShouldBe((Key, ReplicationTaskKind.Delete));
        var stored = await Store.FindVersionAsync(BucketId, Key, written.Order, Cancellation);
        stored!.Replication!.Copies.ShouldBe([
            new ReplicaCopy(queue.DestinationId, ReplicationStatus.Pending, tasks[3].Sequence)
            {
                Changes = VersionAttributes.Tags | VersionAttributes.Acl,
            },
        ]);
    }

    [Fact]
    public async Task Lifecycle_keeps_a_version_until_it_has_been_replicated()
    {
        var queue = await ReplicateAsync();
        await ExecuteAsync(
            new SetBucketConfiguration
            {
                Time = Now(),
                Bucket = Bucket,
                BucketId = BucketId,
                Name = ExpireObjects.Configuration,
                Document = "rules",
            }
        );
        await ExecuteAsync(Put("a/key"));
        var (version, task) = ((await FindAsync("a/key"))!, (await TasksAsync(queue)).Single());
        var expire = new ExpireObjects
        {
            Time = Now(),
            Bucket = Bucket,
            BucketId = BucketId,
            Rules = "rules",
            Expirations = [new(ExpirationKind.Current, version)],
        };
        var copy = version.Replication!.Copies[0];
        var parked = task with { IsParked = true, Failure = "Denied." };

        (await ExecuteAsync(expire))[0].Status.ShouldBe(WriteStatus.PreconditionFailed);
        await ExecuteAsync(
            new SettleReplicationTask(queue, task)
            {
                Time = Now(),
                Retry = parked,
                Copy = copy with { Status = ReplicationStatus.Failed },
            }
        );
        (await ExecuteAsync(expire))[0].Status.ShouldBe(WriteStatus.PreconditionFailed);
        (await TasksAsync(queue)).ShouldBe([parked]);
        await ExecuteAsync(
            new SettleReplicationTask(queue, parked)
            {
                Time = Now(),
                Copy = copy with { Status = ReplicationStatus.Completed },
            }
        );

        (await ExecuteAsync(expire))[0].IsDeleteMarker.ShouldBeTrue();
        (await TasksAsync(queue)).ShouldBeEmpty("lifecycle actions are not replicated");
    }

    [Fact]
    public async Task A_transition_leaves_a_version_in_place_while_its_replication_is_pending()
    {
        await ReplicateAsync();
        await ExecuteAsync(
            new SetBucketConfiguration
            {
                Time = Now(),
                Bucket = Bucket,
                BucketId = BucketId,
                Name = ExpireObjects.Configuration,
                Document = "rules",
            }
        );
        foreach (var (key, expected) in new[] { ("a/pending", "local"), ("not selected", "tier:cold") })
        {
            await ExecuteAsync(Put(key));
            var version = (await FindAsync(key))!;
            var move = new MoveVersion
            {
                Time = Now(),
                Bucket = Bucket,
                BucketId = BucketId,
                Version = version,
                Copies = [new SegmentCopy(version.Segments[0].BlobId, NewBlob(backend: "tier:cold"))],
                StorageClass = "GLACIER",
                Rules = "rules",
            };

            await ExecuteAsync(move);

            (await FindAsync(key))!.Segments[0].Backend.ShouldBe(expected);
        }
    }

    [Fact]
    public async Task A_key_that_is_not_replicated_has_a_difference_until_it_is_queued()
    {
        await ExecuteAsync(Put("a/old"));
        var queue = await ReplicateAsync();
        await ExecuteAsync(new SetDestinationOrigin(Bucket, queue, "peer") { Time = Now() });
        await ExecuteAsync(new ReviewKeys(Bucket, queue, ["a/old", "a/missing"]) { Time = Now() });
        (await DifferencesAsync(queue)).ShouldBe([KeyDifference.NotSent]);

        await ExecuteAsync(Put("a/old"));
        (await DifferencesAsync(queue)).ShouldBeEmpty();
        var (task, copy) = ((await TasksAsync(queue)).Single(), (await FindAsync("a/old"))!.Replication!.Copies[0]);
        await ExecuteAsync(
            new SettleReplicationTask(queue, task)
            {
                Time = Now(),
                Copy = copy with { Status = ReplicationStatus.LeftOut, Reason = "Too large." },
            }
        );
        (await DifferencesAsync(queue)).ShouldBe([KeyDifference.LeftOut]);

        await ExecuteAsync(Delete() with { Keys = [new("a/old", VersionId: task.VersionId)] });
        (await DifferencesAsync(queue)).ShouldBeEmpty();
        (await FindAsync("a/old"))!.Replication!.Copies[0].Withdrawn.ShouldBe(task.VersionId);
    }

    [Fact]
    public async Task A_replicated_version_is_promoted_only_above_the_replicas_of_its_sender()
    {
        await ReplicateAsync();
        var ids = new[] { Start.UtcTicks - 2, Start.UtcTicks - 1 }
            .Select(order => VersionIds.Of(order, salt: 1))
            .ToArray();
        foreach (var id in ids)
        {
            var state = ReplicationState.Replica with { Origin = "sender" };
            var version = Put("key").Object with
            {
                VersionId = id,
                IsNull = false,
                Order = VersionIds.FindOrder(id).GetValueOrDefault(),
                Replication = state,
            };
            (
                await ExecuteAsync(
                    new AddReplica
                    {
                        Time = Now(),
                        Bucket = Bucket,
                        BucketId = BucketId,
                        Version = version,
                    }
                )
            ).IsDone.ShouldBeTrue();
        }

        var promote = new PromoteReplica(Bucket, BucketId, "key", ids[0], "sender") { Time = Now() };
        (await ExecuteAsync(promote with { Origin = "other" })).Status.ShouldBe(WriteStatus.PreconditionFailed);
        (await ExecuteAsync(promote)).IsDone.ShouldBeTrue();

        var current = (await FindAsync("key"))!;
        (current.VersionId, current.Rank, current.Replication!.Origin).ShouldBe((ids[0], Start.UtcTicks - 2, "sender"));
        await ExecuteAsync(Put("key"));
        foreach (var id in ids)
        {
            (await Store.FindVersionAsync(BucketId, "key", id, Cancellation)).ShouldNotBeNull();
        }
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(-1, true)]
    public async Task A_promotion_keeps_a_delete_marker_that_has_overtaken_it(int secondsAfterMarker, bool isKept)
    {
        await ReplicateAsync();
        var ids = new[] { Start.UtcTicks - 2, Start.UtcTicks - 1 }
            .Select(order => VersionIds.Of(order, salt: 1))
            .ToArray();
        var state = ReplicationState.Replica with { Origin = "sender" };
        var version = Put("key").Object with
        {
            VersionId = ids[0],
            IsNull = false,
            Order = Start.UtcTicks - 2,
            LastModified = Start,
            Replication = state,
        };
        var marker = new ObjectRecord
        {
            Key = "key",
            VersionId = ids[1],
            Order = Start.UtcTicks - 1,
            IsDeleteMarker = true,
            LastModified = Start,
            Acl = version.Acl,
            Replication = state,
        };
        foreach (var replica in new[] { version, marker })
        {
            (
                await ExecuteAsync(
                    new AddReplica
                    {
                        Time = Now(),
                        Bucket = Bucket,
                        BucketId = BucketId,
                        Version = replica,
                    }
                )
            ).IsDone.ShouldBeTrue();
        }

        await ExecuteAsync(
            new PromoteReplica(Bucket, BucketId, "key", ids[0], "sender")
            {
                Time = Now(),
                RemovesMarkersUntil = Start.AddSeconds(secondsAfterMarker),
            }
        );

        (await FindAsync("key")).ShouldNotBeNull().VersionId.ShouldBe(ids[0]);
        (await Store.FindVersionAsync(BucketId, "key", ids[1], Cancellation) is not null).ShouldBe(isKept);
    }

    [Fact]
    public async Task A_skipped_deletion_stays_skipped_until_it_is_replayed()
    {
        var queue = await ReplicateAsync();
        var written = await ExecuteAsync(Put("a/key"));
        await ExecuteAsync(new SettleReplicationTask(queue, (await TasksAsync(queue)).Single()) { Time = Now() });
        await ExecuteAsync(Delete() with { Keys = [new("a/key", VersionId: written.VersionId)] });
        var task = (await TasksAsync(queue)).Single();
        var failed = task with { IsParked = true, Failure = "Denied." };
        await ExecuteAsync(new SettleReplicationTask(queue, task) { Time = Now(), Retry = failed });

        (
            await ExecuteAsync(new SettleReplicationTask(queue, failed) { Time = Now(), LeftOut = "Skipped." })
        ).ShouldBeTrue();
        (await ExecuteAsync(new SettleReplicationTask(queue, failed) { Time = Now(), Retry = failed })).ShouldBeFalse(
            "the attempt was in flight"
        );

        (await TasksAsync(queue)).ShouldBeEmpty();
        (await DifferencesAsync(queue)).ShouldBe([KeyDifference.LeftOut]);
        await ExecuteAsync(new ReplayDeletions(Bucket, queue, [failed]) { Time = Now() });
        (await DifferencesAsync(queue)).ShouldBeEmpty();
        (await TasksAsync(queue))
            .Select(queued => (queued.Kind, queued.VersionId, queued.IsParked))
            .ShouldBe([(task.Kind, task.VersionId, false)]);
        var logged = (
            await Store.ListPropertiesAsync(RemovalEntry.AreaOf(BucketId), after: null, limit: 100, Cancellation)
        ).ShouldHaveSingleItem();
        RemovalEntry.Parse(logged.Value).Order.ShouldBe(written.Order);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_missed_deletion_is_not_replayed_for_a_version_that_has_come_back(bool isCurrent)
    {
        var queue = await ReplicateAsync();
        await ExecuteAsync(Put("a/key"));
        var missed = (await TasksAsync(queue)).Single() with { Kind = ReplicationTaskKind.Delete };
        if (!isCurrent)
        {
            await ExecuteAsync(Put("a/key"));
        }

        await ExecuteAsync(new ReplayDeletions(Bucket, queue, [missed]) { Time = Now() });

        (await TasksAsync(queue)).ShouldAllBe(task => task.Kind == ReplicationTaskKind.Version);
    }

    [Fact]
    public async Task A_deleted_key_that_is_still_served_differs_until_a_later_deletion_finds_it_gone()
    {
        var queue = await ReplicateAsync();
        var written = await ExecuteAsync(Put("a/key"));
        await ExecuteAsync(new SettleReplicationTask(queue, (await TasksAsync(queue)).Single()) { Time = Now() });
        await ExecuteAsync(Delete() with { Keys = [new("a/key", VersionId: written.VersionId)] });
        var task = (await TasksAsync(queue)).Single();

        await ExecuteAsync(new SettleReplicationTask(queue, task) { Time = Now(), Difference = "Served." });
        await ExecuteAsync(new ReviewKeys(Bucket, queue, ["a/key"]) { Time = Now() });
        await ExecuteAsync(new ReplayDeletions(Bucket, queue, [task]) { Time = Now() });
        (await DifferencesAsync(queue)).ShouldBe([KeyDifference.NotCurrent]);

        await ExecuteAsync(new SettleReplicationTask(queue, (await TasksAsync(queue)).Single()) { Time = Now() });
        (await DifferencesAsync(queue)).ShouldBeEmpty();
    }

    private async Task<List<string>> DifferencesAsync(ReplicationQueue queue) =>
        [
            .. (await Store.ListPropertiesAsync(queue.Differences, after: null, limit: 100, Cancellation)).Select(row =>
                KeyDifference.Parse(row.Value).Cause
            ),
        ];

    private async Task<ReplicationQueue> ReplicateAsync()
    {
        var rule = new ReplicationRule("rule", "a/", []) { ReplicatesMarkers = true, ReplicatesDeletes = true };
        var plan = new ReplicationPlan(
            "<document/>",
            "author",
            [new ReplicationDestination(Id: "", "arn:aws:s3:::copy", [rule])]
        );
        await ExecuteAsync(
            new SetBucketVersioning
            {
                Time = Now(),
                Bucket = Bucket,
                BucketId = BucketId,
                IsEnabled = true,
            }
        );
        await ExecuteAsync(
            new SetBucketReplication
            {
                Time = Now(),
                Bucket = Bucket,
                BucketId = BucketId,
                Plan = plan,
                Home = "home",
            }
        );
        return new ReplicationQueue(
            BucketId,
            ReplicationPlan.Of((await Store.FindBucketAsync(Bucket, Cancellation))!)!.Destinations[0].Id
        );
    }

    private async Task<List<ReplicationTask>> TasksAsync(ReplicationQueue queue) =>
        [
            .. (await Store.ListPropertiesAsync(queue.Tasks, after: null, limit: 100, Cancellation)).Select(row =>
                ReplicationTask.Parse(row.Value)
            ),
        ];
}

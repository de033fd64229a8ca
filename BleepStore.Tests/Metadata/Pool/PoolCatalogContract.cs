using System.Collections.Immutable;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Layout;

namespace BleepStore.Tests.Metadata.Pool;

/// <summary>What the disk pool relies on in every metadata engine.</summary>
/// <typeparam name="TEngine">The engine.</typeparam>
public abstract class PoolCatalogContract<TEngine> : PoolCatalogTest<TEngine>
    where TEngine : ITestEngine, new()
{
    [Fact]
    public async Task The_map_is_compared_and_swapped_and_the_epoch_never_decreases()
    {
        (await Catalog.ReadMapAsync(Cancellation)).ShouldBeNull();
        (await Catalog.UpdateMapAsync(expected: null, "first", epoch: 5, open: [], Cancellation)).ShouldBeTrue();
        (await Catalog.UpdateMapAsync(expected: null, "rejected", epoch: 6, open: [], Cancellation)).ShouldBeFalse();
        (await Catalog.UpdateMapAsync("first", "second", epoch: 4, open: [], Cancellation)).ShouldBeTrue();

        (await Catalog.ReadMapAsync(Cancellation)).ShouldBe("second");
        await PutAsync("key", PoolBlob(epoch: 5));
        (await RepairsAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task No_new_shard_on_a_closed_disk_is_committed()
    {
        await SetEpochAsync(2);
        var earlier = await PutAsync("earlier", PoolBlob(epoch: 0));
        await ExecuteAsync(Initiate("multi", "upload"));
        await CloseDiskAsync(epoch: 2);
        var restored = new RestoreVersion
        {
            Time = Now(),
            Bucket = (await Store.FindBucketAsync(Bucket, Cancellation))!,
            Version = Put("key", segments: PoolBlob(epoch: 1)).Object,
            Mode = default,
            LatestOrder = null,
        };

        await ShouldRejectAsync(() => PutAsync("key", PoolBlob(epoch: 0)));
        await ShouldRejectAsync(() => PutPartAsync(1, PoolBlob(epoch: 1)));
        await ShouldRejectAsync(async () => await ExecuteAsync(restored));
        await ShouldRejectAsync(async () =>
            await ExecuteAsync(
                new EnqueueWrite
                {
                    Time = Now(),
                    Id = new byte[16],
                    Write = Put("key", segments: PoolBlob(epoch: 1)),
                }
            )
        );
        (
            await Catalog.RecordRepairAsync(ContentWriter.ToBlob(earlier), Locator(0, 1), [Disk], [], Cancellation)
        ).ShouldBeFalse();
        (await FindAsync("key")).ShouldBeNull();
        (await RepairsAsync()).ShouldBe([IdOf(earlier)]);

        // An earlier release that activates the disk changes only the map and the epoch.
        PoolRows
            .IsAnyClosed(await Store.FindPropertyAsync(PoolRows.OpenDisks, Cancellation), epoch: 3, [Disk.ToString()])
            .ShouldBeFalse();

        static async Task ShouldRejectAsync(Func<Task> write) =>
            (await Should.ThrowAsync<MetadataUnavailableException>(write)).OutcomeUnknown.ShouldBeFalse();
    }

    [Fact]
    public async Task The_highest_generation_that_any_node_recorded_for_a_disk_is_kept()
    {
        var other = new DiskId(uint.MaxValue);
        await Catalog.RecordGenerationsAsync(
            "a",
            new Dictionary<DiskId, long> { [Disk] = 5, [other] = 1L << 40 },
            Cancellation
        );
        await Catalog.RecordGenerationsAsync("b", new Dictionary<DiskId, long> { [Disk] = 6 }, Cancellation);
        await Catalog.RecordGenerationsAsync(
            "a",
            new Dictionary<DiskId, long> { [Disk] = 7, [other] = 1 },
            Cancellation
        );

        (await Catalog.ReadGenerationsAsync(Cancellation)).ShouldBe(
            new Dictionary<DiskId, long> { [Disk] = 7, [other] = 1L << 40 },
            ignoreOrder: true
        );
    }

    [Fact]
    public async Task The_epoch_is_read_without_the_map()
    {
        (await Catalog.ReadEpochAsync(Cancellation)).ShouldBe(0);
        await SetEpochAsync(2);
        (await Catalog.ReadEpochAsync(Cancellation)).ShouldBe(2);
    }

    [Fact]
    public async Task A_commit_queues_exactly_the_pool_blobs_without_the_current_epoch()
    {
        List<Segment> expected =
        [
            await PutAsync("degraded before the map", PoolBlob(0)),
            await PutAsync("before the map", PoolBlob(2)),
        ];
        await SetEpochAsync(2);
        await PutAsync("healthy", PoolBlob(2));
        await PutAsync("legacy", NewBlob());
        expected.AddRange([
            await PutAsync("degraded", PoolBlob(0)),
            await PutAsync("old", PoolBlob(1)),
            await PutAsync("future", PoolBlob(3)),
        ]);
        await ExecuteAsync(Initiate("multi", "upload"));
        await PutPartAsync(1, PoolBlob(2));
        expected.Add(await PutPartAsync(2, PoolBlob(1)));
        await ExecuteAsync(
            Put("healthy", segments: PoolBlob(0)) with
            {
                Condition = new WriteCondition(IfMatch: null, IfNoneMatch: true),
            }
        );

        var first = await Catalog.ListRepairsAsync(after: null, limit: 4, Cancellation);
        var rest = await Catalog.ListRepairsAsync(first[^1].Id, limit: 4, Cancellation);

        first.Length.ShouldBe(4);
        first
            .AddRange(rest)
            .Select(blob => (blob.Id, blob.Backend, blob.Locator, blob.Length))
            .ShouldBe(expected.Select(blob => (IdOf(blob), blob.Backend, blob.Locator, blob.Length)));
    }

    [Fact]
    public async Task A_queued_write_is_checked_against_the_epoch_at_which_it_runs()
    {
        await SetEpochAsync(1);
        var blob = PoolBlob(1);
        await ExecuteAsync(
            new EnqueueWrite
            {
                Time = Now(),
                Id = new byte[] { 1 },
                Write = Put("key", segments: blob),
            }
        );
        await SetEpochAsync(2);

        await ExecuteAsync(new RunWrites { Time = Now() });

        (await RepairsAsync()).ShouldBe([IdOf(blob)]);
    }

    [Fact]
    public async Task Relocation_changes_only_the_location_of_current_and_noncurrent_versions()
    {
        await SetEpochAsync(1);
        await EnableVersioningAsync();
        Segment[] blobs =
        [
            await PutAsync("key", NewBlob()),
            await PutAsync("key", PoolBlob(0) with { KeySalt = new byte[] { 1, 2 } }),
        ];
        var (versions, usage) = (await VersionsAsync(blobs), await Store.GetUsageAsync(BucketId, Cancellation));

        foreach (var blob in blobs)
        {
            (await RelocateAsync(blob, Locator(1, revision: 1))).ShouldBeTrue();
        }

        (await VersionsAsync(blobs))
            .Select(version => Describe.Record(version))
            .ShouldBe(
                versions.Select(version =>
                    Describe.Record(
                        version with
                        {
                            Segments =
                            [
                                version.Segments[0] with
                                {
                                    Backend = Placement.BackendName,
                                    Locator = Locator(1, revision: 1),
                                },
                            ],
                        }
                    )
                )
            );
        (await FindAsync("key"))!.Order.ShouldBe(versions[1].Order);
        (await Store.GetUsageAsync(BucketId, Cancellation)).ShouldBe(usage);
        (await Store.ListBackendsAsync(Cancellation)).ShouldBe([Placement.BackendName]);
        (await Catalog.FindAsync(IdOf(blobs[1]), Cancellation)).Blob!.Value.Length.ShouldBe(
            EncryptedLayout.StoredLength(blobs[1].Length)
        );
        (await RepairsAsync()).ShouldBeEmpty();
        (await ReleasesAsync()).ShouldBe(blobs.Select(blob => Release(blob)));
        (await GarbageAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task Parts_are_relocated_before_and_after_completion_without_failing_it()
    {
        await ExecuteAsync(Initiate("multi", "upload"));
        var (first, second) = (await PutPartAsync(1, PoolBlob(0)), await PutPartAsync(2, NewBlob()));
        var idleSince = Now().AddSeconds(-2);
        var complete = await CompleteAsync("multi", "upload", 1, 2);

        (await RelocateAsync(first, Locator(0, 1))).ShouldBeTrue();
        (await Store.ListIdleUploadsAsync(idleSince, 10, Cancellation)).ShouldBeEmpty();
        (await ExecuteAsync(complete)).IsDone.ShouldBeTrue();
        (await RelocateAsync(second, Locator(0, 2))).ShouldBeTrue();

        (await Store.ListPartsAsync("upload", 0, 10, Cancellation))
            .Select(part => part.Segments[0].Locator)
            .ShouldBe([Locator(0, 1), Locator(0, 2)]);
        (await FindLocatorAsync(second)).ShouldBe(Locator(0, 2));
        (await Catalog.ListRepairsAsync(after: null, 10, Cancellation))
            .Select(blob => blob.Locator)
            .ShouldBe([Locator(0, 1), Locator(0, 2)]);
    }

    [Fact]
    public async Task A_relocation_of_a_moved_overwritten_or_unknown_blob_changes_nothing()
    {
        var (moved, overwritten) = (await PutAsync("moved", PoolBlob(0)), await PutAsync("overwritten", PoolBlob(0)));
        await Catalog.RelocateAsync(ContentWriter.ToBlob(moved), Locator(0, 1), [], Cancellation);
        await PutAsync("overwritten", NewBlob());
        await ExecuteAsync(Initiate("multi", "upload"));
        var replaced = await PutPartAsync(1, PoolBlob(0));
        await PutPartAsync(1, NewBlob());
        var repairs = await Catalog.ListRepairsAsync(after: null, 10, Cancellation);

        foreach (
            var blob in new[]
            {
                moved,
                moved with
                {
                    Backend = "local",
                    Locator = Locator(0, 1),
                },
                overwritten,
                replaced,
                PoolBlob(0),
            }
        )
        {
            (await RelocateAsync(blob, Locator(0, 9))).ShouldBeFalse();
        }

        (await Catalog.ListRepairsAsync(after: null, 10, Cancellation)).ShouldBe(repairs);
        (await ReleasesAsync()).ShouldBeEmpty();
        (await FindLocatorAsync(moved)).ShouldBe(Locator(0, 1));
        (await Catalog.FindAsync(IdOf(overwritten), Cancellation)).ShouldBe(
            new CatalogEntry(IsOwned: true, Blob: null)
        );
        (await Catalog.FindAsync(IdOf(replaced), Cancellation)).ShouldBe(new CatalogEntry(IsOwned: true, Blob: null));
        (await Catalog.FindAsync(IdOf(NewBlob()), Cancellation)).ShouldBe(new CatalogEntry(IsOwned: false, Blob: null));
    }

    [Fact]
    public async Task Commands_that_were_prepared_before_a_relocation_keep_the_new_locator()
    {
        var blob = await PutAsync("key", PoolBlob(0));
        var (tag, delete) = (
            new SetObjectTags
            {
                Time = Now(),
                Bucket = Bucket,
                BucketId = BucketId,
                Key = "key",
                Tags = [new("a", "b")],
            },
            Delete("key")
        );
        await RelocateAsync(blob, Locator(0, 1));

        (await ExecuteAsync(tag)).IsDone.ShouldBeTrue();
        await ExecuteAsync(delete);

        (await GarbageAsync()).Single().Segment!.Locator.ShouldBe(Locator(0, 1));
    }

    [Fact]
    public async Task A_blob_leaves_the_repair_queue_when_it_is_collected_or_forgotten_but_not_while_it_is_in_use()
    {
        Segment[] blobs =
        [
            await PutAsync("live", PoolBlob(0)),
            await PutAsync("collected", PoolBlob(0)),
            await PutAsync("forgotten", PoolBlob(0)),
        ];
        await ExecuteAsync(Delete("collected", "forgotten"));

        await Catalog.ForgetRepairAsync(IdOf(blobs[0]), Cancellation);
        await ExecuteAsync(new CollectGarbage { Time = Now(), Blobs = [blobs[1].BlobId] });
        await Catalog.ForgetRepairAsync(IdOf(blobs[2]), Cancellation);

        (await RepairsAsync()).ShouldBe([IdOf(blobs[0])]);
    }

    [Fact]
    public async Task A_part_that_is_relocated_during_its_collection_is_queued_again_with_the_new_locator()
    {
        await ExecuteAsync(Initiate("multi", "upload"));
        Segment[] blobs = [await PutPartAsync(1, PoolBlob(0)), await PutPartAsync(2, PoolBlob(0))];
        await ExecuteAsync(Abort("multi", "upload"));
        (await RelocateAsync(blobs[1], Locator(0, 1))).ShouldBeTrue();

        await ExecuteAsync(
            new CollectGarbage
            {
                Time = Now(),
                Parts = [("upload", 1), ("upload", 2)],
                Blobs = [.. blobs.Select(blob => blob.BlobId)],
                DeletedLocators = blobs.ToImmutableDictionary(blob => blob.BlobId, blob => blob.Locator),
            }
        );

        (await GarbageAsync())
            .Select(entry => entry.Segment)
            .OfType<Segment>()
            .Select(blob => (blob.BlobId, blob.Locator))
            .ShouldBe([(blobs[1].BlobId, Locator(0, 1))]);
        (await RepairsAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task The_blob_listing_continues_past_pages_of_garbage()
    {
        await PutAsync("a", PoolBlob(1));
        await PutAsync("b", NewBlob());
        await ExecuteAsync(Initiate("multi", "upload"));
        Segment[] live =
        [
            await PutAsync("a", PoolBlob(1)),
            await PutAsync("b", NewBlob()),
            await PutPartAsync(3, PoolBlob(1)),
        ];

        var first = await Catalog.ListBlobsAsync(after: null, limit: 2, Cancellation);
        var rest = await Catalog.ListBlobsAsync(first.Cursor.ShouldNotBeNull(), limit: 4, Cancellation);

        first.Blobs.ShouldBeEmpty();
        rest.Blobs.ShouldBe(live.Select(ContentWriter.ToBlob));
        rest.Cursor.ShouldBeNull();
    }

    [Fact]
    public async Task Releases_are_listed_by_disk_in_pages_and_survive_a_removal_if_they_were_queued_again()
    {
        var blob = NewBlob();
        ImmutableArray<ShardRelease> releases =
        [
            Release(blob),
            Release(blob, "p/1+2"),
            Release(blob, "p/1+20"),
            .. Enumerable.Range(0, 120).Select(_ => Release(NewBlob())),
        ];
        var other = Release(blob, disk: new DiskId(0xB));
        await Catalog.AddReleasesAsync([other, .. releases.Reverse()], Cancellation);

        (await Catalog.ListReleasesAsync(Disk, after: null, limit: 1, Cancellation)).ShouldBe(releases[..1]);
        (await Catalog.ListReleasesAsync(Disk, releases[0].Shard, limit: 1, Cancellation)).ShouldBe(releases[1..2]);
        (await Catalog.ListReleasesAsync(Disk, releases[1].Shard, limit: 1000, Cancellation)).ShouldBe(releases[2..]);

        var again = releases[1] with { Time = Start.AddTicks(1) };
        await Catalog.AddReleasesAsync([again], Cancellation);
        await Catalog.RemoveReleasesAsync(releases, Cancellation);

        (await ReleasesAsync()).ShouldBe([again]);
        (await Catalog.ListReleasesAsync(other.Disk, after: null, limit: 10, Cancellation)).ShouldBe([other]);
    }

    [Fact]
    public async Task Restored_blobs_are_queued_until_they_move_to_the_current_epoch_or_out_of_the_pool()
    {
        await SetEpochAsync(2);
        var blobs = Enumerable.Range(0, 40).Select(_ => PoolBlob(1)).ToList();
        await ExecuteAsync(
            new RestoreRows
            {
                Time = Now(),
                Rows =
                [
                    .. blobs.Select(
                        (blob, index) => RowOf(Put($"key-{index}", segments: blob).Object with { Order = index + 1 })
                    ),
                ],
            }
        );
        (await RepairsAsync()).ShouldBe(blobs.Select(IdOf));

        var moved = await ExecuteAsync(
            new MoveBlobs
            {
                Time = Now(),
                Places =
                [
                    .. blobs.Select(
                        (blob, index) =>
                            new BlobPlace(
                                blob.BlobId,
                                index == 1 ? "local" : blob.Backend,
                                index == 1 ? "" : Locator(index == 0 ? 0 : 2),
                                99
                            )
                    ),
                ],
            }
        );

        moved.ShouldBe(blobs.Count);
        (await Catalog.ListRepairsAsync(after: null, 100, Cancellation))
            .Select(blob => (blob.Id, blob.Locator))
            .ShouldBe([(IdOf(blobs[0]), Locator(0))]);
    }

    [Theory]
    [InlineData("local", 0, 2)]
    [InlineData("pool", 1, 2)]
    [InlineData("pool", 3, 3)]
    public async Task An_import_keeps_the_later_locator_and_queues_the_blob(
        string backend,
        int importedRevision,
        int expectedRevision
    )
    {
        await SetEpochAsync(1);
        var blob = await PutAsync("key", PoolBlob(1));
        await RelocateAsync(blob, Locator(1, revision: 2));
        var exported = (await FindAsync("key"))! with
        {
            Segments =
            [
                blob with
                {
                    Backend = backend,
                    Locator = backend == "local" ? "" : Locator(1, importedRevision),
                },
            ],
        };

        (
            await ExecuteAsync(
                new ImportRows
                {
                    Time = Now(),
                    Rows = [new ImportedRow(Bucket, RowOf(exported))],
                    Replaces = true,
                }
            )
        ).ShouldBe(1);

        (await FindLocatorAsync(blob)).ShouldBe(Locator(1, expectedRevision));
        (await Catalog.ListRepairsAsync(after: null, 10, Cancellation))
            .Single()
            .Locator.ShouldBe(Locator(1, expectedRevision));
    }

    [Fact]
    public async Task A_snapshot_keeps_its_locators_and_repair_queue()
    {
        await SetEpochAsync(1);
        var (blob, deleted) = (await PutAsync("key", PoolBlob(0)), await PutAsync("deleted", PoolBlob(1)));
        await ExecuteAsync(Delete("deleted"));
        await using var snapshot = await Store.OpenSnapshotAsync(Cancellation);

        await RelocateAsync(blob, Locator(1, 1));

        (await CatalogOf(snapshot).ListBlobsAsync(after: null, 10, Cancellation)).Blobs.ShouldBe([
            ContentWriter.ToBlob(blob),
        ]);
        (await CatalogOf(snapshot).FindAsync(IdOf(deleted), Cancellation)).Blob.ShouldBeNull();
        (await CatalogOf(snapshot).ListRepairsAsync(after: null, 10, Cancellation))
            .Single()
            .Locator.ShouldBe(blob.Locator);
    }

    private SnapshotRow RowOf(ObjectRecord version) =>
        new(SnapshotRowKind.CurrentObject, version) { BucketId = BucketId };

    private Task<ObjectRecord[]> VersionsAsync(Segment[] blobs) =>
        Task.WhenAll(
            blobs.Select(async blob =>
                (
                    await Store.FindVersionAsync(
                        BucketId,
                        "key",
                        (await Store.FindBlobOwnerAsync(blob.BlobId, Cancellation))!.Order,
                        Cancellation
                    )
                )!
            )
        );
}

/// <summary>The contract in memory.</summary>
public sealed class MemoryPoolCatalogTests : PoolCatalogContract<MemoryEngine>;

/// <summary>The contract on SQLite.</summary>
public sealed class SqlitePoolCatalogTests : PoolCatalogContract<SqliteEngine>;

/// <summary>The contract on PostgreSQL.</summary>
[Part(Parts.Services)]
public sealed class PostgresPoolCatalogTests : PoolCatalogContract<PostgresEngine>;

/// <summary>The contract on a cluster's replicated rows.</summary>
[Part(Parts.Matrix)]
public sealed class ReplicatedPoolCatalogTests : PoolCatalogContract<ReplicatedEngine>;

/// <summary>The contract on the shared database with the smallest transactions.</summary>
[Part(Parts.Matrix)]
public sealed class DynamoPoolCatalogTests : PoolCatalogContract<DynamoEngine>;

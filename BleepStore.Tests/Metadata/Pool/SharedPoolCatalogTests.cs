using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Lanes;
using BleepStore.Metadata.Shared.Rows;
using BleepStore.S3.Content.Writing;
using BleepStore.Storage.Pool;

namespace BleepStore.Tests.Metadata.Pool;

/// <summary>The pool catalog with two servers that write to one database.</summary>
public sealed class SharedPoolCatalogTests : PoolCatalogTest<ObservedEngine>
{
    [Fact]
    public async Task A_put_that_read_the_old_epoch_is_queued_if_it_commits_after_the_change()
    {
        await SetEpochAsync(1);
        await using var other = await OpenOtherAsync();
        var blob = PoolBlob(1);

        await RaceAsync(() => other.ExecuteAsync(Put("late", segments: blob), Cancellation), () => SetEpochAsync(2));

        (await RepairsAsync()).ShouldBe([IdOf(blob)]);
    }

    [Fact]
    public async Task A_put_that_found_its_disk_open_is_rejected_if_it_commits_after_the_disk_was_closed()
    {
        await SetEpochAsync(1);
        await using var other = await OpenOtherAsync();

        await Should.ThrowAsync<MetadataUnavailableException>(() =>
            RaceAsync(
                () => other.ExecuteAsync(Put("late", segments: PoolBlob(0)), Cancellation),
                () => CloseDiskAsync(epoch: 1)
            )
        );

        (await FindAsync("late")).ShouldBeNull();
    }

    [Fact]
    public async Task A_relocation_that_read_the_old_epoch_stays_queued_if_it_commits_after_the_change()
    {
        await SetEpochAsync(1);
        var blob = await PutAsync("key", PoolBlob(0));
        await using var other = await OpenOtherAsync();

        (
            await RaceAsync(
                () => CatalogOf(other).RelocateAsync(ContentWriter.ToBlob(blob), Locator(1, 1), [], Cancellation),
                () => SetEpochAsync(2)
            )
        ).ShouldBeTrue();

        (await RepairsAsync()).ShouldBe([IdOf(blob)]);
    }

    [Fact]
    public async Task A_put_that_saw_no_fence_gets_a_loose_row_if_it_commits_after_its_ID_was_fenced()
    {
        await SetEpochAsync(1);
        await using var other = await OpenOtherAsync();
        var blob = PoolBlob(1);

        await RaceAsync(
            () => other.ExecuteAsync(Put("late", segments: blob), Cancellation),
            () => Catalog.Index.FenceAsync(IdOf(blob), Cancellation).AsTask()
        );

        (await Catalog.Index.ListLooseAsync(after: null, limit: 10, Cancellation))
            .ShouldHaveSingleItem()
            .Id.ShouldBe(IdOf(blob));
    }

    [Fact]
    public async Task A_server_writes_no_more_rows_for_a_pool_blob_than_for_another_one()
    {
        await SetEpochAsync(1);
        await using var other = Engine.Open(new SharedStoreOptions { Timers = new FakeTimeProvider() });
        await other.ExecuteAsync(
            new StartBoot
            {
                Time = Now(),
                Node = 0,
                RootHighestBoot = 0,
                Server = new ServerRecord { Boot = 0, Beat = 1 },
            },
            Cancellation
        );
        await CatalogOf(other).Index.FenceAsync(IdOf(PoolBlob(1)), Cancellation);
        var rows = new List<int>();

        foreach (var segment in new[] { NewBlob(), PoolBlob(1) })
        {
            await other.ExecuteAsync(Put(segment.Backend, segments: segment), Cancellation);
            rows.Add(Engine.Connections[^1].LastCommitRows);
        }

        rows[1].ShouldBe(rows[0]);
    }

    [Fact]
    public async Task Of_two_relocations_of_a_blob_only_one_succeeds()
    {
        await SetEpochAsync(1);
        var blob = await PutAsync("key", PoolBlob(0));
        await using var other = await OpenOtherAsync();

        var results = await Task.WhenAll(
            CatalogOf(other).RelocateAsync(ContentWriter.ToBlob(blob), Locator(1, 1), [], Cancellation).AsTask(),
            RelocateAsync(blob, Locator(1, 2)).AsTask()
        );

        results.Order().ShouldBe([false, true]);
        (await FindLocatorAsync(blob)).ShouldBe(Locator(1, results[0] ? 1 : 2));
        (await ReleasesAsync()).Length.ShouldBe(results[0] ? 0 : 1);
    }

    [Fact]
    public async Task An_overwrite_that_read_the_old_locator_queues_the_new_one_as_garbage()
    {
        await SetEpochAsync(1);
        var blob = await PutAsync("key", PoolBlob(1));
        await using var other = await OpenOtherAsync();

        await RaceAsync(
            () => other.ExecuteAsync(Put("key"), Cancellation),
            async () => (await RelocateAsync(blob, Locator(1, 1))).ShouldBeTrue()
        );

        (await GarbageAsync()).Single().Segment!.Locator.ShouldBe(Locator(1, 1));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_put_takes_one_read_and_one_commit_even_if_the_epoch_is_not_cached(int epoch)
    {
        await SetEpochAsync(1);
        await using var other = Engine.Open(new SharedStoreOptions { Timers = new FakeTimeProvider() });
        await other.ExecuteAsync(Put("first"), Cancellation);
        Engine.Connections[^1].Take();

        await other.ExecuteAsync(Put("key", segments: PoolBlob(epoch)), Cancellation);

        Engine.Connections[^1].Take().ShouldBe("1 read, 1 commit");
    }

    [Fact]
    public async Task A_map_update_with_the_same_epoch_does_not_stop_other_writers()
    {
        await SetEpochAsync(1);
        await using var other = await OpenOtherAsync();
        var before = await ReadControlAsync();

        (await Catalog.UpdateMapAsync("1", "progress", epoch: 1, open: [], Cancellation)).ShouldBeTrue();

        (await ReadControlAsync()).ShouldBe(before);
    }

    // The query tries twice. The other reads are those of the command.
    [Theory]
    [InlineData(true, "2 reads, 1 page")]
    [InlineData(false, "5 reads, 1 page")]
    public async Task A_scan_confirms_a_deleted_version_with_a_command_only_if_reads_are_not_atomic(
        bool isAtomic,
        string requests
    )
    {
        await using var other = await OpenAfterDeletionAsync(PoolBlob(0));
        Engine.Connections[^1].HasAtomicReads = isAtomic;

        (await CatalogOf(other).ListBlobsAsync(after: null, limit: 10, Cancellation)).Blobs.ShouldBeEmpty();

        Engine.Connections[^1].Take().ShouldBe(requests);
    }

    [Fact]
    public async Task A_lookup_confirms_a_deleted_version_with_a_command_even_if_reads_are_atomic()
    {
        var blob = PoolBlob(0);
        await using var other = await OpenAfterDeletionAsync(blob);

        (await CatalogOf(other).FindAsync(IdOf(blob), Cancellation)).ShouldBe(
            new CatalogEntry(IsOwned: true, Blob: null)
        );

        Engine.Connections[^1].Take().ShouldBe("5 reads");
    }

    /// <summary>Opens a second writer, which stores a blob and deletes its object.</summary>
    private async Task<IMetadataStore> OpenAfterDeletionAsync(Segment blob)
    {
        var other = Engine.Open(new SharedStoreOptions { Timers = new FakeTimeProvider() });
        await other.ExecuteAsync(Put("key", segments: blob), Cancellation);
        await other.ExecuteAsync(Delete("key"), Cancellation);
        Engine.Connections[^1].Take();
        return other;
    }

    private async Task<long> ReadControlAsync() =>
        ControlRow
            .Decode(
                (await Engine.Connections[0].ReadAsync([RowKeys.Control()], withCompanions: false, Cancellation))[0]
                    .Value!
                    .Value
            )
            .Value.Version;

    /// <summary>Opens a second writer, which has the epoch in its cache.</summary>
    private async Task<IMetadataStore> OpenOtherAsync()
    {
        var other = Engine.Open();
        await other.ExecuteAsync(Put("first", segments: PoolBlob(1)), Cancellation);
        return other;
    }

    /// <summary>Runs <paramref name="winner"/> while the second writer waits for the response to its first read.</summary>
    private async Task<T> RaceAsync<T>(Func<ValueTask<T>> loser, Func<Task> winner)
    {
        var (held, released) = (
            new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously),
            new TaskCompletionSource()
        );
        Engine.Connections[^1].BeforeResponse = request =>
            request == "read" && held.TrySetResult() ? released.Task.WaitAsync(Cancellation) : Task.CompletedTask;
        var losing = loser();
        await held.Task.WaitAsync(Cancellation);
        try
        {
            await winner();
        }
        finally
        {
            released.SetResult();
        }

        return await losing;
    }
}

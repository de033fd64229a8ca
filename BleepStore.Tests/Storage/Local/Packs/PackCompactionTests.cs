using System.Diagnostics;
using BleepStore.Storage;
using BleepStore.Storage.Local.Packs;

namespace BleepStore.Tests.Storage.Local.Packs;

/// <summary>Compaction removes only deleted blobs, even if it is interrupted at any step.</summary>
public sealed class PackCompactionTests
{
    // Deleting a small blob rarely frees a whole page, so packs of small blobs need compaction.
    private const int BlobLength = 3000;

    private static readonly PackOptions Options = new()
    {
        UpkeepInterval = null,
        PackSizeBytes = 200_000,
        UpkeepBytesPerSecond = long.MaxValue,
        UpkeepFreeBytes = 0,
    };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_pack_that_is_mostly_dead_shrinks_and_its_blobs_keep_their_locators()
    {
        await using var store = new LocalStore(packs: Options);
        var (path, live, dead) = await MostlyDeadAsync(store);
        long before = new FileInfo(path).Length;

        await store.Packs.Compactor.PassAsync(Token);

        store.Packs.Compactor.Compactions.ShouldBe(1);
        new FileInfo(path).Length.ShouldBeLessThan(before / 2);
        await ShouldHoldAsync(store, live, dead);
        await store.RestartAsync();
        await ShouldHoldAsync(store, live, dead);
        File.Delete(Path.ChangeExtension(path, ".idx"));
        await store.RestartAsync();
        await ShouldHoldAsync(store, live, dead);
    }

    [Fact]
    public async Task Measuring_and_listing_packs_keeps_no_index_in_memory()
    {
        await using var store = new LocalStore(packs: Options with { UpkeepFreeBytes = long.MaxValue });
        var (_, live, _) = await MostlyDeadAsync(store);
        await store.RestartAsync();

        await store.Packs.Compactor.PassAsync(Token);
        (await store.Packs.ListAsync(Token).ToListAsync(Token)).ShouldContain(live[0]);

        foreach (var pack in store.Packs.Directory.All())
        {
            using var file = pack.Lease().ShouldNotBeNull();
            (pack.Usage is null, file.Table).ShouldBe((false, null));
        }
    }

    [Fact]
    public async Task A_compacted_pack_is_compacted_again_and_deleted_with_its_last_blob()
    {
        await using var store = new LocalStore(packs: Options);
        var (path, live, dead) = await MostlyDeadAsync(store);
        while (live.Count > 1)
        {
            await store.Packs.Compactor.PassAsync(Token);
            await ShouldHoldAsync(store, live, dead);
            int half = live.Count / 3;
            await Task.WhenAll(
                live[half..]
                    .Where(blob => blob != live[0])
                    .Select(blob => store.Storage.DeleteAsync(blob, Token).AsTask())
            );
            dead = [.. dead, .. live[half..].Where(blob => blob != live[0])];
            live = [.. live.Except(dead)];
        }

        store.Packs.Compactor.Compactions.ShouldBeGreaterThan(1);
        await store.Storage.DeleteAsync(live[0], Token);
        File.Exists(path).ShouldBeFalse();
        File.Exists(Path.ChangeExtension(path, ".idx")).ShouldBeFalse();
        await ShouldHoldAsync(store, [], [.. dead, live[0]]);
    }

    [Theory]
    [InlineData(BlobCrashPoints.PackCopied)]
    [InlineData(BlobCrashPoints.PackReplaced)]
    [InlineData(BlobCrashPoints.PackCompacted)]
    public async Task A_compaction_that_stops_at_any_step_loses_and_revives_nothing(string point)
    {
        await using var store = new LocalStore(new StopAt(point), Options);
        var (_, live, dead) = await MostlyDeadAsync(store);

        await Should.ThrowAsync<StoppedException>(() => store.Packs.Compactor.PassAsync(Token));
        await ShouldHoldAsync(store, live, dead);
        await store.RestartAsync();
        await ShouldHoldAsync(store, live, dead);
        store.Leftovers().ShouldBeEmpty();

        await store.Packs.Compactor.PassAsync(Token);
        await ShouldHoldAsync(store, live, dead);
        store.Packs.Compactor.Compactions.ShouldBe(point == BlobCrashPoints.PackCopied ? 1 : 0);
    }

    [Theory]
    [InlineData(FileOperation.Create)]
    [InlineData(FileOperation.Write)]
    [InlineData(FileOperation.SetLength)]
    [InlineData(FileOperation.Replace)]
    internal async Task A_compaction_that_the_disk_refuses_changes_nothing_and_is_tried_again(FileOperation operation)
    {
        await using var store = new LocalStore(packs: Options);
        var (_, live, dead) = await MostlyDeadAsync(store);
        store.FileSystem.Fail(operation, 1, DiskErrors.Full);

        await store.Packs.Compactor.PassAsync(Token);

        store.Packs.Compactor.Compactions.ShouldBe(0);
        store.Leftovers().ShouldBeEmpty();
        await ShouldHoldAsync(store, live, dead);
        await store.Packs.Compactor.PassAsync(Token);
        store.Packs.Compactor.Compactions.ShouldBe(1);
        await ShouldHoldAsync(store, live, dead);
    }

    [Fact]
    public async Task Nothing_is_compacted_while_free_space_is_low()
    {
        await using var store = new LocalStore(packs: Options with { UpkeepFreeBytes = long.MaxValue / 2 });
        var (_, live, dead) = await MostlyDeadAsync(store);

        await store.Packs.Compactor.PassAsync(Token);

        store.Packs.Compactor.Compactions.ShouldBe(0);
        await ShouldHoldAsync(store, live, dead);
    }

    [Fact]
    public async Task A_corrupt_blob_prevents_compaction_of_its_pack()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows postpones compaction until the reader has finished.");
        await using var store = new LocalStore(packs: Options);
        var (path, live, dead) = await MostlyDeadAsync(store);
        byte[] before = await File.ReadAllBytesAsync(path, Token);
        int at = (int)store.PackOf(live[1]).Offset + PackLayout.HeaderSize + 100;
        before[at] ^= 4;
        await File.WriteAllBytesAsync(path, before, Token);

        await store.Packs.Compactor.PassAsync(Token);

        store.Packs.Compactor.Compactions.ShouldBe(0);
        (await File.ReadAllBytesAsync(path, Token)).ShouldBe(before);
        await Should.ThrowAsync<BlobCorruptException>(() => store.ReadAsync(live[1], 0, BlobLength));
        live.RemoveAt(1);
        foreach (var blob in live)
        {
            (await store.ReadAsync(blob, 0, BlobLength)).ShouldBe(TestBytes.Make(BlobLength));
        }
    }

    [Fact]
    public async Task An_outage_while_the_table_of_a_compacted_pack_is_loaded_loses_no_blob()
    {
        await using var store = new LocalStore(packs: Options);
        var (_, live, _) = await MostlyDeadAsync(store);
        await store.Packs.Compactor.PassAsync(Token);
        await store.RestartAsync();
        var reads = 0;

        // The first read is that of the pack's header.
        store.FileSystem.Intercept = operation =>
            operation == FileOperation.Read && ++reads > 1 ? DiskErrors.Input() : null;
        var error = await Should.ThrowAsync<IOException>(() => store.ReadAsync(live[0], 0, BlobLength));
        store.FileSystem.Intercept = null;

        error.ShouldNotBeOfType<BlobCorruptException>();
        (await store.ReadAsync(live[0], 0, BlobLength)).ShouldBe(TestBytes.Make(BlobLength));
    }

    [Fact]
    public async Task A_pack_with_a_corrupt_blob_is_reported_in_every_pass_until_the_blob_is_deleted()
    {
        await using var store = new LocalStore(packs: Options);
        var (path, live, _) = await MostlyDeadAsync(store);
        store.FileSystem.BadStretches.Add((path, store.PackOf(live[1]).Offset + PackLayout.HeaderSize + 1000, 100));
        var jobs = new JobRunner(TimeProvider.System);
        using var job = JobState.Current = jobs.Track("compaction");
        await store.Packs.Compactor.PassAsync(Token);
        job.End();

        await store.Packs.Compactor.PassAsync(Token);
        job.End();
        (jobs.List()[0].FailedItems, jobs.List()[0].LastSuccess).ShouldBe((1, null));

        store.FileSystem.BadStretches.Clear();
        await store.Storage.DeleteAsync(live[1], Token);
        await store.Packs.Compactor.PassAsync(Token);
        job.End();
        (store.Packs.Compactor.Compactions, jobs.List()[0].Health).ShouldBe((1, JobHealth.Ok));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(PackLayout.HeaderSize + 1000)]
    public async Task An_unreadable_blob_keeps_its_pack_from_being_copied_again_and_again(int at)
    {
        await using var store = new LocalStore(packs: Options);
        var (path, live, _) = await MostlyDeadAsync(store);
        byte[] before = ReadOpenPack();
        store.FileSystem.BadStretches.Add((path, store.PackOf(live[1]).Offset + at, 100));

        await store.Packs.Compactor.PassAsync(Token);
        store.FileSystem.ResetCounts();
        await store.Packs.Compactor.PassAsync(Token);

        store.FileSystem.Count(FileOperation.Create).ShouldBe(0);
        store.Packs.Compactor.Compactions.ShouldBe(0);
        store.Leftovers().ShouldBeEmpty();
        ReadOpenPack().ShouldBe(before);

        // The disk may have recovered by the next start.
        store.FileSystem.BadStretches.Clear();
        await store.RestartAsync();
        await store.Packs.Compactor.PassAsync(Token);
        store.Packs.Compactor.Compactions.ShouldBe(1);

        byte[] ReadOpenPack()
        {
            using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            var content = new byte[file.Length];
            file.ReadExactly(content);
            return content;
        }
    }

    [Fact]
    public async Task A_delete_while_a_pack_is_copied_is_not_lost()
    {
        await using var store = new LocalStore(packs: Options);
        var (path, live, dead) = await MostlyDeadAsync(store);
        var pack = store.Packs.Directory.Find(
            ulong.Parse(Path.GetFileNameWithoutExtension(path), System.Globalization.NumberStyles.HexNumber, null)
        )!;
        var source = pack.Lease()!;
        using (
            var copy = new PackCopy(
                store.Packs.Directory,
                pack,
                source,
                [.. pack.TableOf(source).ToArray().Where(entry => !entry.IsDead)]
            )
        )
        {
            source.Dispose();
            await store.Storage.DeleteAsync(live[0], Token);
            copy.CopyStride();
            copy.IsComplete.ShouldBeTrue();
            copy.IsCorrupt.ShouldBeFalse();
            await store.Storage.DeleteAsync(live[1], Token);
            copy.Publish();
        }

        dead = [.. dead, .. live[..2]];
        live = live[2..];
        await ShouldHoldAsync(store, live, dead);
        await store.RestartAsync();
        await ShouldHoldAsync(store, live, dead);
    }

    [Fact]
    public async Task An_open_reader_is_unaffected_by_compaction_of_its_pack()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows postpones compaction until the reader has finished.");
        await using var store = new LocalStore(packs: Options with { Threshold = 200_000, PackSizeBytes = 500_000 });
        var kept = await store.WriteAsync(150_000);
        var gone = new List<StoredBlob>();
        while (store.PackOf(gone.Count == 0 ? kept : gone[^1]).Path == store.PackOf(kept).Path)
        {
            gone.Add(await store.WriteAsync(BlobLength));
        }

        await using var stream = await store.Storage.OpenAsync(kept, 0, 150_000, Token);
        store.FileSystem.CannotPunch = true;
        await Task.WhenAll(gone[..^1].Select(blob => store.Storage.DeleteAsync(blob, Token).AsTask()));
        await store.Packs.Compactor.PassAsync(Token);

        store.Packs.Compactor.Compactions.ShouldBe(1);
        var bytes = new byte[150_000];
        await stream!.ReadExactlyAsync(bytes, Token);
        bytes.ShouldBe(TestBytes.Make(150_000));
    }

    [Fact]
    public async Task Where_an_open_file_cannot_be_replaced_compaction_waits_for_the_last_reader()
    {
        await using var store = new LocalStore(packs: Options);
        store.FileSystem.CannotReplaceOpenFiles = true;
        var (path, live, dead) = await MostlyDeadAsync(store);
        long before = new FileInfo(path).Length;
        using (store.Packs.Directory.All().Single(pack => pack.Path == path).Lease())
        {
            await store.Packs.Compactor.PassAsync(Token);
            store.Packs.Compactor.Compactions.ShouldBe(0);
            store.Leftovers().ShouldBeEmpty();
            await store.Storage.DeleteAsync(live[0], Token);
            (live, dead) = (live[1..], [.. dead, live[0]]);
            await ShouldHoldAsync(store, live, dead);
        }

        await store.Packs.Compactor.PassAsync(Token);

        new FileInfo(path).Length.ShouldBeLessThan(before / 2);
        await ShouldHoldAsync(store, live, dead);
    }

    [Fact]
    public async Task An_unexpected_error_skips_maintenance_of_only_one_pack()
    {
        var store = new LocalStore(
            new ThrowOnce(BlobCrashPoints.PackCopied),
            Options with
            {
                UpkeepInterval = TimeSpan.FromMilliseconds(20),
            }
        );
        try
        {
            var (first, live, dead) = await MostlyDeadAsync(store);
            var begun = Stopwatch.StartNew();
            while (store.Packs.Compactor.Compactions == 0 && begun.Elapsed < TestTimeout.Limit)
            {
                var (_, moreLive, moreDead) = await MostlyDeadAsync(store);
                (live, dead) = ([.. live, .. moreLive], [.. dead, .. moreDead]);
                await Task.Delay(20, Token);
            }

            store.Packs.Compactor.Compactions.ShouldBeGreaterThan(0);
            new FileInfo(first).Length.ShouldBeGreaterThan(Options.PackSizeBytes);
            await ShouldHoldAsync(store, live, dead);
        }
        finally
        {
            // Stops maintenance without rethrowing its error.
            await store.DisposeAsync();
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Compaction_reclaims_space_that_deletes_could_not_release(bool isRefused)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux punches holes.");
        await using var store = new LocalStore(packs: Options);
        var blobs = new List<StoredBlob>();
        while (blobs.Count < 2 || store.PackOf(blobs[^1]).Path == store.PackOf(blobs[0]).Path)
        {
            blobs.Add(await store.WriteAsync(60_000));
        }

        var dead = blobs[1..^1];
        for (int i = 1; isRefused && i <= dead.Count; i++)
        {
            store.FileSystem.Fail(FileOperation.PunchHole, i, DiskErrors.Input);
        }

        await Task.WhenAll(dead.Select(blob => store.Storage.DeleteAsync(blob, Token).AsTask()));
        await store.Packs.Compactor.PassAsync(Token);

        store.Packs.Compactor.Compactions.ShouldBe(isRefused ? 1 : 0);
        (await store.ReadAsync(blobs[0], 0, 60_000)).ShouldBe(TestBytes.Make(60_000));
        (await store.ListAsync()).ShouldBe([blobs[0], blobs[^1]], ignoreOrder: true);
    }

    /// <summary>A pack that is full, with every sixth blob alive.</summary>
    private static async Task<(string Path, List<StoredBlob> Live, List<StoredBlob> Dead)> MostlyDeadAsync(
        LocalStore store
    )
    {
        var blobs = new List<StoredBlob> { await store.WriteAsync(BlobLength) };
        string path = store.PackOf(blobs[0]).Path;
        while (true)
        {
            var blob = await store.WriteAsync(BlobLength);
            if (store.PackOf(blob).Path != path)
            {
                await store.Storage.DeleteAsync(blob, Token);
                break;
            }

            blobs.Add(blob);
        }

        var live = blobs.Where((_, i) => i % 6 == 0).ToList();
        var dead = blobs.Except(live).ToList();
        await Task.WhenAll(dead.Select(blob => store.Storage.DeleteAsync(blob, Token).AsTask()));
        return (path, live, dead);
    }

    private static async Task ShouldHoldAsync(LocalStore store, List<StoredBlob> live, List<StoredBlob> dead)
    {
        (await store.ListAsync()).ShouldBe(live, ignoreOrder: true);
        foreach (var blob in live)
        {
            (await store.ReadAsync(blob, 0, BlobLength)).ShouldBe(TestBytes.Make(BlobLength));
        }

        foreach (var blob in dead)
        {
            (await store.ReadAsync(blob, 0, BlobLength)).ShouldBeNull();
        }
    }

    /// <summary>A fault that occurs once.</summary>
    private sealed class ThrowOnce(string point) : ICrashPoints
    {
        private bool _hasThrown;

        public void Hit(string name)
        {
            if (name == point && !Interlocked.Exchange(ref _hasThrown, true))
            {
                throw new InvalidOperationException("unforeseen");
            }
        }
    }
}

using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata;
using BleepStore.S3.Content.Reading;
using BleepStore.Storage;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool.Repair;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>A scrub keeps every disk of a pool busy with a few shards, within its rate, and yields to clients.</summary>
public sealed class ParallelScrubTests : PoolTest
{
    private readonly CheckRun _run = new("scrub", DateTimeOffset.UnixEpoch);
    private readonly List<UInt128> _checkpoints = [];

    [Theory]
    [InlineData("4+2")]
    [InlineData("1+1")]
    public async Task Every_disk_reads_a_few_small_shards_at_a_time(string code)
    {
        await StartAsync("......", code);
        await FillAsync(60, large: Small);
        Disks.ForEach(disk => disk.Hang());

        var scrubbing = ScrubAsync(rate: 0, Cancellation);

        foreach (var (index, disk) in Disks.Index())
        {
            await TestTimeout.UntilAsync(
                () => disk.Hung >= ShardVerifier.ShardsPerDisk,
                $"disk {index} reads {ShardVerifier.ShardsPerDisk} shards while the other disks are busy"
            );
        }

        Disks
            .Select(disk => disk.Hung)
            .ShouldBe(
                Enumerable.Repeat(ShardVerifier.ShardsPerDisk, Disks.Count),
                "A disk has too many reads at once."
            );
        Disks.ForEach(disk => disk.Resume());
        await scrubbing;
        _checkpoints.Count.ShouldBe(60, "Each blob must become a checkpoint once.");
        _checkpoints.ShouldBeInOrder(SortDirection.Ascending, "A resumed scrub would skip a blob.");
        _run.Findings().ShouldBeEmpty();
    }

    [Fact]
    public async Task A_disk_reads_one_large_shard_at_a_time()
    {
        await StartAsync("..", "1+1");
        await FillAsync(2, large: BlobReadStream.ReadAheadBytes + 1, small: BlobReadStream.ReadAheadBytes + 1);
        Disks.ForEach(disk => disk.Hang());

        var scrubbing = ScrubAsync(rate: 0, Cancellation);

        await TestTimeout.UntilAsync(() => Disks.TrueForAll(disk => disk.Hung > 0));
        Disks.ShouldAllBe(disk => disk.Hung == 1);
        Disks.ForEach(disk => disk.Resume());
        await scrubbing;
    }

    [Fact]
    public async Task A_stopped_scrub_does_not_pass_a_blob_whose_disk_is_behind()
    {
        await StartAsync("...", "1+2");
        await FillAsync(10, large: Small);
        Disks[1].Hang();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        var scrubbing = ScrubAsync(rate: 0, stop.Token);
        await TestTimeout.UntilAsync(() => Disks[1].Hung == ShardVerifier.ShardsPerDisk);

        await stop.CancelAsync();

        await Should.ThrowAsync<OperationCanceledException>(scrubbing);
        _checkpoints.ShouldBeEmpty();
        Disks[1].Hung.ShouldBe(0);
    }

    [Fact]
    public async Task A_scrub_does_not_pass_or_report_a_blob_whose_disks_are_offline()
    {
        await StartAsync("...", "1+2");
        await FillAsync(2, large: Small);
        Disks.ForEach(disk => SetOnline(disk, isOnline: false));

        await Should.ThrowAsync<StorageUnavailableException>(ScrubAsync(rate: 0, Cancellation));

        _checkpoints.ShouldBeEmpty();
        _run.Findings().ShouldBeEmpty();
    }

    [Fact]
    public async Task A_blob_whose_disks_are_offline_does_not_halt_the_scrub_of_the_others()
    {
        await StartAsync("....", "1+1");
        await PutAsync("first");
        await FillAsync(10, large: Small);
        var (one, _) = await ShardAsync("first", 0);
        var (other, _) = await ShardAsync("first", 1);
        SetOnline(one, isOnline: false);
        SetOnline(other, isOnline: false);

        await ScrubAsync(rate: 0, Cancellation);

        _checkpoints.Count.ShouldBe(11);
        _run.Findings().ShouldContain(finding => finding.Location.Key == "first");
        _run.GetTotals().Damaged.ShouldBe(0);
        _run.HasGaps.ShouldBeTrue();
    }

    [Fact]
    public async Task A_scrub_names_a_disk_that_was_offline_for_a_while()
    {
        await StartAsync("...", "1+2");
        var blob = await PutAsync("key");
        var shards = new ShardScrub(Pool);
        shards.FindLimitation().ShouldBeNull();

        SetOnline(Disks[1], isOnline: false);
        await shards.VerifyAsync(blob, Cancellation);
        SetOnline(Disks[1], isOnline: true);

        shards.FindLimitation().ShouldEndWith(": " + Disks[1].Status.Path);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task The_rate_limits_all_disks_together()
    {
        await StartAsync("...", "1+2");
        await FillAsync(10, large: Small);
        var started = Clock.GetTimestamp();

        var scrubbing = ScrubAsync(rate: Small, Cancellation);
        await TestTimeout.StepUntilAsync(() =>
        {
            Clock.Advance(TimeSpan.FromMilliseconds(100));
            return scrubbing.IsCompleted;
        });

        await scrubbing;

        // The limiter can save up one second.
        Clock.GetElapsedTime(started).ShouldBeGreaterThanOrEqualTo(TimeSpan.FromSeconds(29));
    }

    [Fact]
    public async Task No_disk_is_read_during_a_pause_for_clients()
    {
        await StartAsync("...", "1+2");
        await FillAsync(2, large: Small);
        var asked = 0;
        ClientTraffic.Current = new ClientTraffic(Clock) { HasTransfers = () => Interlocked.Increment(ref asked) > 0 };
        Disks.ForEach(disk => disk.Hang());

        var scrubbing = ScrubAsync(rate: 0, Cancellation);

        await TestTimeout.UntilAsync(() => Volatile.Read(ref asked) == 2 * Disks.Count);
        Disks.Sum(disk => disk.Hung).ShouldBe(0);
        Disks.ForEach(disk => disk.Resume());
        await TestTimeout.StepUntilAsync(() =>
        {
            Clock.Advance(ClientTraffic.WorkTime / 5);
            return scrubbing.IsCompleted;
        });
        await scrubbing;
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_rebuild_asks_for_its_turn_and_ends_although_the_clients_stay()
    {
        await StartAsync("...", "2+1");
        var blob = await PutAsync("key");
        var (disk, shard) = await ShardAsync("key", 1);
        disk.Remove(shard);
        await Pool.Verifier.VerifyAsync(blob, Cancellation);
        var asked = 0;
        Pool.Context.Clients.HasTransfers = () => Interlocked.Increment(ref asked) > 0;

        await SettleAsync();

        asked.ShouldBeGreaterThan(1, "it also pauses between the stripes of a blob");
        await ShouldBeFullyRedundantAsync();
    }

    private Task ScrubAsync(long rate, CancellationToken cancellationToken) =>
        new Scrubber(Store, new ObjectReader(Store, Pool), new ReaderRegistry(), Clock, Pool)
            .RunAsync(new ScrubSettings(rate) { StopsAtOutage = true }, _run, _checkpoints.Add, cancellationToken)
            .AsTask();
}

using System.Collections.Concurrent;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Repair;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>The leader plans repairs and moves. The node that receives a shard runs them, at a fixed rate per node.</summary>
public sealed class RepairDispatcherTests : PoolTest
{
    private const int Tiny = 100;

    private readonly ConcurrentQueue<RepairJob> _received = new();
    private Func<RepairJob, ValueTask<bool>>? _fault;

    public RepairDispatcherTests() => Connect = disk => new PeerDisk(disk, (job, token) =>
        {
            job.Target.ShouldBe(disk.Id);
            _received.Enqueue(job);
            return _fault?.Invoke(job) ?? Pool.Repairer.RunAsync(job, token);
        });

    // Four nodes leave three receivers, so their busiest node has at least 40 of the 120 jobs.
    [Theory]
    [Part(Parts.Lengthy)]
    [InlineData("abcd", 40, 60)]
    [InlineData("abcdefghijkl", 11, 20)]
    public async Task The_lost_shards_are_rebuilt_by_all_remaining_nodes(string nodes, int minBusiest, int maxBusiest)
    {
        await LoseShardsAsync(nodes, count: 120);

        await SettleAsync();

        await ShouldBeFullyRedundantAsync();
        var jobs = _received.CountBy(job => job.Target).Select(node => node.Value).ToList();
        (jobs.Count, jobs.Sum()).ShouldBe((nodes.Length - 1, 120));
        jobs.Max().ShouldBeInRange(minBusiest, maxBusiest);
        _received.ShouldAllBe(
            job => Disks.Single(disk => disk.Id == job.Target).Shards.Contains(job.Blob.Id),
            "each node writes to its own disk"
        );
    }

    // Each node starts two jobs at once, and then one per second.
    [Theory]
    [InlineData(3, 9)]
    [InlineData(11, 1)]
    public async Task The_rate_applies_to_each_node(int nodes, int seconds)
    {
        var (time, done) = (new ObservedTimeProvider(), 0);
        var (dispatcher, jobs) = CreateThrottled(time, nodes, count: 33);

        var running = dispatcher.ForEachAsync(
            jobs,
            () => ValueTask.FromResult(true),
            (_, _) => Count(ref done),
            Cancellation
        );
        for (var second = 0; second < seconds; second++)
        {
            await TestTimeout.UntilAsync(() =>
                time.WaitingTimers == nodes && Volatile.Read(ref done) == (second + 2) * nodes
            );
            time.Advance(TimeSpan.FromSeconds(1));
        }

        await running.WaitAsync(TestTimeout.Limit, Cancellation);
        done.ShouldBe(33);
    }

    [Fact]
    public async Task A_stop_drops_the_jobs_that_wait_for_the_rate_limit()
    {
        var (time, done, mayContinue) = (new ObservedTimeProvider(), 0, true);
        var (dispatcher, jobs) = CreateThrottled(time, nodes: 1, count: 1000);
        var running = dispatcher.ForEachAsync(
            jobs,
            () => ValueTask.FromResult(Volatile.Read(ref mayContinue)),
            (_, _) => Count(ref done),
            Cancellation
        );
        await TestTimeout.UntilAsync(() => time.WaitingTimers == 1);

        Volatile.Write(ref mayContinue, value: false);
        time.Advance(TimeSpan.FromSeconds(1));

        await running.WaitAsync(TestTimeout.Limit, Cancellation);
        done.ShouldBe(2);
    }

    [Fact]
    public async Task An_error_in_a_job_ends_the_run()
    {
        var (dispatcher, jobs) = CreateThrottled(new ObservedTimeProvider(), nodes: 1, count: 1000);

        await Should.ThrowAsync<InvalidDataException>(
            dispatcher
                .ForEachAsync(
                    jobs,
                    () => ValueTask.FromResult(true),
                    (_, _) => throw new InvalidDataException(),
                    Cancellation
                )
                .WaitAsync(TestTimeout.Limit, Cancellation)
        );
    }

    [Theory]
    [InlineData("error")]
    [InlineData("lost response")]
    [InlineData("no progress")]
    public async Task The_leader_rebuilds_the_shards_of_a_node_that_cannot(string fault)
    {
        await LoseShardsAsync("abcd", count: 10);
        _fault = async job =>
        {
            _ = fault == "lost response" && await Pool.Repairer.RunAsync(job, Cancellation);
            return fault == "no progress"
                ? false
                : throw new StorageUnavailableException("The node cannot reach the metadata.");
        };

        await SettleAsync();
        Clock.Advance(TimeSpan.FromSeconds(2));
        await SettleAsync();

        _received.ShouldNotBeEmpty();
        await ShouldBeFullyRedundantAsync();
    }

    [Fact]
    public async Task A_new_node_fetches_the_shards_that_rebalancing_gives_it()
    {
        await StartAsync("abc", "1+2");
        await FillAsync(30, large: Small);
        await StartAsync("d", "1+2");
        Disks.ForEach(disk => disk.Capacity = 50 * Small);

        await BalanceAsync();

        Disks[3].Shards.ShouldNotBeEmpty();
        _received
            .Where(job => !job.Source.IsNone)
            .Select(job => job.Blob.Id)
            .ShouldBe(Disks[3].Shards, ignoreOrder: true);
        await ShouldReadAllAsync();
    }

    [Fact]
    public async Task A_move_from_an_earlier_pool_map_changes_nothing()
    {
        await StartAsync("abc", "1+2");
        var blob = await PutAsync("k", Tiny);
        var job = new RepairJob(blob, Pool.Context.Layout.Map.Epoch) { Source = Disks[0].Id, Target = AddDisk("d").Id };
        await Pool.Context.RefreshAsync(Cancellation);

        (await Pool.Repairer.RunAsync(job, Cancellation)).ShouldBeFalse();

        Disks[3].Shards.ShouldBeEmpty();
    }

    private static ValueTask Count(ref int done)
    {
        Interlocked.Increment(ref done);
        return ValueTask.CompletedTask;
    }

    private static (RepairDispatcher Dispatcher, IAsyncEnumerable<RepairJob> Jobs) CreateThrottled(
        TimeProvider time,
        int nodes,
        int count
    )
    {
        var disks = Enumerable
            .Range(1, nodes)
            .Select(
                IDisk (node) =>
                    new PeerDisk(new MemoryDisk(new DiskId((uint)node), new DiskStatus($"n{node}", "/d")), (_, _) =>
                        default
                    )
            );
        var context = new PoolContext(
            new MemoryDiskSet { Disks = [.. disks] },
            catalog: null!,
            new PoolOptions { RepairBytesPerSecond = Tiny },
            time,
            NullLogger.Instance
        );
        var jobs = Enumerable
            .Range(0, count)
            .Select(job => new RepairJob(new StoredBlob(default, "pool", "", Tiny, Tiny), Epoch: 0)
            {
                Target = new DiskId((uint)(job % nodes) + 1),
            });
        return (new RepairDispatcher(context, new BlobRepairer(context)), jobs.ToAsyncEnumerable());
    }

    private async Task LoseShardsAsync(string nodes, int count)
    {
        await StartAsync(nodes, "1+1");
        await SettleAsync();
        while (Disks[0].Shards.Count < count)
        {
            await PutAsync($"k{Keys.Count}", Tiny);
        }

        // The repair must not repeat the random choices of the writes.
        Clock.Advance(TimeSpan.FromSeconds(1));
        SetOnline(Disks[0], isOnline: false);
        await Pool.Admin.FailAsync(Disks[0].Id, Cancellation);
    }
}

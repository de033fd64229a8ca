using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Streaming;

namespace BleepStore.Tests.Storage.Pool;

public sealed class ShardWriterTests
{
    private const int Frame = ShardRig.Frame;

    [Theory]
    [InlineData(1, 0, true)]
    [InlineData(1, 100, true)]
    [InlineData(1, 8 * Frame, true)]
    [InlineData(1, 8 * Frame, false)]
    [InlineData(4, 16 * Frame, true)]
    [InlineData(4, 16 * Frame, false)]
    [InlineData(4, (40 * Frame) + 1, false)]
    public async Task No_disk_receives_a_whole_shard_if_the_source_fails_at_its_end(
        int data,
        int length,
        bool isLengthKnown
    )
    {
        var rig = new ShardRig(data, 2, length);
        var disk = new CountingDisk();
        rig.Targets[0] = disk;
        var error = new InvalidDataException("The digest differs.");

        (
            await Should.ThrowAsync<InvalidDataException>(
                rig.WriteAsync(new TestSource(length) { AtEnd = error }, isLengthKnown)
            )
        ).ShouldBeSameAs(error);

        disk.Received.ShouldBeLessThan(Math.Max(1, rig.Code.ShardLength(length)));
        rig.Disks.ShouldAllBe(other => other.Shards.Count == 0 && other.Active == 0);
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(1)]
    public async Task A_source_of_another_length_than_declared_stores_nothing(int difference)
    {
        var rig = new ShardRig(2, 1, 20 * Frame);

        await Should.ThrowAsync<EndOfStreamException>(rig.WriteAsync(new TestSource(rig.Length + difference)));

        rig.Disks.ShouldAllBe(disk => disk.Shards.Count == 0);
    }

    [Fact]
    public async Task A_small_blob_is_read_whole_before_any_disk_is_used()
    {
        var rig = new ShardRig(1, 2, ErasureCode.ReplicationThreshold);
        rig.MakeRemote(0, 1, 2);
        var source = Observed(rig, _ => rig.Disks.ShouldAllBe(disk => disk.Active == 0));

        (await rig.WriteAsync(source)).Slots.ToArray().ShouldBe(rig.Slots);
    }

    [Fact]
    public async Task Failed_full_and_skipped_targets_become_missing_slots()
    {
        var rig = new ShardRig(2, 4, 50 * Frame);
        rig.Disks[0].FailAt = 10 * Frame;
        rig.Disks[1].Status = rig.Disks[1].Status with { AvailableBytes = 1 };
        rig.TakeOffline(2);
        rig.Targets[3] = null;

        var write = await rig.WriteAsync();

        write.Slots.Select(slot => slot.IsMissing).ShouldBe([true, true, true, true, false, false]);
        write
            .Failures.Select(failure => failure.GetType())
            .ShouldBe([
                typeof(StorageUnavailableException),
                typeof(StorageFullException),
                typeof(StorageUnavailableException),
            ]);
        await rig.ShouldReadAsync();
    }

    [Fact]
    public async Task Reading_stops_when_no_target_is_left()
    {
        var rig = new ShardRig(2, 1, 1L << 40);
        Array.ForEach(rig.Disks, disk => disk.FailAt = Frame);

        var write = await rig.WriteAsync();

        write.Slots.ShouldAllBe(slot => slot.IsMissing);
        write.Length.ShouldBeLessThan(2 * ShardWriter.MaxBufferBytes);
    }

    [Theory]
    [InlineData(1, 10, 0)]
    [InlineData(1, 40, 3)]
    [InlineData(4, 30, 3)]
    [InlineData(4, 30, 30)]
    public async Task A_stalled_target_is_dropped_if_the_others_are_enough(int data, int stripes, int stallAt)
    {
        var rig = new ShardRig(data, 2, data * stripes * Frame);
        rig.Disks[1].Hang(stallAt * Frame);

        var writing = rig.WriteAsync(isEnough: alive => alive.Where((_, shard) => shard != 1).All(isAlive => isAlive));
        await rig.AdvanceUntilAsync(writing);

        var write = await writing;
        write.Slots.Select(slot => slot.IsMissing).ShouldBe(rig.Disks.Select(disk => disk == rig.Disks[1]));
        write.Failures.ShouldHaveSingleItem().ShouldBeOfType<StorageUnavailableException>();
        await rig.ShouldBecomeIdleAsync();
        rig.Disks[1].Resume();
        await rig.ShouldReadAsync();
    }

    [Fact]
    public async Task A_target_is_dropped_after_about_one_second_and_can_no_longer_read()
    {
        var rig = new ShardRig(1, 1, 100);
        var stalled = new CountingDisk { Gate = new TaskCompletionSource() };
        rig.Targets[0] = stalled;
        rig.MakeRemote(1);

        // Both disks run on this thread, so the writer is waiting when the call returns.
        var writing = rig.WriteAsync();
        rig.Time.Advance(TimeSpan.FromSeconds(1.2));

        (await writing).Slots.ToArray().ShouldBe([Slot.Missing, rig.Slots[1]]);
        stalled.Gate.SetResult();
        await Should.ThrowAsync<IOException>(stalled.Writing!);
        stalled.Received.ShouldBe(0);
    }

    [Theory]
    [InlineData(4, 2)]
    [InlineData(16, 6)]
    public async Task A_stalled_target_that_is_needed_is_awaited_with_bounded_buffers(int data, int parity)
    {
        var rig = new ShardRig(data, parity, 4 << 20);
        rig.MakeRemote(0);
        rig.Disks[0].Hang();
        var received = 0L;

        var writing = rig.WriteAsync(Observed(rig, position => received = position), isEnough: alive =>
            !alive.Contains(false)
        );
        rig.Time.Advance(TimeSpan.FromMinutes(1));

        writing.IsCompleted.ShouldBeFalse();
        (received * rig.Code.Width / data).ShouldBeLessThanOrEqualTo(ShardWriter.MaxBufferBytes);
        rig.Disks[0].Resume();
        (await writing).Failures.ShouldBeEmpty();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_write_in_a_local_queue_is_dropped_only_if_the_queue_stands_still(bool advances)
    {
        var rig = new ShardRig(1, 1, 100);
        var distant = new CountingDisk { Gate = new TaskCompletionSource(), IsQueued = true };
        rig.Targets[0] = distant;
        rig.MakeRemote(1);
        var writing = rig.WriteAsync();

        // The writer reads the queue's progress once for each tick that finds a target late.
        for (var tick = 0; tick < 5 && advances; tick++)
        {
            var reads = distant.QueueReads;
            distant.StoreAnother();
            rig.Time.Advance(TimeSpan.FromSeconds(1.2));
            await TestTimeout.UntilAsync(() => distant.QueueReads > reads || writing.IsCompleted);
        }

        if (advances)
        {
            distant.Gate.SetResult();
        }
        else
        {
            rig.Time.Advance(TimeSpan.FromSeconds(1.2));
        }

        (await writing).Slots[0].IsMissing.ShouldBe(!advances);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_target_is_awaited_for_as_long_as_it_may_be_spinning_up(bool wakes)
    {
        var rig = new ShardRig(1, 1, 100);
        var sleeper = rig.Disks[0];
        sleeper.IsWaking = true;
        sleeper.Hang(100);
        var writing = rig.WriteAsync();

        // The writer asks only about a target that it would otherwise drop.
        await TestTimeout.StepUntilAsync(() =>
        {
            rig.Time.Advance(TimeSpan.FromSeconds(1));
            return sleeper.WakingChecks >= 3 || writing.IsCompleted;
        });
        writing.IsCompleted.ShouldBeFalse();

        if (wakes)
        {
            sleeper.Resume();
        }
        else
        {
            sleeper.IsWaking = false;
        }

        await rig.AdvanceUntilAsync(writing);
        (await writing).Slots[0].IsMissing.ShouldBe(!wakes);
    }

    [Fact]
    public async Task A_slow_client_drops_no_target()
    {
        var rig = new ShardRig(2, 2, 60 * Frame);
        rig.Disks[0].Hang(30 * Frame);

        var writing = rig.WriteAsync(Observed(rig, _ => rig.Time.Advance(TimeSpan.FromSeconds(10))));
        await TestTimeout.UntilAsync(() => rig.Disks[0].Hung == 1);
        rig.Time.Advance(TimeSpan.FromSeconds(0.8));
        rig.Disks[0].Resume();

        (await writing).Failures.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_target_may_lag_longer_if_all_targets_are_slow()
    {
        var rig = new ShardRig(1, 1, 100);
        rig.MakeRemote(0, 1);
        Array.ForEach(rig.Disks, disk => disk.Hang(100));
        var writing = rig.WriteAsync();

        rig.Time.Advance(TimeSpan.FromSeconds(5));
        rig.Disks[0].Resume();
        await TestTimeout.UntilAsync(() => rig.Disks[0].Active == 0);
        await TestTimeout.StepUntilAsync(() =>
        {
            rig.Time.Advance(TimeSpan.FromMilliseconds(250));
            return rig.Time.GetUtcNow() - rig.Time.Start >= TimeSpan.FromSeconds(10);
        });
        rig.Disks[1].Resume();

        (await writing).Failures.ShouldBeEmpty();
    }

    [Fact]
    public async Task Cancellation_ends_a_write_that_waits_for_a_disk()
    {
        var rig = new ShardRig(2, 1, 100 * Frame);
        rig.Disks[2].Hang(Frame);
        using var cancellation = new CancellationTokenSource();
        var writing = rig.WriteAsync(cancellation: cancellation.Token);
        await TestTimeout.UntilAsync(() => rig.Disks[2].Hung == 1);

        await cancellation.CancelAsync();

        await Should.ThrowAsync<OperationCanceledException>(writing);
        rig.Disks.ShouldAllBe(disk => disk.Shards.Count == 0 && disk.Active == 0);
    }

    private static TestSource Observed(ShardRig rig, Action<long> beforeRead) =>
        new(rig.Length)
        {
            BeforeRead = (position, _) =>
            {
                beforeRead(position);
                return ValueTask.CompletedTask;
            },
        };

    /// <summary>Counts the bytes of one write, and ignores cancellation.</summary>
    private sealed class CountingDisk : IDisk, IWriteQueue
    {
        private long _storedWrites;
        private int _queueReads;

        /// <summary>True if the write waits for the <see cref="Gate"/> in a queue.</summary>
        public bool IsQueued { get; init; }

        public int QueueReads => Volatile.Read(ref _queueReads);

        public long Progress
        {
            get
            {
                var stored = Interlocked.Read(ref _storedWrites);
                Interlocked.Increment(ref _queueReads);
                return stored;
            }
        }

        public DiskId Id => new(99);

        public DiskStatus Status => new("", "");

        public TaskCompletionSource? Gate { get; init; }

        public Task<string>? Writing { get; private set; }

        public long Received { get; private set; }

        public ValueTask<string> WriteAsync(
            BlobId shard,
            Stream content,
            long? length,
            bool isRepair,
            CancellationToken cancellationToken
        ) => new(Writing = CountAsync(content));

        public ValueTask<Stream?> OpenAsync(
            Shard shard,
            long offset,
            long length,
            CancellationToken cancellationToken
        ) => throw new NotSupportedException();

        public ValueTask<ShardState> VerifyAsync(Shard shard, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public ValueTask DeleteAsync(Shard shard, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public IAsyncEnumerable<Shard> ListAsync(CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public void StoreAnother() => Interlocked.Increment(ref _storedWrites);

        private async Task<string> CountAsync(Stream content)
        {
            if (IsQueued)
            {
                ((IQueuedContent)content).OnQueued(this);
            }

            await (Gate?.Task ?? Task.CompletedTask);
            var buffer = new byte[Frame];
            while (await content.ReadAsync(buffer, CancellationToken.None) is > 0 and var count)
            {
                Received += count;
            }

            return "";
        }
    }
}

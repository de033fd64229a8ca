using System.Collections.Concurrent;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Streaming;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>One blob on a set of memory disks, one per shard, with a clock that moves only on request.</summary>
internal sealed class ShardRig
{
    public const int Frame = Frames.Size;

    public static readonly BlobId Blob = new(1, 2, 3);

    public ShardRig(int data, int parity, long length)
    {
        (Code, Length) = (new ErasureCode(data, parity), length);
        Disks =
        [
            .. Enumerable
                .Range(1, Code.Width)
                .Select(i => new MemoryDisk(
                    new DiskId((uint)i),
                    new DiskStatus($"node{i}", $"/disk{i}") { AvailableBytes = long.MaxValue }
                )),
        ];
        Targets = [.. Disks];
        Slots = [.. Disks.Select(disk => new Slot(disk.Id, ""))];
    }

    public ErasureCode Code { get; }

    public long Length { get; }

    public MemoryDisk[] Disks { get; }

    /// <summary>The disks as the writer and the reader see them. Null means skipped or unknown.</summary>
    public IDisk?[] Targets { get; }

    public Slot[] Slots { get; }

    /// <summary>True if remote disks open shards on another thread. Otherwise a read runs on the caller's thread until a disk hangs.</summary>
    public bool OpensYield { get; init; }

    public FakeTimeProvider Time { get; } = new();

    public ConcurrentQueue<int> Damage { get; } = new();

    public static async Task<ShardRig> StoredAsync(int data, int parity, long length)
    {
        var rig = new ShardRig(data, parity, length);
        (await rig.WriteAsync()).Slots.ToArray().ShouldBe(rig.Slots);
        return rig;
    }

    public BlobId IdOf(int shard) => Shard.IdOf(Blob, Code, shard);

    public void MakeRemote(params int[] shards) =>
        Array.ForEach(shards, shard => Targets[shard] = new Remote(Disks[shard], OpensYield));

    /// <summary>Puts a shard on a node that is known to be slow.</summary>
    public void MakeSlow(int shard)
    {
        var pace = new NodePace(Time, static () => []);
        while (!pace.IsSlow)
        {
            Time.Advance(NodePace.Period);
            pace.OnCompared(bytes: 0, NodePace.Period, TimeSpan.Zero);
        }

        Targets[shard] = new Remote(Disks[shard], OpensYield) { Pace = pace };
    }

    public void TakeOffline(int shard) => Disks[shard].Status = Disks[shard].Status with { Problem = "Unplugged." };

    public void Corrupt(int shard, int stripe) => Disks[shard].Corrupt(IdOf(shard), (long)stripe * Frame);

    public Task<ShardWrite> WriteAsync(
        Stream? source = null,
        bool isLengthKnown = true,
        Func<IReadOnlyList<bool>, bool>? isEnough = null,
        CancellationToken? cancellation = null
    ) =>
        ShardWriter
            .WriteAsync(
                Blob,
                Code,
                Targets,
                source ?? new TestSource(Length),
                isLengthKnown ? Length : null,
                isRepair: false,
                isEnough ?? (alive => alive.Count(isAlive => isAlive) >= Code.Data),
                Time,
                cancellation ?? TestContext.Current.CancellationToken
            )
            .AsTask();

    public Task<Stream?> OpenAsync(long offset = 0, long? length = null, CancellationToken? cancellation = null) =>
        ShardReader
            .OpenAsync(
                Blob,
                Length,
                new Placement(Code.Data, [.. Slots]),
                id => Targets[id.Value - 1],
                offset,
                length ?? (Length - offset),
                Damage.Enqueue,
                Time,
                cancellation ?? TestContext.Current.CancellationToken
            )
            .AsTask();

    public async Task ShouldReadAsync(long offset = 0, long? length = null, int bufferSize = 2 * Frame)
    {
        await using var stream = (await OpenAsync(offset, length)).ShouldNotBeNull();
        var (buffer, expected) = (new byte[bufferSize], new byte[bufferSize]);
        var position = offset;
        while (await stream.ReadAsync(buffer, TestContext.Current.CancellationToken) is > 0 and var count)
        {
            TestBytes.Fill(expected.AsSpan(0, count), position);
            buffer
                .AsSpan(0, count)
                .SequenceEqual(expected.AsSpan(0, count))
                .ShouldBeTrue($"{Code}, {Length} bytes: wrong data after offset {position}");
            position += count;
        }

        position.ShouldBe(offset + (length ?? (Length - offset)));
    }

    /// <summary>Advances the clock until a task ends.</summary>
    public async Task AdvanceUntilAsync(Task task)
    {
        await TestTimeout.StepUntilAsync(() =>
        {
            Time.Advance(TimeSpan.FromMilliseconds(250));
            return task.IsCompleted;
        });
        await task;
    }

    public Task ShouldBecomeIdleAsync() =>
        TestTimeout.UntilAsync(() => Disks.All(disk => disk is { Active: 0, Hung: 0 }));

    /// <summary>Hides that a disk is local.</summary>
    private sealed class Remote(MemoryDisk disk, bool opensYield) : IDisk
    {
        public DiskId Id => disk.Id;

        public DiskStatus Status => disk.Status;

        public NodePace? Pace { get; init; }

        public ValueTask<string> WriteAsync(
            BlobId shard,
            Stream content,
            long? length,
            bool isRepair,
            CancellationToken cancellationToken
        ) => disk.WriteAsync(shard, content, length, isRepair, cancellationToken);

        public async ValueTask<Stream?> OpenAsync(
            Shard shard,
            long offset,
            long length,
            CancellationToken cancellationToken
        )
        {
            if (opensYield)
            {
                await Task.Yield();
            }

            return await disk.OpenAsync(shard, offset, length, cancellationToken);
        }

        public ValueTask<ShardState> VerifyAsync(Shard shard, CancellationToken cancellationToken) =>
            disk.VerifyAsync(shard, cancellationToken);

        public ValueTask DeleteAsync(Shard shard, CancellationToken cancellationToken) =>
            disk.DeleteAsync(shard, cancellationToken);

        public IAsyncEnumerable<Shard> ListAsync(CancellationToken cancellationToken) =>
            disk.ListAsync(cancellationToken);
    }
}

using System.Collections.Immutable;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Planning;
using BleepStore.Storage.Pool.Repair;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>Runs the real placement, rebalancing and repair planning for 64 nodes of 12 mixed disks that only count bytes.</summary>
[Part(Parts.Slow)]
public sealed class LargePoolTests
{
    private const int DisksPerNode = 12;
    private const long Terabyte = 1L << 40;

    // Each simulated shard stands for many real ones. Real shards are smaller, so real disks fill more evenly.
    private const long ShardBytes = Terabyte / 16;

    private static readonly int[] Terabytes = [4, 8, 12, 20];

    private readonly List<SimulatedDisk> _disks = [];
    private readonly List<Placement> _blobs = [];
    private readonly Random _random = new(44);

    [Theory]
    [InlineData("8+3", 0, 3)]
    [InlineData("4+2", 4, 1)]
    public void Placement_rebalancing_and_rebuild_stay_even_with_64_nodes(string codeName, int zones, int survivedNodes)
    {
        ErasureCode.TryParse(codeName, out var code).ShouldBeTrue();
        var layout = Grow(nodes: 56, zones, code);
        while (UsedBytes() < 0.7 * _disks.Sum(disk => disk.Status.TotalBytes))
        {
            Write(layout);
        }

        // Large disks take more shards than small ones, so that all sizes fill at the same pace.
        _disks
            .GroupBy(disk => disk.Status.TotalBytes)
            .ShouldAllBe(size => Math.Abs(size.Average(UsageOf) - 0.7) < 0.02);

        layout = Grow(nodes: 64, zones, code);
        var fairShare =
            (double)UsedBytes()
            * _disks.Skip(56 * DisksPerNode).Sum(disk => disk.Status.TotalBytes)
            / _disks.Sum(disk => disk.Status.TotalBytes);
        var (moves, scans) = Rebalance(layout, code);
        var gap = DeviceFill.GapOf(DeviceFill.Measure(layout));
        gap.ShouldBeLessThanOrEqualTo(Rebalancer.MaxGap);
        (moves * ShardBytes / fairShare).ShouldBeLessThan(1.3);
        layout.Domains.GetTolerance().Nodes.ShouldBe(survivedNodes);
        _blobs.ShouldAllBe(blob => layout.IsSatisfiedBy(blob, code.Data * ShardBytes));

        var receivers = LoseNode(layout, "n0", code);
        receivers.Count.ShouldBe(63);
        var busiest = (double)receivers.Values.Max() / receivers.Values.Sum();
        busiest.ShouldBeLessThan(0.05);
        TestContext.Current.TestOutputHelper!.WriteLine(
            $"{_blobs.Count} blobs; {scans} scans moved {moves * ShardBytes / fairShare:F2} times the new nodes' share; gap {gap:P1}; busiest receiver {busiest:P1}"
        );
    }

    private static double UsageOf(SimulatedDisk disk) =>
        1 - ((double)disk.Status.AvailableBytes / disk.Status.TotalBytes);

    private static void Allocate(PoolLayout layout, DiskId disk, long bytes) =>
        ((SimulatedDisk)layout.Find(disk)!).Allocate(bytes);

    private long UsedBytes() => _blobs.Count == 0 ? 0 : _blobs.Count * ShardBytes * _blobs[0].Slots.Length;

    private PoolLayout Grow(int nodes, int zones, ErasureCode code)
    {
        for (var index = _disks.Count; index < nodes * DisksPerNode; index++)
        {
            var (node, size) = (index / DisksPerNode, Terabytes[_random.Next(Terabytes.Length)] * Terabyte);
            var status = new DiskStatus($"n{node}", $"/mnt/d{index}")
            {
                Zone = zones > 0 ? $"z{node % zones}" : null,
                TotalBytes = size,
                AvailableBytes = size,
            };
            _disks.Add(new SimulatedDisk(new DiskId((uint)index + 1), status));
            _disks[^1].Siblings = [_disks[^1]];
        }

        var entries = _disks.Select(disk => new DiskEntry(
            disk.Id.Value,
            disk.Status.Node,
            disk.Status.Zone,
            disk.Status.Path,
            "",
            HasLegacyBlobs: false
        ));
        var map = PoolMap.Empty.NextEpoch() with { Disks = [.. entries], Code = code.ToString() };
        return new PoolLayout(
            map,
            [.. _disks],
            [.. _disks.Select(disk => disk.Status.Node).Distinct(StringComparer.Ordinal)]
        );
    }

    private void Write(PoolLayout layout)
    {
        ImmutableArray<Slot> slots =
        [
            .. layout
                .ChooseTargets(layout.Code, [], ShardBytes, (ulong)_random.NextInt64())
                .Select(disk => new Slot(disk!.Id, "")),
        ];
        foreach (var slot in slots)
        {
            Allocate(layout, slot.Disk, ShardBytes);
        }

        _blobs.Add(new Placement(layout.Code.Data, slots));
    }

    private (int Moves, int Scans) Rebalance(PoolLayout layout, ErasureCode code)
    {
        var (moves, scans) = (0, 0);
        for (; DeviceFill.GapOf(DeviceFill.Measure(layout)) > Rebalancer.MaxGap && scans < 10; scans++)
        {
            var selector = new MoveSelector(layout, DeviceFill.Measure(layout));
            for (var index = 0; index < _blobs.Count && !selector.IsSettled; index++)
            {
                if (selector.Select(_blobs[index], code.Data * ShardBytes) is { } move)
                {
                    Allocate(layout, move.Source, -ShardBytes);
                    Allocate(layout, move.Target.Id, ShardBytes);
                    _blobs[index] = _blobs[index] with
                    {
                        Slots = _blobs[index].Slots.Replace(new Slot(move.Source, ""), new Slot(move.Target.Id, "")),
                    };
                    moves++;
                }
            }
        }

        return (moves, scans);
    }

    /// <summary>Returns the number of shards that each remaining node rebuilds.</summary>
    private Dictionary<string, int> LoseNode(PoolLayout before, string node, ErasureCode code)
    {
        var layout = new PoolLayout(
            before.Map.With(entry => entry.Node == node, entry => entry with { State = DiskState.Failed }),
            before.Disks,
            before.Nodes
        );
        var plans = _blobs
            .Where(blob => !layout.IsComplete(blob))
            .Select(blob => RepairPlan.Create(layout, blob, code.Data * ShardBytes, (ulong)_random.NextInt64()))
            .ToList();
        plans.ShouldAllBe(plan => plan.IsFinal && plan.Code == code);
        return plans
            .CountBy(plan => plan.Targets.OfType<IDisk>().First().Status.Node, StringComparer.Ordinal)
            .ToDictionary(StringComparer.Ordinal);
    }
}

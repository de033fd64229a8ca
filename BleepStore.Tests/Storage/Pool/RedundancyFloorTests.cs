using System.Collections.Immutable;
using BleepStore.Storage;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Planning;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>New disks, new nodes and full disks never reduce the failures that the pool survives.</summary>
[LongRun]
public sealed class RedundancyFloorTests : PoolTest
{
    [Theory]
    [InlineData("abc", "a", "1+2", 2)]
    [InlineData("abc", "abc", "1+2", 2)]
    [InlineData("abc", "ad", "2+2", 2)]
    [InlineData("abcd", "ab", "2+2", 2)]
    [InlineData("abcd", "ef", "4+2", 2)]
    [InlineData("aabb", "cc", "4+2", 1)]
    public async Task The_default_code_widens_only_if_it_survives_as_many_nodes(
        string nodes,
        string added,
        string code,
        int survived
    )
    {
        await StartAsync(nodes);
        await FillAsync(2);

        await StartAsync(added);
        var status = await SettleAsync();

        (status.Code.ToString(), status.Tolerance.Nodes).ShouldBe((code, survived));
        await ShouldAllSurviveAsync(status.Tolerance);
    }

    [Fact]
    public async Task Replicas_are_kept_after_an_older_release_has_rewritten_the_map()
    {
        await StartAsync("abc");
        await ForgetNewPropertiesAsync();
        await StartAsync("a");
        Pool.Status.Code.ToString().ShouldBe("1+2");

        await ForgetNewPropertiesAsync();

        Pool.Status.Code.ToString().ShouldBe("1+2");

        async Task ForgetNewPropertiesAsync() =>
            await Pool.Context.UpdateAsync(map => map with { Floor = null, HoldsReplicas = false }, Cancellation);
    }

    [Theory]
    [InlineData("abc", "4+2", "abc", "1+2", "1 failed node instead of 2")]
    [InlineData("aabb", "2+1", "c", "2+2", "1 failed disk instead of 2")]
    [InlineData("....", "4+1", ".", "2+2", "1 failed disk instead of 2")]
    public async Task A_configured_code_that_begins_to_fit_waits_for_an_operator_if_it_survives_less(
        string nodes,
        string code,
        string added,
        string held,
        string drop
    )
    {
        await StartAsync(nodes);
        await FillAsync(2);
        await Pool.Context.UpdateAsync(map => (map with { Code = code }).NextEpoch(), Cancellation);
        var before = (await SettleAsync()).Tolerance;

        // A joining node counts as a disk before it has reported any.
        AddNode(added[..1].Trim('.'));
        Pool.Context.Layout.Domains.GetTolerance().DescribeDrop(before).ShouldBeNull();
        await StartAsync(added, code);
        var status = await SettleAsync();

        (status.Code.ToString(), status.Problems.Length).ShouldBe((held, 0));
        status.HeldCodeNote.ShouldNotBeNull().ShouldContain(drop);
        await ShouldAllSurviveAsync(before);

        (await Pool.Admin.SetCodeAsync(Pool.Context.Options.Code, default, Cancellation))
            .Warnings.ShouldHaveSingleItem()
            .ShouldContain(drop);
        await SettleAsync();
        await StartAsync("", code);
        Pool.Status.HeldCodeNote.ShouldBeNull();
        await ShouldBeFullyRedundantAsync(code);
    }

    [Fact]
    public async Task A_configured_code_takes_effect_when_it_fits_and_survives_as_much()
    {
        await StartAsync("aabb", "4+2");
        await StartAsync("cc", "4+2");

        Pool.Status.Code.ToString().ShouldBe("4+2");
    }

    [Theory]
    [Part(Parts.Slow)]
    [InlineData(null)]
    [InlineData("2+1")]
    [InlineData("4+2")]
    [InlineData("5+3")]
    public void Growing_a_random_topology_never_reduces_the_failures_survived(string? code)
    {
        var seeds = code is null ? RunLength.Of(30, 150) : RunLength.Of(12, 60);
        for (var seed = 1; seed <= seeds; seed++)
        {
            var random = new Random(seed);
            var (zones, nodeCount) = (random.Next(5), random.Next(1, 8));
            var (map, before) = (PoolMap.Empty with { Code = code }, default(FailureTolerance));
            for (var number = 1u; number <= 14; number++)
            {
                var node = random.Next(nodeCount);
                var entry = new DiskEntry(
                    number,
                    $"{(char)('a' + node)}",
                    zones == 0 ? null : $"{(char)('w' + (node % zones))}",
                    "/d",
                    $"{(char)('p' + random.Next(4))}",
                    HasLegacyBlobs: false
                );
                ImmutableArray<string> nodes =
                [
                    .. map.Disks.Select(disk => disk.Node).Append(entry.Node).Distinct(StringComparer.Ordinal),
                ];
                map = PoolMap.Parse(map.With(entry).Succeed(map, nodes).ToString());
                var layout = new PoolLayout(map, [.. map.Disks.Select(Simulate)], nodes);
                var (tolerance, context) = (
                    layout.Domains.GetTolerance(),
                    FormattableString.Invariant($"seed {seed}: {layout.Code} on {map}")
                );

                tolerance.DescribeDrop(before).ShouldBeNull(context);
                foreach (
                    var spread in layout
                        .Domains.FallbacksOf(layout.Code)
                        .Append(layout.Domains.SpreadOf(layout.Code))
                        .Append(layout.Domains.SpreadOf(layout.Code.Replicas))
                )
                {
                    var targets = layout.ChooseTargets(spread, [], shardLength: 1, (ulong)random.NextInt64());
                    targets.ShouldAllBe(disk => disk != null, context);
                    ToleranceOf([.. targets.Select(disk => disk!.Status)], spread.Code.Parity)
                        .DescribeDrop(tolerance)
                        .ShouldBeNull(context);
                }

                before = tolerance;
            }
        }

        static IDisk Simulate(DiskEntry entry) =>
            new SimulatedDisk(
                entry.Id,
                new DiskStatus(entry.Node, entry.Path)
                {
                    Zone = entry.Zone,
                    Device = entry.Device,
                    AvailableBytes = 1000,
                }
            );
    }

    [Theory]
    [InlineData("......", 1, "3+2")]
    [InlineData("......", 3, "1+2")]
    [InlineData("aabbcc", 2, "2+2")]
    [InlineData("abcd", 1, "1+2")]
    public async Task Full_disks_narrow_the_code_but_keep_its_parity_until_space_returns(
        string nodes,
        int full,
        string narrower
    )
    {
        await StartAsync(nodes);
        Disks[..full].ForEach(disk => disk.Status = disk.Status with { AvailableBytes = 1000 });
        await FillAsync(4);

        (await PlacementAsync("k0")).Code.ToString().ShouldBe(narrower);
        await ShouldAllSurviveAsync(Pool.Status.Tolerance);
        (await SettleAsync()).Queued.Blobs.ShouldBe(0);

        Disks.ForEach(disk => disk.Status = disk.Status with { AvailableBytes = disk.Status.TotalBytes });
        await SettleAsync();
        await ShouldBeFullyRedundantAsync(nodes.Length == 4 ? "2+2" : null);
    }

    [Fact]
    public async Task A_blob_whose_missing_shard_fits_nowhere_is_converted_to_a_narrower_code()
    {
        await StartAsync("......");
        SetOnline(Disks[0], isOnline: false);
        await PutAsync("k");

        Disks[0].Status = Disks[0].Status with { Problem = null, AvailableBytes = 1000 };
        await SettleAsync();

        await ShouldBeFullyRedundantAsync("3+2");
    }

    [Fact]
    public async Task A_single_node_rejects_a_write_that_cannot_get_its_parity()
    {
        await StartAsync("......");
        Disks[..4].ForEach(disk => disk.Status = disk.Status with { AvailableBytes = 1000 });

        await Should.ThrowAsync<StorageFullException>(() => WriteAsync(Large));
        await Should.ThrowAsync<StorageFullException>(() => WriteAsync(Small));
    }

    [Theory]
    [InlineData("......", "5+1", "auto", "4+2", 0)]
    [InlineData("......", "5+1", null, "4+2", 0)]
    [InlineData("......", "3+3", "auto", "4+2", 0)]
    [InlineData("......", "3+3", null, "3+3", 1)]
    [InlineData("abc", "2+1", "auto", "1+2", 0)]
    [InlineData("abc", "2+1", null, "2+1", 0)]
    public async Task The_code_returns_to_auto_but_a_missing_setting_never_reduces_redundancy(
        string nodes,
        string first,
        string? then,
        string code,
        int problems
    )
    {
        await StartAsync(nodes, first);
        await FillAsync(2);

        await StartAsync("", then);
        var status = await SettleAsync();

        (status.Code.ToString(), status.Problems.Length).ShouldBe((code, problems));
        await ShouldAllSurviveAsync(status.Tolerance);
    }

    /// <summary>Counts the failures that a blob survives, independently of the product's own calculation.</summary>
    internal static FailureTolerance ToleranceOf(DiskStatus[] holders, int parity)
    {
        return new(
            parity,
            For(disk => disk.Node + (disk.Device.Length > 0 ? disk.Device : disk.Path)),
            For(disk => disk.Node),
            For(disk => disk.Zone ?? "")
        );

        int For(Func<DiskStatus, string> domainOf)
        {
            var sizes = holders
                .CountBy(domainOf, StringComparer.Ordinal)
                .Select(domain => domain.Value)
                .OrderDescending()
                .ToList();
            return Enumerable.Range(0, sizes.Count + 1).Last(count => sizes.Take(count).Sum() <= parity);
        }
    }

    private async Task ShouldAllSurviveAsync(FailureTolerance tolerance)
    {
        foreach (var key in Keys)
        {
            var placement = await PlacementAsync(key);
            DiskStatus[] holders =
            [
                .. placement.Slots.Select(slot => Disks.Single(disk => disk.Id == slot.Disk).Status),
            ];
            ToleranceOf(holders, placement.Code.Parity).DescribeDrop(tolerance).ShouldBeNull(placement.ToString());
        }
    }
}

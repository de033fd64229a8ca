using System.Globalization;
using BleepStore.Metadata;
using BleepStore.Storage;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Repair;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>
/// Applies seeded sequences of writes, deletions, outages, corruption, drains and code changes, with partial background work in between. Every
/// object must stay readable, and the pool must end with exactly the shards that it needs.
/// </summary>
public sealed class PoolModelTests : PoolTest
{
    private static readonly string[] Topologies = ["........", "aabbccdd", "abcde", "aaabbbcc"];
    private static readonly string[] Codes = ["1+2", "2+2", "3+2", "4+2"];

    public static TheoryData<int> Seeds =>
        [
            .. Enumerable.Range(
                1,
                int.TryParse(
                    Environment.GetEnvironmentVariable("BLEEPSTORE_POOL_SEEDS"),
                    CultureInfo.InvariantCulture,
                    out var count
                )
                    ? count
                    : 12
            ),
        ];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task No_sequence_of_faults_within_the_tolerance_loses_data_or_leaves_shards_behind(int seed)
    {
        var random = new Random(seed);
        await StartAsync(Topologies[seed % Topologies.Length], "2+2");
        var uncommitted = new List<StoredBlob>();
        for (var step = 0; step < 60; step++)
        {
            await StepAsync(random, uncommitted);
            await ShouldReadAllAsync();
        }

        Disks.Where(IsInUse).ToList().ForEach(disk => SetOnline(disk, isOnline: true));
        foreach (var blob in uncommitted)
        {
            await CommitLateAsync(blob);
        }

        await WaitOutTimeoutAsync();
        await new ShardReleaser(Pool.Context, Pool.Damage, _ => ValueTask.FromResult(true)).FindSurplusAsync(
            Cancellation
        );
        await SettleAsync();
        await ShouldBeFullyRedundantAsync();
    }

    private bool IsInUse(MemoryDisk disk) => Pool.Context.Layout.Map.Find(disk.Id) is { IsGone: false };

    private bool IsMember(MemoryDisk disk) => Pool.Context.Layout.Map.Find(disk.Id)!.IsMember;

    private async Task StepAsync(Random random, List<StoredBlob> uncommitted)
    {
        var disks = Disks.FindAll(IsInUse);
        var disk = disks[random.Next(disks.Count)];
        var key = Keys.Count == 0 ? null : Keys.ElementAt(random.Next(Keys.Count));
        switch (random.Next(13))
        {
            case 0 or 1 when Keys.Count < 8:
                var blob = await WriteAsync(
                    random.Next(2) == 0 ? Small : ErasureCode.ReplicationThreshold + random.Next(1, 9)
                );
                uncommitted.Add(blob);
                break;
            case 2 or 3 when uncommitted.Count > 0:
                await CommitLateAsync(uncommitted[0]);
                uncommitted.RemoveAt(0);
                break;
            case 4 when key is not null:
                await DeleteAsync(key);
                break;
            case 5:
                // Every write survives the loss of one disk, so one may be offline at a time.
                disks.ForEach(other => SetOnline(other, other != disk || !disk.Status.IsOnline));
                break;
            case 6
                when key is not null
                    && await PlacementAsync(key) is var placement
                    && placement.Slots.All(slot => slot.IsConfirmed)
                    && placement.Code.Parity == 2:
                var (holder, shard) = await ShardAsync(key, random.Next(placement.Slots.Length));
                if (holder.Status.IsOnline)
                {
                    holder.Corrupt(shard, 1);
                    (await Pool.Verifier.VerifyAsync(await CurrentAsync(key), Cancellation)).Damaged.ShouldBe(1);
                }

                break;
            case 7 when disks.Count(other => !IsMember(other)) < 2 || !IsMember(disk):
                await ToggleDrainAsync(disk);
                break;
            case 8:
                await StartAsync(
                    "",
                    Codes[
                        random.Next(
                            Pool.Status.Disks.Count(report => report.State == DiskState.Active) >= 6 ? Codes.Length : 1
                        )
                    ]
                );
                break;
            case 9:
                Clock.Advance(TimeSpan.FromMinutes(20));
                break;
            case 10 when key is not null:
                var id = (await CurrentAsync(key)).Id;
                Catalog.BeforeRelocation(async () => await Worker.RunOnceAsync(Cancellation));
                await Pool.Repairer.RepairAsync(id, Cancellation);
                Catalog.BeforeRelocation(() => Task.CompletedTask);
                break;
            default:
                await Worker.RunOnceAsync(Cancellation);
                break;
        }
    }

    private async Task CommitLateAsync(StoredBlob blob)
    {
        var layout = Pool.Context.Layout;
        if (layout.PlacementOf(blob).Slots.All(slot => slot.IsMissing || layout.FindEntry(slot.Disk)!.IsOpen))
        {
            await CommitAsync(blob.Id.ToString(), blob);
            return;
        }

        await Should.ThrowAsync<MetadataUnavailableException>(() => CommitAsync(blob.Id.ToString(), blob));
        await Pool.DeleteAsync(blob, Cancellation);
    }

    private async Task ToggleDrainAsync(MemoryDisk disk)
    {
        try
        {
            await (
                IsMember(disk)
                    ? Pool.Admin.DrainAsync(disk.Id, Cancellation).AsTask()
                    : Pool.Admin.ActivateAsync(disk.Id, Cancellation).AsTask()
            );
        }
        catch (PoolChangeException e)
        {
            e.Message.ShouldMatch("too few disks|offline|would survive");
        }
    }
}

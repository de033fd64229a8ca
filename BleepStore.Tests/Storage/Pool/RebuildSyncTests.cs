using BleepStore.Storage.Local;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>Many rebuilt shards wait for their syncs together, and none counts before its sync has ended.</summary>
public sealed class RebuildSyncTests : PoolTest
{
    private const int Tiny = 100;
    private const int Waiting = LocalObjectStorage.MaxConcurrentReplacements;

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_shard_that_waits_for_its_sync_makes_room_for_the_next_but_is_not_recorded()
    {
        await StartAsync("...", "1+1");
        await SettleAsync();
        while (Disks[0].Shards.Count < Waiting + 10)
        {
            await PutAsync($"k{Keys.Count}", Tiny);
        }

        var before = await CountRecordedAsync();
        SetOnline(Disks[0], isOnline: false);
        await Pool.Admin.FailAsync(Disks[0].Id, Cancellation);
        Disks.ForEach(disk => disk.Hang(Tiny));

        var settling = SettleAsync();
        await TestTimeout.UntilAsync(() => Disks.Sum(disk => disk.Hung) >= Waiting);

        Disks.Sum(disk => disk.Hung).ShouldBe(Waiting);
        await TestTimeout.UntilAsync(() => Disks.Sum(disk => disk.Active) == Waiting, "the source shards to be closed");
        (await CountRecordedAsync()).ShouldBe(before);
        Disks.ForEach(disk => disk.Resume());
        await settling;
        await ShouldBeFullyRedundantAsync();
    }

    private async Task<int> CountRecordedAsync()
    {
        var shards = 0;
        foreach (var key in Keys)
        {
            shards += (await PlacementAsync(key)).Slots.Count(slot => !slot.IsMissing && slot.Disk != Disks[0].Id);
        }

        return shards;
    }
}

using System.IO.Pipelines;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Storage;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Repair;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>A disk is drained only when no writer can still make an object depend on it.</summary>
public sealed class DrainFenceTests : PoolTest
{
    private DiskState State => Pool.Status.Disks.Single(report => report.Id == Disks[0].Id).State;

    [Fact]
    public async Task A_drain_waits_for_an_upload_that_has_not_sent_its_data_yet()
    {
        await StartAsync("...");
        var (body, id) = (new Pipe(), NextId());
        var upload = Pool.WriteAsync(new BlobAddress("", "", id), body.Reader.AsStream(), Small, Cancellation).AsTask();

        await DrainAsync();
        State.ShouldBe(DiskState.Draining);
        (await MoveObstacles.ListAsync(Pool.Context, Cancellation))
            .ShouldHaveSingleItem()
            .ShouldContain("waiting for uploads");

        await body.Writer.WriteAsync(TestBytes.Make(Small, (long)id.Sequence), Cancellation);
        await body.Writer.CompleteAsync();
        var blob = await upload;
        await SettleAsync();
        await CommitAsync("k", blob);
        await SettleAsync();
        Clock.Advance(TimeSpan.FromSeconds(5));
        await SettleAsync();

        State.ShouldBe(DiskState.Drained);
        Disks[0].Shards.ShouldBeEmpty();
        await ShouldBeFullyRedundantAsync();
    }

    [Fact]
    public async Task A_write_is_rejected_after_its_disk_was_drained_and_accepted_if_the_disk_is_used_again()
    {
        await StartAsync("...");
        var late = await WriteAsync(Small);
        await DrainAsync();
        State.ShouldBe(DiskState.Drained);

        await Should.ThrowAsync<MetadataUnavailableException>(() => CommitAsync("k", late));

        await Pool.Admin.ActivateAsync(Disks[0].Id, Cancellation);
        await CommitAsync("k", late);
        await SettleAsync();
        await ShouldBeFullyRedundantAsync();
    }

    [Fact]
    public async Task A_write_that_commits_just_before_the_disk_is_sealed_is_moved_first()
    {
        await StartAsync("...");
        var late = await WriteAsync(Small);
        AddDisk();
        await Pool.Admin.DrainAsync(Disks[0].Id, Cancellation);
        await new PoolSurvey(Pool.Context).RunStepAsync(Cancellation);
        Catalog.BeforeMapUpdate(() => CommitAsync("k", late));

        await Pool.Supervisor.CompleteDrainsAsync(Cancellation);

        State.ShouldBe(DiskState.Draining);
        await SettleAsync();
        State.ShouldBe(DiskState.Drained);
        await ShouldBeFullyRedundantAsync();
    }

    [Fact]
    public async Task A_disk_is_not_called_drained_if_it_is_used_again_after_the_last_check()
    {
        await StartAsync("...");
        var late = await WriteAsync(Small);
        AddDisk();
        await Pool.Admin.DrainAsync(Disks[0].Id, Cancellation);
        await new PoolSurvey(Pool.Context).RunStepAsync(Cancellation);

        // The first update seals the disk, and the second one ends the drain.
        Catalog.BeforeMapUpdate(() =>
        {
            Catalog.BeforeMapUpdate(async () =>
            {
                await Pool.Admin.ActivateAsync(Disks[0].Id, Cancellation);
                await CommitAsync("k", late);
            });
            return Task.CompletedTask;
        });
        await Pool.Supervisor.CompleteDrainsAsync(Cancellation);

        State.ShouldBe(DiskState.Active);
    }

    [Fact]
    public async Task A_write_that_is_still_in_the_write_queue_is_moved()
    {
        await StartAsync("...");
        var blob = await WriteAsync(Small);
        var segment = new Segment(
            SegmentKind.Blob,
            blob.Id.Value,
            blob.Backend,
            blob.Locator,
            blob.Length,
            blob.StoredLength
        );
        await ExecuteAsync(
            new EnqueueWrite
            {
                Time = Now(),
                Id = new byte[16],
                Write = Put("k", Small, "etag", segment),
            }
        );

        await DrainAsync();

        State.ShouldBe(DiskState.Drained);
        (await PlacementAsync("k")).Slots.ShouldAllBe(slot => slot.IsConfirmed && slot.Disk != Disks[0].Id);
    }

    [Fact]
    public async Task A_repair_cannot_move_a_shard_to_a_disk_that_was_drained_meanwhile()
    {
        await StartAsync("...");
        var blob = await PutAsync("k", Small);
        var target = AddDisk();
        await Pool.Context.RefreshAsync(Cancellation);
        Catalog.BeforeRelocation(async () =>
        {
            await Pool.Admin.DrainAsync(target.Id, Cancellation);
            await SettleAsync();
        });

        (await Pool.Repairer.MoveAsync(blob, Disks[0].Id, target, Cancellation)).ShouldBeFalse();

        await SettleAsync();
        target.Shards.ShouldBeEmpty();
        await ShouldBeFullyRedundantAsync();
    }

    [Fact]
    public async Task A_write_is_rejected_after_the_node_of_one_of_its_shards_was_removed()
    {
        await StartAsync("abc");
        var late = await WriteAsync(Small);
        RemoveNode("c");
        await Pool.Supervisor.OnRemovedAsync("c", Cancellation);

        await Should.ThrowAsync<MetadataUnavailableException>(() => CommitAsync("k", late));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_node_is_not_drained_while_another_node_writes_to_it_or_has_not_seen_the_drain(bool isWriting)
    {
        await StartAsync("abcd");
        PeerWrites =
        [
            (
                "c",
                isWriting
                    ? WriteReport.None with
                    {
                        Disks = [Disks[0].Id],
                    }
                    : new WriteReport(Pool.Context.Layout.Map.Epoch, [])
            ),
        ];
        await Pool.Admin.DrainNodeAsync("a", Cancellation);
        await SettleAsync();
        (await Pool.Admin.DrainNodeAsync("a", Cancellation)).ShouldBeFalse();

        PeerWrites = [("c", new WriteReport(Pool.Context.Layout.Map.Epoch, []))];
        await SettleAsync();

        (await Pool.Admin.DrainNodeAsync("a", Cancellation)).ShouldBeTrue();
    }

    [Fact]
    public async Task A_disk_that_was_recorded_as_drained_too_soon_still_counts_as_draining()
    {
        await StartAsync("abcd");
        PeerWrites = [("c", WriteReport.None with { Disks = [Disks[0].Id] })];
        await Pool.Admin.DrainAsync(Disks[0].Id, new(IsDryRun: false, IsForced: true), Cancellation);
        await SettleAsync();
        Pool.Context.Layout.FindEntry(Disks[0].Id)!.State.ShouldBe(DiskState.Draining);

        // The leader of an earlier release may have left this state.
        await Pool.Context.UpdateAsync(
            map => map.With(map.Find(Disks[0].Id)! with { State = DiskState.Drained }),
            Cancellation
        );

        State.ShouldBe(DiskState.Draining);
        (await MoveObstacles.ListAsync(Pool.Context, Cancellation))
            .ShouldHaveSingleItem()
            .ShouldContain("waiting for uploads that began before it");
    }

    private async Task DrainAsync()
    {
        AddDisk();
        await Pool.Admin.DrainAsync(Disks[0].Id, Cancellation);
        await SettleAsync();
    }
}

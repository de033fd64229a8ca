using BleepStore.Maintenance.Background;
using BleepStore.Metadata.Records;
using BleepStore.Storage.Memory;
using BleepStore.Tests.Storage.Local;

namespace BleepStore.Tests.Maintenance.Background;

/// <summary>Only a standalone server's own disks get large batches, each of which follows one check of the ownership.</summary>
public sealed class GarbageBatchesTests
{
    private const int Small = GarbageBatches.RowsPerCommand;

    [Fact]
    public async Task Own_disks_get_one_large_batch_but_tiers_uploads_and_commands_stay_small()
    {
        await using var store = new LocalStore();
        var batches = new GarbageBatches(isShared: false, store.Storage);
        var local = Rows(200, "local");
        List<GarbageEntry> others = [.. Rows(60, Segment.TierPrefix + "cold"), .. Rows(40, backend: null)];

        var split = batches.Split([.. others, .. local]).ToArray();

        batches.Size.ShouldBe(GarbageBatches.LocalRows);
        split.Select(batch => batch.Count).ShouldBe([200, Small, Small, 4]);
        split[0].ShouldBe(local);
        split[1..].SelectMany(batch => batch).ShouldBe(others);
        batches.SplitCommands(local).Select(rows => rows.Length).ShouldBe([Small, Small, Small, Small, 8]);
    }

    [Fact]
    public async Task Any_other_backend_of_a_standalone_server_keeps_small_batches()
    {
        await using var storage = new MemoryObjectStorage();
        var batches = new GarbageBatches(isShared: false, storage);

        batches.OnRead(Small, nodes: 1);

        batches.Size.ShouldBe(Small);
    }

    [Fact]
    public async Task The_batches_of_a_shared_store_grow_only_with_a_backlog_and_are_not_divided()
    {
        await using var store = new LocalStore();
        var batches = new GarbageBatches(isShared: true, store.Storage);
        batches.Size.ShouldBe(Small);

        batches.OnRead(Small, nodes: 3);

        batches.Size.ShouldBe(4 * Small);
        batches.Split(Rows(batches.Size, backend: null)).ShouldHaveSingleItem();
        batches.SplitCommands(Rows(batches.Size, "local")).ShouldHaveSingleItem();
        batches.OnRead(1, nodes: 3);
        batches.Size.ShouldBe(Small);
    }

    private static List<GarbageEntry> Rows(int count, string? backend) =>
        [.. Enumerable.Range(1, count).Select(number => Row(number, backend))];

    private static GarbageEntry Row(int number, string? backend) =>
        backend is null
            ? new(number, 0, GarbageKind.Upload, UploadId: "upload")
            : new(number, 0, GarbageKind.Segment, new Segment(SegmentKind.Blob, (UInt128)number, backend, "", 1, 1));
}

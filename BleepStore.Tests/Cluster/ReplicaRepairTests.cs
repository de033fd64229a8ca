using BleepStore.Api.Maintenance.Integrity;
using BleepStore.Api.Rules.Content;
using BleepStore.Cluster.Blobs;
using BleepStore.Cluster.Peers;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Memory;
using BleepStore.Metadata.Records;
using BleepStore.Storage;
using BleepStore.Tests.Storage;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Cluster;

/// <summary>Reads and repairs never reduce redundancy, and recover every byte that is intact in any replica.</summary>
public sealed class ReplicaRepairTests : IAsyncDisposable
{
    private const int Frame = 64 * 1024;
    private const int Frames = 24;
    private const int Length = (Frames * Frame) - 1000;

    private readonly MemoryMetadataStore _metadata = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _loops = [];
    private StorageNodes _nodes = null!;
    private StoredBlob _blob;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_loops).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _nodes.DisposeAsync();
        await _metadata.DisposeAsync();
        _stop.Dispose();
    }

    [Fact]
    public async Task A_blob_is_read_and_repaired_when_each_frame_is_intact_in_only_one_replica()
    {
        await StartAsync();
        for (var frame = 0; frame < Frames; frame++)
        {
            Corrupt(frame % 3, frame);
            Corrupt((frame + 1) % 3, frame);
        }

        (await ReadAsync(node: 0, offset: 0)).ShouldBe(TestBytes.Make(Length));
        (await ReadAsync(node: 1, offset: Length - 200_000)).ShouldBe(TestBytes.Make(Length)[^200_000..]);

        // Node 2 learned of its corruption from its peers' reads.
        foreach (var (node, storage) in _nodes.Storages.Index())
        {
            storage.Healer.Pending.ShouldBe(1);
            await TestTimeout.UntilAsync(() => storage.Healer.HealPendingAsync(Token));
            (storage.Healer.Pending, storage.Healer.Replaced).ShouldBe((0, 1));
            await ShouldBeIntactAsync(node);
        }
    }

    [Fact]
    public async Task A_corrupt_replica_is_kept_and_reported_across_restarts_until_a_peer_can_replace_it()
    {
        await StartAsync();
        Corrupt(node: 0, frame: 3);
        Corrupt(node: 1, frame: 3);
        var before = await File.ReadAllBytesAsync(FileOn(0), Token);
        await StopAsync(2);

        (await HealAsync(0)).ShouldBe(HealOutcome.Deferred);
        (await File.ReadAllBytesAsync(FileOn(0), Token)).ShouldBe(before);

        await StopAsync(0);
        var restarted = await _nodes.StartAsync(0, _nodes.Stores[0]);
        restarted.Healer.Pending.ShouldBe(1);
        await _nodes.StartAsync(2, _nodes.Stores[2]);
        (await restarted.Healer.HealPendingAsync(Token)).ShouldBeTrue();
        await ShouldBeIntactAsync(0);
    }

    [Fact]
    public async Task Replicas_that_cannot_be_repaired_stay_until_the_blob_is_deleted()
    {
        await StartAsync();
        for (var node = 0; node < 3; node++)
        {
            Corrupt(node, frame: 0);
        }

        (await HealAsync(0)).ShouldBe(HealOutcome.NoSource);
        _nodes.Stores.ShouldAllBe(store => File.Exists(store.FileOf(_blob)));
        File.Delete(FileOn(1));
        await Should.ThrowAsync<BlobCorruptException>(() => ReadAsync(node: 1, offset: 0));

        await _nodes.Storages[1].DeleteAsync(_blob, Token);
        (await _nodes.Storages[0].Healer.HealPendingAsync(Token)).ShouldBeTrue();
        _nodes.Storages[0].Healer.Pending.ShouldBe(0);
    }

    [Fact]
    public async Task A_blob_that_is_corrupt_on_every_node_counts_as_lost()
    {
        await StartAsync();
        for (var node = 0; node < 3; node++)
        {
            Corrupt(node, frame: 0);
        }

        await HealAsync(0);
        _loops.Add(_nodes.Storages[0].Healer.RunAsync(_metadata, _stop.Token));

        await TestTimeout.UntilAsync(() => _nodes.Storages[0].Repair.LostBlobs == 1);
    }

    [Fact]
    public async Task A_deleted_blob_is_not_copied_back_from_a_node_that_missed_the_deletion()
    {
        await StartAsync();
        await DeleteWithoutNodeZeroAsync();
        var repair = RunRepair(1);

        await TestTimeout.UntilAsync(() => !repair.IsIncomplete);

        File.Exists(FileOn(1)).ShouldBeFalse();
    }

    [Fact]
    public async Task A_corrupt_replica_of_a_deleted_blob_does_not_keep_the_node_degraded()
    {
        await StartAsync();
        await DeleteWithoutNodeZeroAsync();
        Corrupt(node: 0, frame: 0);
        var healer = _nodes.Storages[0].Healer;
        (await HealAsync(0), healer.Pending).ShouldBe((HealOutcome.NoSource, 1));

        _loops.Add(healer.RunAsync(_metadata, _stop.Token));

        await TestTimeout.UntilAsync(() => healer.Pending == 0);
        File.Exists(FileOn(0)).ShouldBeTrue("only garbage collection deletes the file");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Truncated_replicas_are_rebuilt_from_the_remaining_one(int truncatedPeer)
    {
        await StartAsync();
        await File.WriteAllBytesAsync(FileOn(0), [], Token);
        await File.WriteAllBytesAsync(FileOn(truncatedPeer), TestBytes.Make(Frame), Token);

        (await HealAsync(0)).ShouldBe(HealOutcome.Replaced);
        await ShouldBeIntactAsync(0);
    }

    [Fact]
    public async Task A_peer_without_its_disk_confirms_neither_absence_nor_deletion()
    {
        await StartAsync();
        File.Delete(FileOn(0));
        File.Delete(FileOn(1));
        var root = _nodes.Stores[2].Root;
        Directory.Move(root, root + ".unmounted");
        using var peer = new PeerClient(_nodes.Peers[2], _nodes.Certificates, TimeProvider.System);

        (await HealAsync(0)).ShouldBe(HealOutcome.Deferred);
        await Should.ThrowAsync<HttpRequestException>(() => peer.OpenAsync(_blob, 0, 1, ignoreCooldown: true, Token));
        await Should.ThrowAsync<HttpRequestException>(() => peer.DeleteAsync(_blob, Token));

        Directory.Move(root + ".unmounted", root);
        (await HealAsync(0)).ShouldBe(HealOutcome.Fetched);
    }

    [Fact]
    public async Task A_surplus_replica_is_kept_while_an_assigned_one_is_corrupt()
    {
        await StartAsync(count: 4);
        var surplus = _nodes.Storages.FindIndex(storage => !storage.IsAssigned(_blob.Id));
        var corrupt = (surplus + 1) % 4;
        Corrupt(corrupt, frame: 0);
        var repair = RunRepair(surplus);

        await TestTimeout.UntilAsync(() => !repair.IsIncomplete);
        await ShouldBeIntactAsync(surplus);

        await HealAsync(corrupt);
        repair.RequestPass();
        await TestTimeout.UntilAsync(() => !File.Exists(FileOn(surplus)));
    }

    [Fact]
    public async Task A_node_with_the_only_intact_replica_leaves_after_the_others_are_repaired()
    {
        await StartAsync();
        foreach (var node in (int[])[0, 1])
        {
            Corrupt(node, frame: 5);
            RunRepair(node);
        }

        await TestTimeout.UntilAsync(async () => (await _nodes.Storages[0].FindIncompleteAsync(_nodes.Peers[2], Token)).IsEmpty);
        await ShouldBeIntactAsync(0);
        await ShouldBeIntactAsync(1);
    }

    [Fact]
    public async Task A_node_that_restarts_during_a_removal_still_verifies_its_replicas()
    {
        await StartAsync();
        Corrupt(node: 1, frame: 5);
        (await _nodes.Storages[0].FindIncompleteAsync(_nodes.Peers[2], Token)).ShouldContain("n1");
        await StopAsync(1);
        var restarted = await _nodes.StartAsync(1, _nodes.Stores[1]);
        restarted.Repair.RequestPass();
        _loops.Add(restarted.Repair.RunAsync(_metadata, _stop.Token));
        RunRepair(0);

        await TestTimeout.UntilAsync(async () => (await _nodes.Storages[0].FindIncompleteAsync(_nodes.Peers[2], Token)).IsEmpty);
        await ShouldBeIntactAsync(1);
    }

    [Fact]
    public async Task An_abandoned_removal_stops_verifying_and_starts_over_when_rerun()
    {
        var time = new FakeTimeProvider();
        await StartAsync(time: time);
        (await _nodes.Storages[0].FindIncompleteAsync(_nodes.Peers[2], Token)).Length.ShouldBe(2);
        foreach (var node in (int[])[0, 1])
        {
            var repair = RunRepair(node);
            await TestTimeout.UntilAsync(() => !repair.IsIncomplete);
            Corrupt(node, frame: 5);
            repair.RequestPass();
            await TestTimeout.UntilAsync(() => !repair.IsIncomplete);
            _nodes.Storages[node].Healer.Replaced.ShouldBe(0, "later passes do not read the replicas");
        }

        time.Advance(TimeSpan.FromHours(1));
        _nodes.Storages[1].Repair.LeavingNodeId.ShouldBeEmpty();

        await TestTimeout.UntilAsync(async () => (await _nodes.Storages[0].FindIncompleteAsync(_nodes.Peers[2], Token)).IsEmpty);
        await ShouldBeIntactAsync(0);
        await ShouldBeIntactAsync(1);
    }

    [Fact]
    public async Task Repair_continues_past_a_replica_that_cannot_be_written()
    {
        await StartAsync();
        var (storage, missing) = (_nodes.Storages[0], FileOn(0));
        File.Delete(missing);

        // A directory in place of the temporary file fails every write of this blob.
        var blocked = Path.Join(_nodes.Stores[0].Root, ".tmp", _blob.Id.ToString());
        Directory.CreateDirectory(blocked);
        (await HealAsync(0)).ShouldBe(HealOutcome.Deferred);
        _blob = await _nodes.Stores[1].Storage.WriteAsync(new BlobAddress("", "", new BlobId(0, 1, 2)), new TestSource(Length), Length, Token);
        await CommitAsync();

        RunRepair(0);
        await TestTimeout.UntilAsync(() => storage.Healer.Fetched == 1);
        await ShouldBeIntactAsync(0);
        storage.IsRepairing.ShouldBeTrue();

        Directory.Delete(blocked);
        storage.Repair.RequestPass();
        await TestTimeout.UntilAsync(() => File.Exists(missing) && !storage.IsRepairing);
    }

    [Fact]
    public async Task A_corrupt_replica_stays_pending_when_its_entry_cannot_be_written()
    {
        await StartAsync(count: 1);
        using var directory = new TemporaryDirectory();
        var corrupt = new CorruptReplicas(directory.Path, NullLogger.Instance);
        Directory.CreateDirectory(directory.Join(_blob.Id.ToString()));

        corrupt.Add(_blob.Id, new IOException("Bad sector."));
        (corrupt.Count, corrupt.List().Single()).ShouldBe((1, _blob.Id));

        corrupt.Remove(_blob.Id);
        corrupt.Count.ShouldBe(0);
    }

    [Fact]
    public async Task A_peer_that_missed_a_write_is_notified_without_another_write()
    {
        await StartAsync();
        var (writer, repair) = (_nodes.Storages[0], RunRepair(2));
        _loops.Add(writer.MissedWrites.RunAsync(_stop.Token));
        await TestTimeout.UntilAsync(() => writer.MissedWrites.Unnotified.IsEmpty && !repair.IsIncomplete);
        var temporary = Path.Join(_nodes.Stores[2].Root, ".tmp");
        Directory.Delete(temporary);

        _blob = await writer.WriteAsync(new BlobAddress("", "", new BlobId(0, 1, 2)), new TestSource(5000), 5000, Token);
        await CommitAsync();
        await TestTimeout.UntilAsync(() => writer.MissedWrites.Unnotified.Contains("n2") || repair.IsIncomplete);
        Directory.CreateDirectory(temporary);

        await TestTimeout.UntilAsync(() => File.Exists(FileOn(2)));
    }

    private async Task StartAsync(int count = 3, TimeProvider? time = null)
    {
        _nodes = new StorageNodes(count, time);
        await _nodes.StartAllAsync();
        foreach (var store in _nodes.Stores)
        {
            _blob = await store.Storage.WriteAsync(new BlobAddress("", "", new BlobId(0, 1, 1)), new TestSource(Length), Length, Token);
        }

        var bucket = new BucketRecord { Name = "bucket", Region = "us-east-1", OwnerId = "owner", Acl = new AccessControlList("owner", []) };
        await _metadata.ExecuteAsync(new CreateBucket { Time = DateTimeOffset.UnixEpoch, Bucket = bucket }, Token);
        await CommitAsync();
    }

    private async Task CommitAsync()
    {
        var bucket = (await _metadata.FindBucketAsync("bucket", Token))!;
        var segment = new Segment(SegmentKind.Blob, _blob.Id.Value, _blob.Backend, _blob.Locator, _blob.Length, _blob.StoredLength);
        var record = new ObjectRecord { Key = _blob.Id.ToString(), Size = _blob.Length, ETag = "etag", Acl = bucket.Acl, Segments = [segment] };
        await _metadata.ExecuteAsync(new PutObject { Time = DateTimeOffset.UnixEpoch, Bucket = bucket.Name, BucketId = bucket.BucketId, Object = record }, Token);
    }

    private async Task DeleteWithoutNodeZeroAsync()
    {
        var bucket = (await _metadata.FindBucketAsync("bucket", Token))!;
        var command = new DeleteObjects { Time = DateTimeOffset.UnixEpoch, Bucket = bucket.Name, BucketId = bucket.BucketId, Keys = [new(_blob.Id.ToString())] };
        await _metadata.ExecuteAsync(command, Token);
        File.Delete(FileOn(1));
        File.Delete(FileOn(2));
    }

    private async Task StopAsync(int node)
    {
        await _nodes.Storages[node].DisposeAsync();
        await _nodes.Stores[node].RestartAsync();
    }

    private BlobRepair RunRepair(int node)
    {
        _loops.Add(_nodes.Storages[node].Repair.RunAsync(_metadata, _stop.Token));
        return _nodes.Storages[node].Repair;
    }

    private string FileOn(int node) => _nodes.Stores[node].FileOf(_blob);

    private void Corrupt(int node, int frame) => InProcessCluster.FlipBit(FileOn(node), (frame * Frame) + 5);

    private Task<HealOutcome> HealAsync(int node) => _nodes.Storages[node].Healer.HealAsync(_blob.Id, isRequired: true, onRead: null, Token);

    private async Task ShouldBeIntactAsync(int node) => (await _nodes.Stores[node].ReadAsync(_blob, 0, Length)).AsSpan().SequenceEqual(TestBytes.Make(Length)).ShouldBeTrue();

    private async Task<byte[]> ReadAsync(int node, int offset)
    {
        await using var content = (await _nodes.Storages[node].OpenAsync(_blob, offset, Length - offset, Token)).ShouldNotBeNull();
        using var bytes = new MemoryStream();
        await content.CopyToAsync(bytes, 4 * Frame, Token);
        return bytes.ToArray();
    }
}

using System.Collections.Immutable;
using BleepStore.Cluster;
using BleepStore.Cluster.Blobs;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Memory;
using BleepStore.Metadata.Records;
using BleepStore.Storage;
using BleepStore.Tests.Storage;
using BleepStore.Tests.Storage.Local;

namespace BleepStore.Tests.Cluster;

/// <summary>In a cluster of five each blob lies on three machines, also after one was lost or taken out.</summary>
[Slow]
public sealed class BlobPlacementTests : IAsyncDisposable
{
    private const int Machines = 5;
    private const int Blobs = 40;
    private const string Bucket = "bucket";

    private static readonly ImmutableArray<string> Names = [.. Enumerable.Range(0, Machines).Select(machine => $"n{machine}")];

    private static readonly BlobId[] Ids = [.. Enumerable.Range(0, 5000).Select(i => new BlobId(0, 1, (ulong)i))];

    private readonly StorageNodes _machines = new(Machines);
    private readonly MemoryMetadataStore _metadata = new();
    private readonly CancellationTokenSource _ended = new();
    private readonly List<Task> _repairs = [];

    private List<LocalStore> Stores => _machines.Stores;

    private List<ReplicatedObjectStorage> Storages => _machines.Storages;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        foreach (var repair in _repairs)
            await repair.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _machines.DisposeAsync();
        await _metadata.DisposeAsync();
        _ended.Dispose();
    }

    [Fact]
    public void Places_are_shared_fairly_and_stay_when_others_go()
    {
        // For ever, or blobs would be looked for where they are not.
        var machines = InZones(null, null, null, null, null);
        BlobPlacement.Rank(new BlobId(1, 2, 3), machines, static machine => machine).Select(machine => machine.Id).ShouldBe(["n0", "n1", "n3", "n2", "n4"]);

        foreach (var name in Names)
        {
            Ids.Count(id => BlobPlacement.IsAssignedTo(id, name, machines)).ShouldBeInRange(2800, 3200);
            Ids.ShouldAllBe(id => !BlobPlacement.IsAssignedTo(id, name, machines) || name == "n4" || BlobPlacement.IsAssignedTo(id, name, machines.RemoveAt(4)));
        }
    }

    [Fact]
    public void Places_lie_in_as_many_zones_as_there_are()
    {
        foreach (var id in Ids)
        {
            ZonesOf(id, InZones("a", "a", "b", "b", "c")).ShouldBe(["a", "b", "c"]);
            ZonesOf(id, InZones("a", "a", "a", "a", "b")).ShouldBe(["a", "b"]);
            ZonesOf(id, InZones("a", "a", "a", "a", "a")).ShouldBe(["a"]);
        }

        // The only one of its zone has a copy of everything; the others keep what they have when it goes.
        var machines = InZones("a", "a", "b", "b", "c");
        Ids.ShouldAllBe(id => BlobPlacement.IsAssignedTo(id, "n4", machines));
        Ids.Count(id => BlobPlacement.IsAssignedTo(id, "n0", machines)).ShouldBeInRange(2300, 2700);
        Ids.ShouldAllBe(id => !BlobPlacement.IsAssignedTo(id, "n0", machines) || BlobPlacement.IsAssignedTo(id, "n0", machines.RemoveAt(4)));
    }

    [Fact]
    public async Task Each_blob_lies_on_three_machines_and_is_read_through_all()
    {
        await StartAsync();
        var blobs = await WriteAsync(first: 0);

        await TestTimeout.UntilAsync(() => blobs.All(blob => CountCopies(blob) == BlobPlacement.ReplicaCount));
        foreach (var blob in blobs)
        {
            foreach (var machine in Storages)
                await ShouldReadAsync(machine, blob);
        }
    }

    [Fact]
    public async Task The_share_of_a_machine_that_leaves_or_is_lost_goes_to_the_others()
    {
        await StartAsync();
        var blobs = await WriteAsync(first: 0);
        await TestTimeout.UntilAsync(() => blobs.All(blob => CountCopies(blob) == BlobPlacement.ReplicaCount));

        // One is taken out: the others have three copies of everything before it goes.
        await TestTimeout.UntilAsync(async () => (await Storages[0].FindIncompleteAsync(_machines.Peers[4], Token)).IsEmpty);
        blobs.ShouldAllBe(blob => CountCopies(blob, 4) == BlobPlacement.ReplicaCount);
        UseAll(4);

        // Another one dies, and is known to be there until somebody takes it out: writes go on.
        await Storages[3].DisposeAsync();
        blobs.AddRange(await WriteAsync(first: Blobs, 3, 4));
        blobs.ShouldAllBe(blob => CountCopies(blob, 3, 4) >= 2);
        foreach (var machine in Storages[..3])
        {
            var pass = machine.Repair.RequestPass();
            await TestTimeout.UntilAsync(() => machine.Repair.CompletedPass >= pass);
        }

        UseAll(3, 4);
        await TestTimeout.UntilAsync(() => blobs.All(blob => CountCopies(blob, 3, 4) == 3));
        foreach (var blob in blobs)
            await ShouldReadAsync(Storages[1], blob);
    }

    [Fact]
    public async Task A_blob_that_only_a_machine_has_that_is_away_does_not_keep_others_from_coming()
    {
        await StartAsync();
        var blobs = await WriteAsync(first: 0);
        await TestTimeout.UntilAsync(() => blobs.All(blob => CountCopies(blob) == BlobPlacement.ReplicaCount));
        var lacking = blobs.SkipWhile(blob => !IsKeptBy(blob, 0) || !IsKeptBy(blob, 4)).Where(blob => IsKeptBy(blob, 0)).ToArray();
        lacking.Length.ShouldBeGreaterThan(5);

        await Storages[4].DisposeAsync();
        foreach (var blob in lacking)
            File.Delete(Stores[0].FileOf(blob));
        foreach (var store in Stores[1..4].Where(store => File.Exists(store.FileOf(lacking[0]))))
            File.Delete(store.FileOf(lacking[0]));
        var pass = Storages[0].Repair.RequestPass();

        await TestTimeout.UntilAsync(() => lacking[1..].All(blob => File.Exists(Stores[0].FileOf(blob))));
        Storages[0].Repair.CompletedPass.ShouldBeLessThan(pass);

        bool IsKeptBy(StoredBlob blob, int machine) => BlobPlacement.IsAssignedTo(blob.Id, Names[machine], [.. _machines.Peers]);
    }

    [Fact]
    public async Task A_machine_that_died_can_be_taken_out_though_objects_were_deleted_since()
    {
        await StartAsync();
        var blobs = await WriteAsync(first: 0);
        await TestTimeout.UntilAsync(() => blobs.All(blob => CountCopies(blob) == BlobPlacement.ReplicaCount));
        await Storages[4].DisposeAsync();
        var bucket = (await _metadata.FindBucketAsync(Bucket, Token))!.BucketId;
        await _metadata.ExecuteAsync(new DeleteObjects { Time = TimeProvider.System.GetUtcNow(), Bucket = Bucket, BucketId = bucket, Keys = [.. Enumerable.Range(0, Blobs / 2).Select(i => new ObjectToDelete($"{i}"))] }, Token);
        foreach (var blob in blobs[..(Blobs / 2)])
            await Should.ThrowAsync<StorageUnavailableException>(async () => await Storages[0].DeleteAsync(blob, Token));
        blobs[..(Blobs / 2)].ShouldAllBe(blob => CountCopies(blob, 4) == 0);

        await TestTimeout.UntilAsync(async () => (await Storages[0].FindIncompleteAsync(_machines.Peers[4], Token)).IsEmpty);
        blobs[(Blobs / 2)..].ShouldAllBe(blob => CountCopies(blob, 4) == BlobPlacement.ReplicaCount);
    }

    [Fact]
    public async Task A_referenced_blob_that_no_node_has_is_reported_as_lost()
    {
        await StartAsync();
        var blobs = await WriteAsync(first: 0);
        await TestTimeout.UntilAsync(() => blobs.All(blob => CountCopies(blob) == BlobPlacement.ReplicaCount));
        var lost = blobs.First(blob => BlobPlacement.IsAssignedTo(blob.Id, _machines.Peers[0].Id, [.. _machines.Peers]));
        Storages[0].Repair.LostBlobs.ShouldBe(0);

        // A repair pass that is already running can restore a replica while the others are being deleted.
        await TestTimeout.UntilAsync(async () =>
        {
            await Storages[0].DeleteAsync(lost, Token);
            Storages[0].Repair.RequestPass();
            return Storages[0].Repair.LostBlobs == 1;
        });
    }

    [Fact]
    public async Task Reading_what_others_keep_asks_for_no_repair()
    {
        await StartAsync();
        var blobs = await WriteAsync(first: 0);
        await TestTimeout.UntilAsync(() => blobs.All(blob => CountCopies(blob) == BlobPlacement.ReplicaCount));
        var elsewhere = blobs.Where(blob => !File.Exists(Stores[0].FileOf(blob))).ToArray();
        elsewhere.ShouldNotBeEmpty();

        var pass = Storages[0].Repair.RequestPass();
        foreach (var blob in elsewhere)
            await ShouldReadAsync(Storages[0], blob);
        Storages[0].Repair.RequestPass().ShouldBe(pass + 1);
    }

    private static ImmutableArray<ClusterPeer> InZones(params string?[] zones) => [.. Names.Zip(zones, static (name, zone) => new ClusterPeer(name, "127.0.0.1", 1) { Zone = zone })];

    private static IEnumerable<string?> ZonesOf(BlobId id, ImmutableArray<ClusterPeer> machines)
        => BlobPlacement.Rank(id, machines, static machine => machine).Take(BlobPlacement.ReplicaCount).Select(machine => machine.Zone).Distinct().Order();

    private static async Task ShouldReadAsync(ReplicatedObjectStorage machine, StoredBlob blob)
    {
        await using var content = (await machine.OpenAsync(blob, 0, blob.Length, Token)).ShouldNotBeNull();
        var bytes = new byte[blob.Length];
        await content.ReadExactlyAsync(bytes, Token);
    }

    private int CountCopies(StoredBlob blob, params int[] besides) => Stores.Where((store, machine) => !besides.Contains(machine) && File.Exists(store.FileOf(blob))).Count();

    private void UseAll(params int[] besides)
    {
        for (var machine = 0; machine < Machines; machine++)
        {
            if (!besides.Contains(machine))
                Storages[machine].SetPeers([.. _machines.Peers.Where((_, other) => other != machine && !besides.Contains(other))]);
        }
    }

    /// <summary>Writes blobs through all machines but some, and the objects that own them.</summary>
    private async Task<List<StoredBlob>> WriteAsync(int first, params int[] besides)
    {
        var blobs = new List<StoredBlob>();
        var bucket = (await _metadata.FindBucketAsync(Bucket, Token))!.BucketId;
        for (var i = first; i < first + Blobs; i++)
        {
            var machine = Enumerable.Range(i, Machines).Select(next => next % Machines).First(next => !besides.Contains(next));
            var length = 5000 + i;
            var blob = await Storages[machine].WriteAsync(new BlobAddress(Bucket, "key", new BlobId(0, 1, (ulong)i)), new TestSource(length), length, Token);
            blobs.Add(blob);
            await _metadata.ExecuteAsync(
                new PutObject
                {
                    Time = TimeProvider.System.GetUtcNow(),
                    Bucket = Bucket,
                    BucketId = bucket,
                    Object = new ObjectRecord
                    {
                        Key = $"{i}",
                        Size = length,
                        ETag = $"{i}",
                        Acl = new AccessControlList("owner", []),
                        Segments = [new Segment(SegmentKind.Blob, blob.Id.Value, blob.Backend, blob.Locator, blob.Length, blob.StoredLength)],
                    },
                },
                Token);
        }

        return blobs;
    }

    private async Task StartAsync()
    {
        await _metadata.ExecuteAsync(
            new CreateBucket { Time = TimeProvider.System.GetUtcNow(), Bucket = new BucketRecord { Name = Bucket, Region = "us-east-1", OwnerId = "owner", Acl = new AccessControlList("owner", []) } }, Token);
        await _machines.StartAllAsync();
        _repairs.AddRange(Storages.Select(machine => machine.Repair.RunAsync(_metadata, _ended.Token)));
    }
}

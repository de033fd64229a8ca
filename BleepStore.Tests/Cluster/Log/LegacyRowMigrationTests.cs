using BleepStore.Cluster.Log;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Etcd;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Lanes;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Cluster.Log;

/// <summary>Migrates a cluster that stores its rows in etcd, as earlier releases did, to the commit log.</summary>
[Part(Parts.Services)]
public sealed class LegacyRowMigrationTests : IAsyncDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private EtcdServer? _server;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        if (_server is not null)
            await _server.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task Every_node_receives_the_rows_and_older_servers_can_no_longer_write()
    {
        _server = await EtcdServer.StartAsync();
        var options = new EtcdOptions([_server.Endpoint]);
        var storeId = await CreateLegacyStoreAsync(options, buckets: 1200);

        // The nodes start concurrently.
        var stores = await Task.WhenAll(Enumerable.Range(1, 4).Select(machine => OpenAsync(options, $"{machine}")));
        await using var first = stores[0];
        first.StoreId.ShouldBe(storeId);
        await ShouldHaveAllAsync(first, 1200);
        await CreateBucketAsync(first, "bucket-1200");
        foreach (var other in stores[2..])
            await other.DisposeAsync();
        await using var second = stores[1];
        await ShouldHaveAllAsync(second, 1201);

        (await Should.ThrowAsync<MetadataFormatException>(() => OpenWithoutLogAsync(options))).Message.ShouldContain(
            "moved the metadata to its log"
        );
    }

    [Fact]
    public async Task A_store_of_the_etcd_engine_is_left_alone()
    {
        _server = await EtcdServer.StartAsync();
        var options = new EtcdOptions([_server.Endpoint]);
        await using var store = await OpenWithoutLogAsync(options);

        (await Should.ThrowAsync<MetadataUnavailableException>(() => OpenAsync(options, "1"))).Message.ShouldContain(
            "cluster.etcd.prefix"
        );

        await CreateBucketAsync(store, "bucket-0000");
        await using var again = await OpenWithoutLogAsync(options);
        await ShouldHaveAllAsync(again, 1);
    }

    [Fact]
    public async Task The_legacy_rows_are_deleted_from_etcd_after_log_compaction()
    {
        _server = await EtcdServer.StartAsync();
        var options = new EtcdOptions([_server.Endpoint]);
        await CreateLegacyStoreAsync(options, buckets: 1);

        await using (var first = await OpenAsync(options, "1", mostCommits: 1000))
        {
            await CreateBucketAsync(first, "bucket-0001");
            using var etcd = new EtcdFailoverClient(options, TimeProvider.System);
            var keys = new EtcdKeys(options.Prefix);
            await TestTimeout.UntilAsync(async () =>
                (await etcd.RangeAsync(new() { Key = keys.FirstRow, RangeEnd = keys.EndOfRows }, Cancellation))
                    .Kvs
                    .Count == 0
            );
            await ShouldHaveAllAsync(first, 2);
        }

        await using var again = await OpenAsync(options, "1");
        await ShouldHaveAllAsync(again, 2);
    }

    private static async Task<IMetadataStore> OpenWithoutLogAsync(EtcdOptions options) =>
        await SharedMetadataStore.OpenAsync(
            await EtcdRowStore.OpenAsync(options, TimeProvider.System, Cancellation),
            new SharedStoreOptions(),
            crashPoint: null,
            SharedEngines.FailTheTest,
            Cancellation
        );

    /// <summary>Stores rows directly in etcd, with a format 1 head. Returns the store ID.</summary>
    private static async Task<string> CreateLegacyStoreAsync(EtcdOptions options, int buckets)
    {
        await using (var store = await OpenWithoutLogAsync(options))
            await Task.WhenAll(Enumerable.Range(0, buckets).Select(i => CreateBucketAsync(store, $"bucket-{i:d4}")));

        await using var rows = await EtcdRowStore.OpenAsync(options, TimeProvider.System, Cancellation);
        var row = (await rows.ReadHeadAsync(Cancellation))!;
        var head = SharedHead.Decode(row.Value.Span) with { Format = 1 };
        (await rows.TryReplaceHeadAsync(row.Version, head.Encode(), Cancellation)).ShouldBeTrue();
        return head.StoreId;
    }

    private static async Task CreateBucketAsync(IMetadataStore store, string name) =>
        await store.ExecuteAsync(
            new CreateBucket
            {
                Time = TimeProvider.System.GetUtcNow(),
                Bucket = new BucketRecord
                {
                    Name = name,
                    Region = "us-east-1",
                    OwnerId = "owner",
                    Acl = new AccessControlList("owner", []),
                },
            },
            Cancellation
        );

    private static async Task ShouldHaveAllAsync(IMetadataStore store, int count) =>
        (await store.ListBucketsAsync(ownerId: null, "", after: null, 10_000, Cancellation))
            .Select(bucket => bucket.Name)
            .ShouldBe(Enumerable.Range(0, count).Select(i => $"bucket-{i:d4}"));

    private async Task<IMetadataStore> OpenAsync(EtcdOptions options, string machine, int? mostCommits = null) =>
        await SharedMetadataStore.OpenAsync(
            ReplicatedRowStore.Open(
                new EtcdLog(options, TimeProvider.System),
                new NoPeerReplicas(),
                Path.Join(_directory.Path, machine),
                mostCommits,
                TimeProvider.System,
                NullLogger.Instance
            ),
            new SharedStoreOptions(),
            crashPoint: null,
            SharedEngines.FailTheTest,
            Cancellation
        );
}

using System.Collections.Concurrent;
using System.Globalization;
using Amazon.Runtime;
using BleepStore.Emulators;
using BleepStore.Metadata;
using BleepStore.Metadata.DynamoDb;
using BleepStore.Metadata.Firestore;
using BleepStore.Metadata.Firestore.Api;
using BleepStore.Metadata.Shared;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Storage.CloudCredentials;

namespace BleepStore.Tests.Metadata;

/// <summary>Counts the writes that reach the DynamoDB and Firestore emulators while three servers write ascending keys to one bucket of a new store.</summary>
public sealed class WriteSpreadingTests : StoreTest<MemoryEngine>
{
    private const int Servers = 3;
    private const int KeysPerServer = 40;

    private readonly ConcurrentQueue<ItemWrite[]> _commits = new();

    [Theory]
    [Part(Parts.Lengthy)]
    [InlineData(1)]
    [InlineData(8)]
    public async Task No_DynamoDB_item_or_partition_is_hot(int connections)
    {
        await using var server = await DynamoServer.StartAsync();
        server.OnTransaction = items =>
            _commits.Enqueue([
                .. items.Select(item => new ItemWrite($"{item.Partition} {item.Sort}", item.Partition, item.Units)),
            ]);
        var options = new DynamoOptions(
            "table",
            "us-east-1",
            server.Endpoint.ToString(),
            new BasicAWSCredentials("test", "test")
        );

        await WriteAsync(async () => await DynamoRowStore.OpenAsync(options, Cancellation), connections);

        ShouldBeSpread(write => write.Partition);
    }

    [Theory]
    [Part(Parts.Services)]
    [InlineData(1)]
    [InlineData(8)]
    public async Task No_Firestore_document_or_index_range_is_hot(int connections)
    {
        await using var proxy = await AccessProxy.StartAsync(
            (await SharedServers.GetFirestoreAsync()).Port,
            ProxyProtocol.Grpc
        );
        var options = new FirestoreOptions("test", "(default)", SharedEngines.NewName("c"), proxy.Url.Authority);
        var written = new ConcurrentDictionary<string, Document>(StringComparer.Ordinal);
        proxy.OnRequest = (request, body) =>
        {
            const int GrpcHeaderBytes = 5;
            if (request.Path.Value!.EndsWith("/Commit", StringComparison.Ordinal))
            {
                _commits.Enqueue([
                    .. CommitRequest.Parser.ParseFrom(body.AsSpan(GrpcHeaderBytes)).Writes.Select(Describe),
                ]);
            }
        };

        await WriteAsync(() => Task.FromResult<IRowStore>(new FirestoreRowStore(options)), connections);

        // Index entries that start with the same two bytes are contiguous. For keys, these are the layout prefix and the row kind.
        ShouldBeSpread(write => write.Partition);
        ShouldBeSpread(write => write.ValueRange);
        ShouldBeSpread(write => write.Item[write.Item.LastIndexOf('/')..][..2]);

        ItemWrite Describe(Write write)
        {
            var document = write.Update is { } update
                ? written[update.Name] = update
                : written.GetValueOrDefault(write.Delete);
            return new ItemWrite(write.Update?.Name ?? write.Delete, RangeOf("k"), Units: 1, RangeOf("v"));

            string RangeOf(string field) =>
                Convert.ToHexString([.. document?.Fields.GetValueOrDefault(field)?.BytesValue.Take(2) ?? []]);
        }
    }

    private async Task WriteAsync(Func<Task<IRowStore>> open, int connections)
    {
        await using IMetadataStore first = SharedEngines.Open(open),
            second = SharedEngines.Open(open),
            third = SharedEngines.Open(open);
        IMetadataStore[] stores = [first, second, third];
        (await first.ExecuteAsync(NewBucket(Bucket), Cancellation)).IsDone.ShouldBeTrue();
        var bucketId = (await first.FindBucketAsync(Bucket, Cancellation))!.BucketId;

        // Every key is written twice, by different servers. The second write leaves garbage.
        var puts = Enumerable
            .Range(0, 2 * Servers * KeysPerServer)
            .Select(i =>
                Put(string.Create(CultureInfo.InvariantCulture, $"logs/{i % (Servers * KeysPerServer):d5}")) with
                {
                    BucketId = bucketId,
                    Event = Event($"{i}"),
                }
            )
            .Index()
            .ToLookup(put => (put.Index + (put.Index / (Servers * KeysPerServer))) % Servers, put => put.Item);
        _commits.Clear();
        await Task.WhenAll(
            stores.Select(
                (store, server) =>
                    Parallel.ForEachAsync(
                        puts[server],
                        new ParallelOptions { MaxDegreeOfParallelism = connections, CancellationToken = Cancellation },
                        async (put, token) => (await store.ExecuteAsync(put, token)).IsDone.ShouldBeTrue()
                    )
            )
        );

        (await second.CountEventsAsync(Cancellation)).Events.ShouldBe(2 * Servers * KeysPerServer);
        (await third.CountAsync(bucketId, Cancellation)).Objects.ShouldBe(Servers * KeysPerServer);
    }

    private void ShouldBeSpread(Func<ItemWrite, string> partitionOf)
    {
        var writes = _commits.SelectMany(commit => commit).ToList();
        var byItem =
            (double)writes.CountBy(write => write.Item, StringComparer.Ordinal).Max(item => item.Value)
            / _commits.Count;
        var byPartition =
            writes.GroupBy(partitionOf, StringComparer.Ordinal).Max(partition => partition.Sum(write => write.Units))
            / writes.Sum(write => write.Units);
        TestContext.Current.TestOutputHelper!.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{_commits.Count} commits; busiest item in {byItem:p0} of them; busiest partition has {byPartition:p0} of the writes"
            )
        );

        writes.Count.ShouldBeGreaterThan(6 * Servers * KeysPerServer);
        byItem.ShouldBeLessThan(0.9);
        byPartition.ShouldBeLessThanOrEqualTo(0.25);
    }

    private sealed record ItemWrite(string Item, string Partition, double Units, string ValueRange = "");
}

using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Shared;
using BleepStore.Tests.Metadata;

namespace BleepStore.Tests.Cluster.Log;

/// <summary>All nodes make progress when they write concurrently.</summary>
[Part(Parts.Slow)]
public sealed class WritersAtOnceTests : IAsyncDisposable
{
    private const int Writes = 60;

    private readonly ReplicaNodes _machines = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _machines.DisposeAsync();

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public async Task No_writer_is_starved(int count)
    {
        var stores = new List<IMetadataStore>();
        for (var machine = 0; machine < count; machine++)
        {
            stores.Add(
                await SharedMetadataStore.OpenAsync(
                    _machines.Start(machine),
                    new SharedStoreOptions(),
                    crashPoint: null,
                    SharedEngines.FailTheTest,
                    Token
                )
            );
        }

        // Two nodes write continuously and hand off to each other until the later writers finish.
        using var done = CancellationTokenSource.CreateLinkedTokenSource(Token);
        var busy = Task.WhenAll(
            Enumerable
                .Range(0, 16)
                .Select(client => WriteAsync(stores[client % 2], $"busy-{client}", int.MaxValue, done.Token))
        );
        await TestTimeout.UntilAsync(async () =>
            (await stores[0].ListBucketsAsync(ownerId: null, "busy-", after: null, 10_000, Token)).Length > 200
        );
        await Task.WhenAll(
            stores.Skip(2).Select((store, machine) => WriteAsync(store, $"machine-{machine}", Writes, Token))
        );
        await done.CancelAsync();
        await busy;

        var names = (await stores[0].ListBucketsAsync(ownerId: null, "machine-", after: null, 10_000, Token)).Length;
        names.ShouldBe((count - 2) * Writes);
        foreach (var store in stores)
            await store.DisposeAsync();
    }

    private static async Task WriteAsync(IMetadataStore store, string name, int count, CancellationToken end)
    {
        for (var i = 0; i < count && !end.IsCancellationRequested; i++)
        {
            var bucket = new BucketRecord
            {
                Name = $"{name}-{i:d6}",
                Region = "us-east-1",
                OwnerId = "owner",
                Acl = new AccessControlList("owner", []),
            };
            await store.ExecuteAsync(
                new CreateBucket { Time = TimeProvider.System.GetUtcNow(), Bucket = bucket },
                Token
            );
        }
    }
}

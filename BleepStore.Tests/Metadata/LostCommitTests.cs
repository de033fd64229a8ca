using System.Collections.Concurrent;
using System.Globalization;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Shared;

namespace BleepStore.Tests.Metadata;

/// <summary>
/// Despite lost or delayed commits, each write replaces exactly the object that its condition names, acknowledged writes persist, and the bucket's
/// counters are correct.
/// </summary>
[Part(Parts.Slow)]
public sealed class LostCommitTests
{
    private const string Bucket = "bucket";
    private const int Keys = 6;
    private const int Clients = 12;

    private static readonly DateTimeOffset Start = new(2026, 1, 2, 3, 4, 5, TimeSpan.Zero);

    private readonly ConcurrentBag<(string Key, string? Before, string After)> _done = [];
    private readonly ConcurrentDictionary<string, long> _sizes = new(StringComparer.Ordinal);
    private int _lastWrite;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(1, false, 1)]
    [InlineData(2, true, 1)]
    [InlineData(3, true, 1)]
    [InlineData(4, false, 2)]
    [InlineData(5, true, 2)]
    [InlineData(6, true, 3)]
    public async Task Every_write_replaces_the_object_named_in_its_condition(int seed, bool isBad, int servers)
    {
        var database = new FaultyRowStore(seed, isBad);
        var stores = new List<IMetadataStore>();
        for (var server = 0; server < servers; server++)
        {
            stores.Add(
                await SharedMetadataStore.OpenAsync(
                    database.Open(),
                    new SharedStoreOptions(),
                    crashPoint: null,
                    SharedEngines.FailTheTest,
                    Token
                )
            );
        }

        await stores[0]
            .ExecuteAsync(
                new CreateBucket
                {
                    Time = Start,
                    Bucket = new BucketRecord
                    {
                        Name = Bucket,
                        Region = "us-east-1",
                        OwnerId = "owner",
                        Acl = Acl,
                    },
                },
                Token
            );
        var bucket = (await stores[0].FindBucketAsync(Bucket, Token))!.BucketId;

        await Task.WhenAll(
            Enumerable
                .Range(0, Clients)
                .Select(client => WriteAsync(stores[client % servers], bucket, new Random((seed * 100) + client)))
        );

        _done.Count.ShouldBeGreaterThan(Clients * 10);
        _done
            .GroupBy(write => (write.Key, write.Before))
            .ShouldAllBe(writes => writes.Count() == 1, "two writes replaced the same object");
        var objects = await Task.WhenAll(
            Enumerable.Range(0, Keys).Select(key => stores[^1].FindObjectAsync(bucket, NameOf(key), Token).AsTask())
        );
        var counters = await stores[0].CountAsync(bucket, Token);
        counters.Objects.ShouldBe(objects.Count(found => found is not null));
        counters.Bytes.ShouldBe(objects.Sum(found => found?.Size ?? 0));
        foreach (var found in objects.OfType<ObjectRecord>())
        {
            // Nothing acknowledged was replaced by something older.
            _done.ShouldNotContain(write => write.Key == found.Key && write.Before == found.ETag);
        }

        foreach (var store in stores)
        {
            await store.DisposeAsync();
        }
    }

    private static AccessControlList Acl => new("owner", []);

    private static string NameOf(int key) => string.Create(CultureInfo.InvariantCulture, $"key-{key}");

    private async Task WriteAsync(IMetadataStore store, long bucket, Random random)
    {
        for (var write = 0; write < 60; write++)
        {
            var key = NameOf(random.Next(Keys));
            var before = (await store.FindObjectAsync(bucket, key, Token))?.ETag;
            var number = Interlocked.Increment(ref _lastWrite);
            var after = number.ToString(CultureInfo.InvariantCulture);
            _sizes[after] = random.Next(1, 1000);
            var put = new PutObject
            {
                Time = Start.AddSeconds(number),
                Bucket = Bucket,
                BucketId = bucket,
                Condition = new WriteCondition(before, IfNoneMatch: before is null),
                Object = new ObjectRecord
                {
                    Key = key,
                    Size = _sizes[after],
                    ETag = after,
                    Acl = Acl,
                    Segments =
                    [
                        new Segment(
                            SegmentKind.Blob,
                            new UInt128(1, (ulong)number),
                            "local",
                            "",
                            _sizes[after],
                            _sizes[after]
                        ),
                    ],
                },
            };
            try
            {
                if ((await store.ExecuteAsync(put, Token)).IsDone)
                {
                    _done.Add((key, before, after));
                }
            }
            catch (MetadataUnavailableException)
            {
                // The write may have been applied.
            }
        }
    }
}

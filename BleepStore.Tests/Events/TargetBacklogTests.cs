using BleepStore.Events;
using BleepStore.Events.Dispatch;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Memory;
using BleepStore.Metadata.Records;

namespace BleepStore.Tests.Events;

/// <summary>Compares the per-target backlog counts with the outbox while events are added and delivered.</summary>
public sealed class TargetBacklogTests : IAsyncLifetime
{
    private const int MaxPending = 20;

    private static readonly AccessControlList Acl = new("owner", []);
    private static readonly string[] Targets = ["a", "ab", "c"];

    private readonly MemoryMetadataStore _store = new();
    private readonly DateTimeOffset _now = TimeProvider.System.GetUtcNow();
    private long _bucketId;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        await _store.ExecuteAsync(
            new CreateBucket
            {
                Time = _now,
                Bucket = new BucketRecord
                {
                    Name = "bucket",
                    Region = "us-east-1",
                    OwnerId = "owner",
                    Acl = Acl,
                },
            },
            Token
        );
        _bucketId = (await _store.FindBucketAsync("bucket", Token))!.BucketId;
    }

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return _store.DisposeAsync();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task A_target_is_never_full_too_early_and_always_full_in_the_end(int seed)
    {
        var random = new Random(seed);
        var backlogs = Create(FullOutbox.Block);
        for (var round = 0; round < 60; round++)
        {
            for (var left = random.Next(25); left > 0; left--)
                await AddAsync(Targets[random.Next(Targets.Length)]);

            // Mostly in order, with some events left behind as if they were being retried.
            var delivered = await ReadAsync(Targets[random.Next(Targets.Length)]);
            await AcknowledgeAsync(delivered.Take(random.Next(30)).Where(_ => random.Next(8) > 0));

            var expected = new List<string>();
            foreach (var target in Targets)
            {
                if ((await ReadAsync(target)).Length >= MaxPending)
                    expected.Add(target);
            }

            for (var sample = 0; sample < 30; sample++)
            {
                await UpdateAsync(backlogs);
                backlogs.FullTargets.ShouldBeSubsetOf(expected);
            }

            backlogs.FullTargets.ShouldBe(expected);
        }
    }

    [Fact]
    public async Task Eviction_takes_only_the_oldest_events_of_the_target_that_is_over_the_limit()
    {
        var backlogs = Create(FullOutbox.DropOldest);
        for (var i = 0; i < 19; i++)
            await AddAsync("a");

        // The next event joins a page that is almost full, beyond the first read of that page.
        await UpdateAsync(backlogs);
        await AddAsync("a");
        for (var i = 0; i < MaxPending + 7; i++)
            await AddAsync("ab");

        var before = await ReadAsync("ab");
        await UpdateAsync(backlogs);
        while (await backlogs.FindExcessAsync(3, Token) is { IsEmpty: false } excess)
        {
            await AcknowledgeAsync(excess);
            await UpdateAsync(backlogs);
        }

        (await ReadAsync("a")).Length.ShouldBe(MaxPending);
        (await ReadAsync("ab")).Select(row => row.Place).ShouldBe(before.Skip(7).Select(row => row.Place));
        backlogs.FullTargets.ShouldBeEmpty();
    }

    [Theory]
    [InlineData(FullOutbox.Block, "missing")]
    [InlineData(FullOutbox.DropOldest, "missing")]
    [InlineData(FullOutbox.Block, "a/forbidden")]
    [InlineData(FullOutbox.DropOldest, "a/forbidden")]
    internal async Task Events_that_the_only_target_will_not_take_are_not_its_backlog(FullOutbox onFull, string route)
    {
        var backlogs = new TargetBacklogs(
            _store,
            ["a"],
            new DispatchSettings { MaxPending = MaxPending, OnFull = onFull }
        )
        {
            IsAllowed = row => row.Target != "a/forbidden/rule",
        };
        await AddAsync("a");
        for (var i = 0; i < 2 * MaxPending; i++)
            await AddAsync(route);

        await UpdateAsync(backlogs);

        backlogs.FullTargets.ShouldBeEmpty();
        (await backlogs.FindExcessAsync(MaxPending, Token)).ShouldBeEmpty();
    }

    private TargetBacklogs Create(FullOutbox onFull) =>
        new(_store, [.. Targets], new DispatchSettings { MaxPending = MaxPending, OnFull = onFull }, pageSize: 4);

    private async Task UpdateAsync(TargetBacklogs backlogs) =>
        await backlogs.UpdateAsync((await _store.CountEventsAsync(Token)).Events, Token);

    private async Task<OutboxEvent[]> ReadAsync(string target) =>
        [.. (await _store.ReadOutboxAsync(0, int.MaxValue, Token)).Where(row => row.Target == target + "/rule")];

    private async Task AcknowledgeAsync(IEnumerable<OutboxEvent> rows) =>
        await _store.ExecuteAsync(
            new AcknowledgeEvents { Time = _now, Events = [.. rows.Select(row => row.Place)] },
            Token
        );

    private async Task AddAsync(string target)
    {
        var intent = new EventIntent(
            EventIds.New(_now),
            EventTypes.ObjectCreated,
            "request",
            "owner",
            "192.0.2.1",
            _now,
            [target + "/rule"]
        );
        var record = new ObjectRecord
        {
            Key = "key",
            Size = 0,
            ETag = "0",
            Acl = Acl,
        };
        await _store.ExecuteAsync(
            new PutObject
            {
                Time = _now,
                Bucket = "bucket",
                BucketId = _bucketId,
                Object = record,
                Event = intent,
            },
            Token
        );
    }
}

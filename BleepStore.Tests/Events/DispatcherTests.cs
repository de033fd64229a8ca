using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json;
using BleepStore.Events;
using BleepStore.Events.Dispatch;
using BleepStore.Events.Messages;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Memory;
using BleepStore.Metadata.Records;

namespace BleepStore.Tests.Events;

/// <summary>Every event in the outbox is delivered in per-key order, regardless of target failures.</summary>
public sealed class DispatcherTests : IAsyncDisposable
{
    private readonly MemoryMetadataStore _store = new();
    private readonly ScriptedSink _sink = new();
    private readonly Observer _observer = new();
    private DispatchSettings _settings = new() { RetryDelay = TimeSpan.FromMilliseconds(1) };
    private long _bucketId;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(30, 30)]
    [InlineData(100_000_000, 60)]
    public async Task A_requested_delay_is_honored_for_up_to_an_hour(int requestedMinutes, int expectedMinutes)
    {
        var time = new FakeTimeProvider();
        var attempts = new List<DateTimeOffset>();
        _sink.Before = _ =>
        {
            attempts.Add(time.GetUtcNow());
            return attempts.Count > 1
                ? Task.CompletedTask
                : Task.FromException(
                    new EventSinkUnavailableException("busy") { RetryAfter = TimeSpan.FromMinutes(requestedMinutes) }
                );
        };
        await PutAsync("a", 1);
        await using var running = Start(time);

        await TestTimeout.StepUntilAsync(() =>
        {
            time.Advance(TimeSpan.FromMinutes(5));
            return !_sink.Taken.IsEmpty;
        });

        (attempts[1] - attempts[0]).TotalMinutes.ShouldBeGreaterThanOrEqualTo(expectedMinutes);
    }

    [Fact]
    public async Task Every_event_arrives_in_the_order_of_its_key_and_leaves_the_outbox()
    {
        const int Keys = 20,
            Changes = 100;
        _sink.Before = async message => await Task.Delay(message.Subject.Length % 3, Token);
        await using var running = Start();
        await Parallel.ForAsync(0, Keys, Token, async (key, _) =>
        {
            for (var change = 0; change < Changes; change++)
                await PutAsync($"key {key}", change);
            running.Dispatcher.Wake();
        });
        await WaitForEmptyAsync();

        _sink.Taken.Length.ShouldBe(Keys * Changes);
        foreach (var key in _sink.Taken.GroupBy(message => message.Subject))
            key.Select(SizeOf).ShouldBe(Enumerable.Range(0, Changes).Select(change => (long)change), key.Key);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_rejected_event_is_retried_and_then_dead_lettered_without_blocking_other_keys()
    {
        _settings = _settings with { MaxAttempts = 3 };
        _sink.Before = message =>
            message.Subject == "bucket/bad"
                ? Task.FromException(new EventRefusedException("too large"))
                : Task.CompletedTask;
        await using var running = Start();
        await PutAsync("bad", 1);
        await PutAsync("good", 2);
        await WaitForEmptyAsync();

        _sink.Taken.ShouldHaveSingleItem().Subject.ShouldBe("bucket/good");
        var letter = (await _store.ListDeadLettersAsync(after: null, 10, Token)).ShouldHaveSingleItem();
        (letter.Event.Key, letter.Reason, letter.Attempts).ShouldBe(("bad", "too large", 3));

        _sink.Before = _ => Task.CompletedTask;
        (
            await _store.ExecuteAsync(
                new TakeDeadLetters
                {
                    Time = TimeProvider.System.GetUtcNow(),
                    Letters = [letter.Event.Place],
                    SendsAgain = true,
                },
                Token
            )
        ).ShouldBe(1);
        running.Dispatcher.Rewind();
        await WaitForEmptyAsync();
        _sink.Taken[^1].Id.ShouldBe(letter.Event.Id, "a repeated delivery must carry the same event");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task An_unavailable_target_loses_no_events_and_uses_no_attempts()
    {
        _settings = _settings with { MaxAttempts = 1 };
        var isAway = true;
        _sink.Before = _ =>
            isAway ? Task.FromException(new EventSinkUnavailableException("no answer")) : Task.CompletedTask;
        await using var running = Start();
        for (var i = 0; i < 50; i++)
            await PutAsync("key", i);
        await TestTimeout.UntilAsync(() => _sink.Tried > 5);
        (await _store.CountEventsAsync(Token)).ShouldBe(new OutboxCounters(50, 0));
        isAway = false;
        await WaitForEmptyAsync();

        _sink.Taken.Select(SizeOf).ShouldBe(Enumerable.Range(0, 50).Select(i => (long)i));
        _observer.Told.ShouldBe(["paused: no answer", "resumed"]);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Unacknowledged_events_are_sent_after_a_restart()
    {
        await using (Start())
        {
            var reached = new TaskCompletionSource();
            _sink.Before = async message =>
            {
                if (message.Subject == "bucket/slow")
                {
                    reached.TrySetResult();
                    await Task.Delay(Timeout.Infinite, Token);
                }
            };
            await PutAsync("slow", 1);
            await PutAsync("quick", 2);
            await reached.Task.WaitAsync(TestTimeout.Limit, Token);
            await TestTimeout.UntilAsync(() => _sink.Taken.Length == 1);
        }

        (await _store.ReadOutboxAsync(0, 10, Token)).ShouldHaveSingleItem().Key.ShouldBe("slow");
        _sink.Before = _ => Task.CompletedTask;
        await using var second = Start();
        await WaitForEmptyAsync();
        _sink.Taken.Select(message => message.Subject).ShouldBe(["bucket/quick", "bucket/slow"]);
    }

    [Fact]
    public async Task A_partitioned_target_gets_a_batch_delete_as_one_message_per_key()
    {
        await PutAsync("a", 1);
        await PutAsync("b", 2);
        var intent = Intent() with { Type = EventTypes.ObjectsDeleted };
        await _store.ExecuteAsync(
            new DeleteObjects
            {
                Time = intent.Time,
                Bucket = "bucket",
                BucketId = _bucketId,
                Keys = [new("a"), new("b")],
                Event = intent,
            },
            Token
        );
        await using var running = Start(isPartitioned: true);
        await WaitForEmptyAsync();

        _sink
            .Taken.Where(message => message.Type == EventTypes.ObjectsDeleted)
            .Select(message =>
                $"{message.Subject} {JsonDocument.Parse(message.Body).RootElement.GetProperty("data").GetProperty("keys")}"
            )
            .ShouldBe(["bucket/a [\"a\"]", "bucket/b [\"b\"]"], ignoreOrder: true);
    }

    [Fact]
    public async Task A_batch_delete_is_one_event_ordered_with_the_events_of_its_keys()
    {
        await PutAsync("a", 1);
        await PutAsync("b", 2);
        var intent = Intent() with { Type = EventTypes.ObjectsDeleted };
        var removal = new DeleteObjects
        {
            Time = intent.Time,
            Bucket = "bucket",
            BucketId = _bucketId,
            Keys = [new("a"), new("b")],
            Event = intent,
        };
        await _store.ExecuteAsync(removal, Token);
        await PutAsync("a", 3);
        await using var running = Start();
        await WaitForEmptyAsync();

        var messages = _sink.Taken.Select(message => JsonDocument.Parse(message.Body).RootElement).ToList();
        messages.Count.ShouldBe(4);
        var removed = messages.FindIndex(message => message.GetProperty("type").GetString() == "objects.deleted");
        removed.ShouldBe(2);
        messages[removed]
            .GetProperty("data")
            .GetProperty("keys")
            .EnumerateArray()
            .Select(key => key.GetString())
            .ShouldBe(["a", "b"]);
    }

    [Fact]
    public async Task Events_for_a_target_that_is_no_longer_configured_become_dead_letters()
    {
        await PutAsync("a", 1, "gone/rule");
        await using var running = Start();
        await WaitForEmptyAsync();
        (await _store.ListDeadLettersAsync(after: null, 10, Token))
            .ShouldHaveSingleItem()
            .Reason.ShouldBe("The event's target is not configured.");
    }

    [Fact]
    public async Task Made_up_target_names_cannot_multiply_the_limit_of_dead_letters()
    {
        _settings = _settings with { MaxPending = 1, OnFull = FullOutbox.DropOldest };
        await using var running = Start();

        for (var i = 0; i < MissingTargetSweeper.MaxTargets + 5; i++)
            await PutAsync("a", i, $"gone-{i}/rule");

        await WaitForEmptyAsync();
        await TestTimeout.UntilAsync(async () =>
            (await _store.CountEventsAsync(Token)).DeadLetters == MissingTargetSweeper.MaxTargets + 1
        );
    }

    [Theory]
    [InlineData(FullOutbox.Block, 0)]
    [InlineData(FullOutbox.DropOldest, 0)]
    [InlineData(FullOutbox.DeadLetter, 2)]
    internal async Task A_full_outbox_applies_the_configured_policy(FullOutbox onFull, int letters)
    {
        _settings = _settings with { MaxPending = 3, OnFull = onFull };
        _sink.Before = _ => Task.FromException(new EventSinkUnavailableException("no answer"));
        for (var i = 0; i < 5; i++)
            await PutAsync($"{i}", i);
        await using var running = Start();
        if (onFull == FullOutbox.Block)
        {
            await TestTimeout.UntilAsync(() => running.Dispatcher.IsFull);
            (await _store.CountEventsAsync(Token)).Events.ShouldBe(5);
            _sink.Before = _ => Task.CompletedTask;
            await TestTimeout.UntilAsync(() => !running.Dispatcher.IsFull);
            return;
        }

        await TestTimeout.UntilAsync(async () => (await _store.CountEventsAsync(Token)).Events == 3);
        (await _store.ReadOutboxAsync(0, 10, Token)).Select(row => row.Key).ShouldBe(["2", "3", "4"]);
        (await _store.ListDeadLettersAsync(after: null, 10, Token)).Length.ShouldBe(letters);
        running.Dispatcher.IsFull.ShouldBeFalse();
    }

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        await _store.DisposeAsync();
    }

    private static long SizeOf(EventMessage message) =>
        JsonDocument.Parse(message.Body).RootElement.GetProperty("data").GetProperty("size").GetInt64();

    private static EventIntent Intent(string target = "sink")
    {
        var now = TimeProvider.System.GetUtcNow();
        return new EventIntent(
            EventIds.New(now),
            EventTypes.ObjectCreated,
            "request",
            "owner",
            "192.0.2.1",
            now,
            [target]
        )
        {
            Name = "s3:ObjectCreated:Put",
        };
    }

    private async Task PutAsync(string key, int size, string target = "sink")
    {
        var intent = Intent(target);
        if (_bucketId == 0)
        {
            var acl = new AccessControlList("owner", []);
            await _store.ExecuteAsync(
                new CreateBucket
                {
                    Time = intent.Time,
                    Bucket = new BucketRecord
                    {
                        Name = "bucket",
                        Region = "us-east-1",
                        OwnerId = "owner",
                        Acl = acl,
                    },
                },
                Token
            );
            _bucketId = (await _store.FindBucketAsync("bucket", Token))!.BucketId;
        }

        var record = new ObjectRecord
        {
            Key = key,
            Size = size,
            ETag = size.ToString(CultureInfo.InvariantCulture),
            Acl = new AccessControlList("owner", []),
        };
        (
            await _store.ExecuteAsync(
                new PutObject
                {
                    Time = intent.Time,
                    Bucket = "bucket",
                    BucketId = _bucketId,
                    Object = record,
                    Event = intent,
                },
                Token
            )
        ).IsDone.ShouldBeTrue();
    }

    private Task WaitForEmptyAsync() =>
        TestTimeout.UntilAsync(async () => (await _store.CountEventsAsync(Token)).Events == 0);

    private Running Start(TimeProvider? time = null, bool isPartitioned = false) =>
        new(
            new EventDispatcher(
                [new EventTarget("sink", _sink) { IsPartitioned = isPartitioned }],
                new DispatchContext(
                    _store,
                    new EventFormatter(new S3EventRecord("us-east-1", id => id)),
                    _settings,
                    _observer,
                    time ?? TimeProvider.System
                )
            )
        );

    private sealed class Running : IAsyncDisposable
    {
        private readonly CancellationTokenSource _stop = new();
        private readonly Task _run;

        public Running(EventDispatcher dispatcher)
        {
            Dispatcher = dispatcher;
            _run = dispatcher.RunAsync(_stop.Token);
        }

        public EventDispatcher Dispatcher { get; }

        public async ValueTask DisposeAsync()
        {
            await _stop.CancelAsync();
            await _run;
            await Dispatcher.DisposeAsync();
            _stop.Dispose();
        }
    }

    private sealed class Observer : IDispatchObserver
    {
        public ConcurrentQueue<string> Told { get; } = [];

        public void Delivered(string target, TimeSpan sinceItHappened) { }

        public void Refused(string target, string eventId, string reason, bool isLast) =>
            Told.Enqueue($"refused: {reason}");

        public void Paused(string target, string reason) => Told.Enqueue($"paused: {reason}");

        public void Resumed(string target) => Told.Enqueue("resumed");

        public void Displaced(int events) => Told.Enqueue("displaced");

        public void Unroutable(string target, string reason, int discarded) { }

        public void Failed(string target, Exception exception) => Told.Enqueue($"failed: {exception}");
    }
}

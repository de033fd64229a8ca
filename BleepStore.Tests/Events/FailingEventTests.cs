using System.Text.Json.Nodes;
using BleepStore.Events;
using BleepStore.Events.Delivery;
using BleepStore.Events.Dispatch;
using BleepStore.Events.Messages;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Memory;
using BleepStore.Metadata.Records;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Events;

/// <summary>An event on which a receiver fails holds up only its key, and an outage creates no dead letters.</summary>
[Part(Parts.Slow)]
public sealed class FailingEventTests : IAsyncDisposable
{
    private static readonly AccessControlList Acl = new("owner", []);

    private readonly MemoryMetadataStore _store = new();
    private readonly ScriptedSink _sink = new();
    private readonly FakeTimeProvider _time = new();
    private readonly DeliveryCounts _counts = new(NullLogger<DeliveryCounts>.Instance);
    private readonly CancellationTokenSource _stop = new();
    private readonly EventDispatcher _dispatcher;
    private Task _run = Task.CompletedTask;
    private long _bucketId;

    public FailingEventTests()
    {
        var formatter = new EventFormatter(new S3EventRecord("us-east-1", id => id));
        var context = new DispatchContext(_store, formatter, new DispatchSettings(), _counts, _time);
        _dispatcher = new EventDispatcher([new EventTarget("sink", _sink)], context);
        FailOn(subject => subject.Contains("bad", StringComparison.Ordinal));
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string? PauseReason => _counts.GetStatus("sink").PauseReason;

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _run;
        await _dispatcher.DisposeAsync();
        await _sink.DisposeAsync();
        await _store.DisposeAsync();
        _stop.Dispose();
    }

    [Theory]
    [InlineData(8, 1)]
    [InlineData(3 * DeliveryWindow.MaxActive, 1)]
    [InlineData(1, 11_000)]
    public async Task Failing_events_do_not_hold_up_another_key(int keys, int eventsPerKey)
    {
        for (var i = 0; i < keys * eventsPerKey; i++)
            await PutAsync($"bad-{i % keys}");

        await StartAsync();
        await PutAsync("good");

        await AdvanceUntilAsync(() => !_sink.Taken.IsEmpty);
        _sink.Taken.ShouldHaveSingleItem().Subject.ShouldBe("bucket/good");
        (await _store.CountEventsAsync(Token)).DeadLetters.ShouldBe(0);
    }

    [Fact]
    public async Task Only_the_failing_key_of_a_batch_delete_waits_and_its_events_stay_in_order()
    {
        await PutAsync("bad", size: 1);
        await PutAsync("good", size: 2);
        var intent = Intent(EventTypes.ObjectsDeleted);
        await _store.ExecuteAsync(
            new DeleteObjects
            {
                Time = intent.Time,
                Bucket = "bucket",
                BucketId = _bucketId,
                Keys = [new("bad"), new("good")],
                Event = intent,
            },
            Token
        );
        await PutAsync("bad", size: 3);
        await StartAsync();
        await AdvanceUntilAsync(() => _sink.Taken.Length == 2);
        await PutAsync("bad", size: 4);

        FailOn(_ => false);

        await AdvanceUntilAsync(() => _sink.Taken.Length == 6);
        _sink.Taken.Select(Describe).ShouldBe(["good 2", "good deleted", "bad 1", "bad deleted", "bad 3", "bad 4"]);
    }

    [Fact]
    public async Task An_event_becomes_a_dead_letter_after_failing_for_an_hour_while_others_succeed()
    {
        await PutAsync("bad", size: 1);
        await PutAsync("bad", size: 2);
        await StartAsync();
        var start = _time.GetUtcNow();

        while ((await _store.CountEventsAsync(Token)).DeadLetters == 0)
        {
            (_time.GetUtcNow() - start).ShouldBeLessThan(TimeSpan.FromDays(1));
            await DeliverAnotherAsync();
            _time.Advance(TimeSpan.FromMinutes(10));
        }

        var letter = (await _store.ListDeadLettersAsync(after: null, 10, Token)).ShouldHaveSingleItem();
        (letter.Event.Key, letter.Event.Size, letter.Reason).ShouldBe(("bad", 1, "it returned 500"));
        (letter.FailedAt - start).ShouldBeGreaterThanOrEqualTo(TimeSpan.FromHours(1));
        FailOn(_ => false);
        await AdvanceUntilAsync(() => _sink.Taken.Select(Describe).Contains("bad 2"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(50)]
    public async Task An_outage_only_pauses_even_if_an_event_fails_again_after_it(int events)
    {
        await PutAsync("bad");
        await StartAsync();
        await DeliverAnotherAsync();
        FailOn(_ => true);
        for (var i = 1; i < events; i++)
            await PutAsync($"key-{i}");

        for (var hour = 0; hour < 5; hour++)
            await WaitForAttemptAsync(TimeSpan.FromHours(1));

        if (events > 1)
            await AdvanceUntilAsync(() => PauseReason is not null);

        FailOn(subject => subject == "bucket/bad");
        await DeliverAnotherAsync();
        await AdvanceUntilAsync(() => _sink.Taken.Length == events + 1);
        await WaitForAttemptAsync(TimeSpan.FromMinutes(1));
        await WaitForAttemptAsync(TimeSpan.FromMinutes(1));

        (await _store.CountEventsAsync(Token)).DeadLetters.ShouldBe(0);
        PauseReason.ShouldBeNull();
    }

    [Fact]
    public async Task A_receiver_that_asks_for_a_pause_gets_no_dead_letters_although_it_accepts_other_events()
    {
        _sink.Before = message =>
            message.Subject == "bucket/bad"
                ? Task.FromException(new EventSinkUnavailableException("it returned 429"))
                : Task.CompletedTask;
        await PutAsync("bad");
        await StartAsync();

        for (var i = 0; i < 12; i++)
        {
            await DeliverAnotherAsync();
            await WaitForAttemptAsync(TimeSpan.FromMinutes(10));
        }

        (await _store.CountEventsAsync(Token)).DeadLetters.ShouldBe(0);
    }

    private static string Describe(EventMessage message) =>
        $"{message.Subject["bucket/".Length..]} {JsonNode.Parse(message.Body.Span)!["data"]!["size"]?.ToString() ?? "deleted"}";

    private void FailOn(Func<string, bool> fails) =>
        _sink.Before = message =>
            fails(message.Subject)
                ? Task.FromException(new EventSinkUnavailableException("it returned 500") { MayBeCausedByEvent = true })
                : Task.CompletedTask;

    private async Task StartAsync()
    {
        _run = _dispatcher.RunAsync(_stop.Token);
        await TestTimeout.UntilAsync(() => _sink.Tried > 0);
    }

    private async Task DeliverAnotherAsync()
    {
        var key = $"good-{_sink.Taken.Length}";
        await PutAsync(key);
        await AdvanceUntilAsync(() => _sink.Taken.Any(message => message.Subject == $"bucket/{key}"));
    }

    private Task WaitForAttemptAsync(TimeSpan delay)
    {
        var tried = _sink.Tried;
        _time.Advance(delay);
        return AdvanceUntilAsync(() => _sink.Tried > tried);
    }

    private Task AdvanceUntilAsync(Func<bool> condition) =>
        TestTimeout.StepUntilAsync(() =>
        {
            _dispatcher.Wake();
            _time.Advance(TimeSpan.FromMilliseconds(500));
            return condition();
        });

    private EventIntent Intent(string type) =>
        new(EventIds.New(_time.GetUtcNow()), type, "request", "owner", "192.0.2.1", _time.GetUtcNow(), ["sink"]);

    private async Task PutAsync(string key, int size = 0)
    {
        var intent = Intent(EventTypes.ObjectCreated);
        if (_bucketId == 0)
        {
            var bucket = new BucketRecord
            {
                Name = "bucket",
                Region = "us-east-1",
                OwnerId = "owner",
                Acl = Acl,
            };
            await _store.ExecuteAsync(new CreateBucket { Time = intent.Time, Bucket = bucket }, Token);
            _bucketId = (await _store.FindBucketAsync("bucket", Token))!.BucketId;
        }

        var record = new ObjectRecord
        {
            Key = key,
            Size = size,
            ETag = "etag",
            Acl = Acl,
        };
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
        );
    }
}

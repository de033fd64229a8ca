using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using BleepStore.Events;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Events;

/// <summary>The contract of every sink, tested against a real broker and read with an independent client.</summary>
public abstract class EventSinkContract(SharedBrokers brokers)
{
    private const int TooLarge = 3 * 1024 * 1024;

    protected static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>The kind of sink.</summary>
    protected abstract string Kind { get; }

    /// <summary>The error that the sink's client reports for a refused connection.</summary>
    protected virtual string RefusedConnection => "Connection refused";

    /// <summary>Starts a broker of this kind.</summary>
    protected abstract Task<IBroker> StartBrokerAsync();

    /// <summary>Returns the settings for a sink whose broker is unavailable.</summary>
    protected abstract IReadOnlyDictionary<string, string> SettingsAt(int port, string password);

    [Fact]
    public async Task A_thousand_concurrent_events_arrive_intact_and_in_order_per_subject()
    {
        var broker = await GetBrokerAsync();
        await using var sink = Sinks.Create(Kind, broker.SettingsFor("thousand"));
        await Task.WhenAll(
            Enumerable
                .Range(0, 1000)
                .Select(async subject =>
                {
                    for (var i = 0; i < 2; i++)
                    {
                        await PublishUntilConfirmedAsync(
                            sink,
                            Sinks.Message(
                                $"evt_{subject}_{i}",
                                $"photos/{subject}",
                                $$"""{"subject":{{subject}},"i":{{i}}}"""
                            )
                        );
                    }
                })
        );

        var received = await broker.ReadAsync("thousand", Token);
        received.Count.ShouldBe(2000);
        foreach (var events in received.GroupBy(each => each.Id.Split('_')[1], StringComparer.Ordinal))
        {
            events
                .Select(each => each.Data)
                .ShouldBe([$$"""{"subject":{{events.Key}},"i":0}""", $$"""{"subject":{{events.Key}},"i":1}"""]);
        }

        received.ShouldAllBe(each => each.Type == "object.created");
    }

    [Fact]
    public async Task Unicode_text_arrives_unchanged()
    {
        var broker = await GetBrokerAsync();
        await using var sink = Sinks.Create(Kind, broker.SettingsFor("texts"));
        string[] texts =
        [
            "",
            "a b",
            "\r\n\t\"'\\",
            "Grüße, 世界 🎉",
            "\u202eabc\u0301",
            "\ufeff\uffff\u0001",
            "%41%zz+&=#?",
        ];
        for (var i = 0; i < texts.Length; i++)
            await PublishUntilConfirmedAsync(sink, Sinks.Message($"evt_{i}", $"photos/{texts[i]}", $"<{texts[i]}>"));

        (await broker.ReadAsync("texts", Token))
            .OrderBy(each => each.Id, StringComparer.Ordinal)
            .Select(each => each.Data)
            .ShouldBe(texts.Select(text => $"<{text}>"));
    }

    [Fact]
    [RealDeadlines]
    public async Task An_event_that_the_broker_rejects_does_not_block_other_events()
    {
        var broker = await GetBrokerAsync();
        await using var sink = Sinks.Create(Kind, broker.SettingsFor("refused"));
        await PublishUntilConfirmedAsync(sink, Sinks.Message("evt_1", "photos/a", "one"));
        await PrepareRefusalAsync(broker);
        await Should.ThrowAsync<EventRefusedException>(() =>
            sink.PublishAsync(Sinks.Message("evt_2", "photos/b", new string('x', TooLarge)), Token)
        );
        await PublishUntilConfirmedAsync(sink, Sinks.Message("evt_3", "photos/a", "three"));
        (await broker.ReadAsync("refused", Token)).Select(each => each.Data).ShouldBe(["one", "three"]);
    }

    [Fact]
    [RealDeadlines]
    public async Task A_killed_broker_keeps_confirmed_events_and_the_sink_reconnects()
    {
        var broker = await GetBrokerAsync();
        await using var sink = Sinks.Create(Kind, broker.SettingsFor("killed"));
        var confirmed = new ConcurrentQueue<string>();
        using var failed = new SemaphoreSlim(0);
        using var enough = new CancellationTokenSource();
        var restart = Task.CompletedTask;
        var publishing = Enumerable
            .Range(0, 8)
            .Select(async subject =>
            {
                for (var i = 0; !enough.IsCancellationRequested; i++)
                {
                    var message = Sinks.Message($"evt_{subject}_{i}", $"photos/{subject}", "{}");
                    await Sinks.PublishWithRetriesAsync(sink, message, Token, OnFailure);
                    confirmed.Enqueue(message.Id);
                }
            })
            .ToArray();

        await WaitForMoreThanAsync(100);
        await broker.KillAsync();
        (await failed.WaitAsync(TestTimeout.Limit, Token)).ShouldBeTrue();
        restart = broker.RestartAsync(Token);
        await restart;
        await WaitForMoreThanAsync(confirmed.Count + 100);
        await enough.CancelAsync();
        await Task.WhenAll(publishing);

        var received = (await broker.ReadAsync("killed", Token)).Select(each => each.Id).ToList();
        confirmed.Except(received).ShouldBeEmpty("every confirmed event must have arrived");
        foreach (var ids in received.Distinct().GroupBy(id => id.Split('_')[1], StringComparer.Ordinal))
            ids.ShouldBe(Enumerable.Range(0, ids.Count()).Select(i => $"evt_{ids.Key}_{i}"));

        // On a busy host, the restart can take longer than a publisher's timeout.
        bool OnFailure()
        {
            failed.Release();
            return !restart.IsCompleted;
        }

        // A publisher that makes no progress gives up by itself, and its exception names the cause.
        async Task WaitForMoreThanAsync(int count)
        {
            while (confirmed.Count <= count)
                await await Task.WhenAny([.. publishing, Task.Delay(10, Token)]);
        }
    }

    [Fact]
    [RealDeadlines]
    public async Task An_unavailable_broker_is_reported_with_the_cause_and_without_the_password()
    {
        var port = TestPorts.Allocate();
        await using var sink = Sinks.Create(Kind, SettingsAt(port, "hush-hush"));
        var failures = await Task.WhenAll(
            Enumerable
                .Range(0, 100)
                .Select(i =>
                    Should.ThrowAsync<EventSinkUnavailableException>(() =>
                        sink.PublishAsync(Sinks.Message($"evt_{i}", $"photos/{i}", "{}"), Token)
                    )
                )
        );
        var sentence = failures
            .Select(failure => failure.Message)
            .Distinct(StringComparer.Ordinal)
            .ShouldHaveSingleItem();
        sentence.ShouldContain($"127.0.0.1:{port}");
        sentence.ShouldContain(RefusedConnection);
        failures[0].ToString().ShouldNotContain("hush-hush");
    }

    [Fact]
    [Part(Parts.Integrations)]
    [RealDeadlines]
    public async Task A_broker_that_never_responds_is_reported_as_unavailable()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        await using var sink = Sinks.Create(Kind, SettingsAt(((IPEndPoint)silent.LocalEndpoint).Port, "secret"));

        await Should.ThrowAsync<EventSinkUnavailableException>(
            sink.PublishAsync(Sinks.Message("evt_1", "photos/a", "{}"), Token).WaitAsync(TestTimeout.Limit, Token)
        );
    }

    [Fact]
    public async Task Only_a_traced_event_carries_a_traceparent()
    {
        const string Parent = "00-0123456789abcdef0123456789abcdef-0123456789abcdef-01";
        var broker = await GetBrokerAsync();
        await using var sink = Sinks.Create(Kind, broker.SettingsFor("traced"));
        await PublishUntilConfirmedAsync(
            sink,
            Sinks.Message("evt_1", "photos/a", "{}") with
            {
                TraceParent = Parent,
                TraceState = "a=b",
            }
        );
        await PublishUntilConfirmedAsync(sink, Sinks.Message("evt_2", "photos/a", "{}"));

        (await broker.ReadAsync("traced", Token))
            .Distinct()
            .Select(received => received.TraceParent)
            .ShouldBe([Parent, null]);
    }

    /// <summary>The broker that the tests of this kind share; one of them kills it and starts it again.</summary>
    protected Task<IBroker> GetBrokerAsync() => brokers.GetAsync(Kind, StartBrokerAsync);

    /// <summary>Override this for brokers that would otherwise accept a 3 MB event.</summary>
    protected virtual Task PrepareRefusalAsync(IBroker broker) => Task.CompletedTask;

    /// <summary>Retries while the broker is unavailable, as the dispatcher does.</summary>
    private protected static Task PublishUntilConfirmedAsync(IEventSink sink, EventMessage message) =>
        Sinks.PublishWithRetriesAsync(sink, message, Token);
}

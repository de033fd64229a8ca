using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Text.Json;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Events;

/// <summary>
/// Kills the server and the broker in turn while clients write. Acknowledged changes have an event, rejected ones have none, and each key's events stay in
/// order. An independent client reads the events. <c>BLEEPSTORE_LONG=1</c> makes 100,000 changes per broker.
/// </summary>
[Part(Parts.Faults)]
[RealDeadlines]
public sealed class EventKillTests(ITestOutputHelper output)
{
    private const int Writers = 8;
    private static readonly bool IsLong = Environment.GetEnvironmentVariable("BLEEPSTORE_LONG") == "1";
    private static readonly int Rounds = IsLong ? 40 : 2;
    private static readonly int ChangesPerRound = IsLong ? 2_500 : 250;

    private readonly ConcurrentDictionary<string, string> _acknowledged = new(StringComparer.Ordinal);
    private readonly ConcurrentBag<string> _refused = [];
    private int _changes;
    private volatile bool _isBrokerStarting;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [Part(Parts.Lengthy)]
    [InlineData("redis")]
    [InlineData("webhook")]
    public async Task Killed_servers_and_brokers_cause_no_lost_or_spurious_events(string kind)
    {
        await using var broker = await StartBrokerAsync(kind);
        var environment = broker
            .SettingsFor("kill")
            .ToDictionary(
                setting => $"BLEEPSTORE__QUEUE__{kind}__{setting.Key}".ToUpperInvariant(),
                setting => (string?)setting.Value,
                StringComparer.Ordinal
            );
        environment["BLEEPSTORE__QUEUE__ENABLED"] = "true";
        environment["BLEEPSTORE__QUEUE__BACKEND"] = kind;
        environment["BLEEPSTORE__QUEUE__RETRY_DELAY"] = "20ms";
        await using var server = await ServerProcess.StartAsync(
            new ServerProcessOptions { Environment = environment },
            Token
        );
        using var client = new CrashClient { Endpoint = server.S3Url, Name = "events" };
        await client.CreateBucketAsync(Token);

        using var end = new CancellationTokenSource();
        var writers = Enumerable.Range(0, Writers).Select(number => WriteAsync(client, number, end.Token)).ToList();
        for (var round = 0; round < Rounds; round++)
        {
            await WaitForChangesAsync((round + 1) * ChangesPerRound, writers);
            if (round % 2 == 0)
            {
                await server.KillAsync(Token);
                await server.RestartAsync(Token);
                client.Endpoint = server.S3Url;
            }
            else
            {
                await broker.KillAsync();
                await WaitForChangesAsync(Volatile.Read(ref _changes) + (ChangesPerRound / 5), writers);
                _isBrokerStarting = true;
                await broker.RestartAsync(Token);
                _isBrokerStarting = false;
            }
        }

        await end.CancelAsync();
        await Task.WhenAll(writers);
        await CheckAsync(broker);
    }

    [Theory]
    [Part(Parts.Matrix)]
    [InlineData("rabbitmq")]
    [InlineData("kafka")]
    [InlineData("nats")]
    public Task The_other_brokers_also_get_no_lost_or_spurious_events(string kind) =>
        Killed_servers_and_brokers_cause_no_lost_or_spurious_events(kind);

    private static async Task<IBroker> StartBrokerAsync(string kind) =>
        kind switch
        {
            "redis" => await RedisBroker.StartAsync(Token),
            "rabbitmq" => await RabbitMqBroker.StartAsync(Token),
            "nats" => await NatsBroker.StartAsync(Token),
            "webhook" => await WebhookReceiver.StartAsync(Token),
            _ => new KafkaMockCluster(),
        };

    private async Task WaitForChangesAsync(int changes, List<Task> writers) =>
        await TestTimeout.UntilAsync(() =>
            writers.Find(writer => writer.IsFaulted)?.Exception is { } fault
                ? throw fault
                : Volatile.Read(ref _changes) >= changes
        );

    private async Task WriteAsync(CrashClient client, int writer, CancellationToken end)
    {
        for (var change = 0; !end.IsCancellationRequested; change++)
        {
            // At full speed, the writers starve a starting broker of CPU time and build up a large backlog.
            if (_isBrokerStarting)
                await Task.Delay(200, Token);

            var key = string.Create(CultureInfo.InvariantCulture, $"{writer}-{change / 4 % 5}");
            try
            {
                // Three changes to a key, then one that must be rejected because the key exists again.
                var answer = (change % 4) switch
                {
                    1 => await client.DeleteAsync(key, Token),
                    3 => await client.SendAsync("PUT", $"/events/{key}", [1], Token, ("if-none-match", "*")),
                    _ => await client.PutAsync(key, [(byte)change], Token),
                };
                var requestId = answer.Headers["x-amz-request-id"];
                if (answer.Status == HttpStatusCode.PreconditionFailed)
                {
                    _refused.Add(requestId);
                }
                else if (answer.Status is HttpStatusCode.OK or HttpStatusCode.NoContent)
                {
                    // A delete raises no event if an unanswered request already deleted the key.
                    if (change % 4 != 1)
                        _acknowledged[requestId] = key;
                    Interlocked.Increment(ref _changes);
                }
                else
                {
                    answer.Expect(HttpStatusCode.ServiceUnavailable);
                }
            }
            catch (OutcomeUnknownException)
            {
                await Task.Delay(20, Token);
            }
        }
    }

    private async Task CheckAsync(IBroker broker)
    {
        var missing = new HashSet<string>(_acknowledged.Keys, StringComparer.Ordinal);
        List<(string Id, string Key, string Sequencer, string RequestId)> events = [];
        await TestTimeout.UntilAsync(async () =>
        {
            events = [.. (await broker.ReadAsync("kill", Token)).Select(Read)];
            missing.ExceptWith(events.Select(each => each.RequestId));
            return missing.Count == 0;
        });

        events
            .Select(each => each.RequestId)
            .Intersect(_refused, StringComparer.Ordinal)
            .ShouldBeEmpty("a refused change has no event");
        _refused.ShouldNotBeEmpty();
        var once = events.DistinctBy(each => each.Id, StringComparer.Ordinal).ToList();
        foreach (var key in once.GroupBy(each => each.Key, StringComparer.Ordinal))
        {
            key.Select(each => each.Sequencer)
                .ShouldBe(
                    key.Select(each => each.Sequencer).Order(StringComparer.Ordinal),
                    $"the events of {key.Key} must arrive in order"
                );
        }

        output.WriteLine(
            $"{_acknowledged.Count} acknowledged, {_refused.Count} refused, {once.Count} events, {events.Count - once.Count} of them twice"
        );
    }

    private static (string Id, string Key, string Sequencer, string RequestId) Read(ReceivedEvent received)
    {
        using var json = JsonDocument.Parse(received.Data);
        var data = json.RootElement.GetProperty("data");
        var key = data.TryGetProperty("key", out var name) ? name.GetString()! : "";
        return (
            received.Id,
            key,
            data.GetProperty("sequencer").GetString()!,
            json.RootElement.GetProperty("request_id").GetString()!
        );
    }
}

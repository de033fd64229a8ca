using System.Collections.Concurrent;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Amazon.S3;
using BleepStore.Api.CommandLine;
using BleepStore.Events;
using BleepStore.Events.Delivery;
using BleepStore.Events.Dispatch;
using BleepStore.Maintenance.Presence;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.Tests.Admin.Status;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Minio;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Events;

/// <summary>Streaming, backpressure, health and redrives work on every server of a shared store.</summary>
[Part(Parts.Services)]
public sealed class SharedStoreEventTests : IAsyncDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly string _schema = SharedEngines.NewName("events");
    private readonly ScriptedSink _sink = new();
    private readonly List<TestServer> _servers = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private TestServer Follower => _servers[1];

    [Fact]
    public async Task Every_server_streams_all_events_once_and_leaves_none_queued()
    {
        await StartAsync(DeliverySettings.None);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Token);
        ConcurrentQueue<string>[] seen = [new(), new()];
        var streams = Task.WhenAll(
            _servers.Select(
                async (server, index) =>
                {
                    var live = server.Services.GetRequiredService<LiveEvents>();
                    var events = live.Subscribe();
                    try
                    {
                        await foreach (var next in events.ReadAllAsync(stop.Token))
                            seen[index].Enqueue(next.Rows[0].Key);
                    }
                    finally
                    {
                        live.Unsubscribe(events);
                    }
                }
            )
        );
        await UntilAsync(() => Task.FromResult(_servers.All(server => DeliveryOf(server).GlobalTargets.Length == 2)));

        for (var i = 0; i < 4; i++)
            await PutAsync(_servers[i % 2], $"{i}");

        await TestTimeout.UntilAsync(() => seen.All(keys => keys.Count >= 4));
        await stop.CancelAsync();
        await Should.ThrowAsync<OperationCanceledException>(streams);
        foreach (var keys in seen)
            keys.ShouldBe(["0", "1", "2", "3"], ignoreOrder: true, "events are ordered only per key");

        // A server keeps queueing events until it learns that the other server's subscriber has left.
        await Task.WhenAll(_servers.Select(server => PutAsync(server, "late")));
        await UntilAsync(async () =>
            _servers.All(server => DeliveryOf(server).GlobalTargets.IsEmpty) && await CountAsync() == default
        );
    }

    [Fact]
    public async Task A_client_that_has_the_headers_of_a_stream_gets_the_next_write_of_another_server()
    {
        await StartAsync(DeliverySettings.None);
        var request = new TestRequest("GET", "/admin/events/stream", "localhost");
        var signer = new TestSigner(Follower.AccessKey, Follower.SecretKey, Follower.Region);
        signer.SignHeader(request, TimeProvider.System.GetUtcNow());
        using var connection = await RawConnection.OpenAsync(Follower.AdminEndpoint!, Token);
        await connection.WriteAsync(request.ToBytes(), Token);
        var headers = await connection.ReadUntilAsync("\r\n\r\n"u8.ToArray(), Token);
        Encoding.ASCII.GetString(headers).ShouldStartWith("HTTP/1.1 200");

        DeliveryOf(_servers[0]).GlobalTargets.Length.ShouldBe(1);
        await PutAsync(_servers[0], "a");

        var body = await connection.ReadUntilAsync("sequencer"u8.ToArray(), Token).WaitAsync(TestTimeout.Limit, Token);
        Encoding.UTF8.GetString(body).ShouldContain("\"key\":\"a\"");
    }

    [Fact]
    public async Task A_follower_rejects_writes_for_a_missing_target_whose_backlog_is_full()
    {
        await StartAsync(DeliverySettings.None with { Dispatch = new DispatchSettings { MaxPending = 1 } });
        const string document =
            "<NotificationConfiguration><QueueConfiguration><Queue>arn:bleepstore:sqs::gone</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>";
        var skip = ("x-amz-skip-destination-validation", "true");
        (await Follower.SendAsync("PUT", "/photos?notification", document, headers: skip)).Status.ShouldBe(200);

        await PutAsync(Follower, "a");
        await UntilAsync(() => Task.FromResult(DeliveryOf(Follower).IsFull));

        (await Follower.SendAsync("PUT", "/photos/b", "text")).Status.ShouldBe(503);
    }

    [Fact]
    public async Task A_follower_reports_an_outage_and_enforces_max_pending_until_the_broker_recovers()
    {
        _sink.Before = _ => Task.FromException(new EventSinkUnavailableException("The broker is down."));
        await StartAsync(
            new DeliverySettings(
                [("sink", () => _sink)],
                "sink",
                new DispatchSettings { MaxPending = 2, RetryDelay = TimeSpan.FromMilliseconds(10) }
            )
        );
        await UntilAsync(async () => await ReadHealthAsync() == "degraded");
        DeliveryOf(Follower).GetTargets().ShouldHaveSingleItem().PauseReason.ShouldBe("The broker is down.");

        await PutAsync(Follower, "a");
        await TestTimeout.UntilAsync(() => DeliveryOf(Follower).IsFull);
        (await Should.ThrowAsync<AmazonS3Exception>(() => PutAsync(Follower, "b"))).StatusCode.ShouldBe(
            HttpStatusCode.ServiceUnavailable
        );

        _sink.Before = _ => Task.CompletedTask;
        await UntilAsync(async () => await ReadHealthAsync() == "ok");
        await PutAsync(Follower, "b");
    }

    [Fact]
    public async Task The_leader_delivers_dead_letters_that_a_follower_requeued()
    {
        _sink.Before = _ => Task.FromException(new EventRefusedException("The event is invalid."));
        await StartAsync(
            new DeliverySettings([("sink", () => _sink)], "sink", new DispatchSettings { MaxAttempts = 1 })
        );
        await TestTimeout.UntilAsync(async () => (await CountAsync()).DeadLetters == 1);
        _sink.Before = _ => Task.CompletedTask;

        await CommandLineApp.RunAsync(
            ["events", "redrive", "--url", Follower.AdminEndpoint!.ToString()],
            new Dictionary<string, string>(),
            TextWriter.Null,
            TextWriter.Null
        );

        await UntilAsync(async () => await CountAsync() == default);
        _sink.Taken.ShouldHaveSingleItem().Type.ShouldBe("bucket.created");
    }

    [Fact]
    public async Task A_leader_without_targets_keeps_the_events_that_a_follower_queues()
    {
        await StartAsync(DeliverySettings.None);
        const string document =
            "<NotificationConfiguration><QueueConfiguration><Queue>arn:bleepstore:sqs::gone</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>";
        var skip = ("x-amz-skip-destination-validation", "true");
        (await Follower.SendAsync("PUT", "/photos?notification", document, headers: skip)).Status.ShouldBe(200);

        for (var letters = 1; letters <= 2; letters++)
        {
            await PutAsync(Follower, "a");
            await UntilAsync(async () => await CountAsync() == new OutboxCounters(Events: 0, letters));
        }

        await Follower.WaitForFindingAsync(StatusKinds.EventTargetMissing);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers)
            await server.DisposeAsync();
        await _sink.DisposeAsync();
        _directory.Dispose();
    }

    private static EventDelivery DeliveryOf(TestServer server) => server.Services.GetRequiredService<EventDelivery>();

    private static async Task PutAsync(TestServer server, string key)
    {
        using var client = server.CreateClient(server.AccessKey, server.SecretKey, config => config.MaxErrorRetry = 0);
        await client.PutObjectAsync(
            new()
            {
                BucketName = "photos",
                Key = key,
                ContentBody = "x",
            },
            Token
        );
    }

    private ValueTask<OutboxCounters> CountAsync() =>
        Follower.Services.GetRequiredService<IMetadataStore>().CountEventsAsync(Token);

    private async Task<string?> ReadHealthAsync()
    {
        using var http = Follower.CreateHttpClient();
        using var response = await http.GetAsync("/health", Token);
        return JsonNode.Parse(await response.Content.ReadAsStringAsync(Token))!["status"]!.GetValue<string>();
    }

    /// <summary>Sends heartbeats ahead of their schedule until the condition holds.</summary>
    private Task UntilAsync(Func<Task<bool>> condition) =>
        TestTimeout.UntilAsync(() =>
        {
            _servers.ForEach(server => server.Services.GetRequiredService<Heartbeat>().SendNow());
            return condition();
        });

    private async Task StartAsync(DeliverySettings delivery)
    {
        var postgres = await SharedServers.GetPostgresAsync();
        void Configure(TestServerOptions options)
        {
            options
                .Set("metadata.engine", "postgres")
                .Set("metadata.postgres.connection_string", postgres.ConnectionString)
                .Set("metadata.postgres.schema", _schema)
                .Set("encryption.root_key_file", _directory.Join("root.key"));
            options.ConfigureServices = services => services.AddSingleton(delivery);
        }

        _servers.Add(await TestServer.StartAsync(Configure));
        await _servers[0].Client.PutBucketAsync("photos", Token);
        _servers.Add(await TestServer.StartAsync(Configure));
        Follower.Services.GetRequiredService<Heartbeat>().IsLeader.ShouldBeFalse();
    }
}

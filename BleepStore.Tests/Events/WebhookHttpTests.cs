using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using BleepStore.Events;
using BleepStore.Events.Webhook;
using BleepStore.Tests.Events.Brokers;
using Microsoft.AspNetCore.Builder;

namespace BleepStore.Tests.Events;

/// <summary>Authentication, rate limits and timeouts of the webhook sink.</summary>
public sealed class WebhookHttpTests
{
    private readonly FakeTimeProvider _time = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("ann:p%40ss:w%C3%B6rd@", "ann:p@ss:wörd")]
    [InlineData("token@", "token:")]
    public async Task Credentials_in_the_URL_are_sent_as_basic_authentication(string userInfo, string expected)
    {
        var seen = "";
        await using var receiver = await HttpReceiver.StartAsync(context =>
        {
            seen = context.Request.Headers.Authorization.ToString();
            return Task.CompletedTask;
        });
        await using var sink = CreateSink(receiver, userInfo);

        await PublishAsync(sink);

        seen.ShouldBe("Basic " + Convert.ToBase64String(System.Text.Encoding.UTF8.GetBytes(expected)));
    }

    [Fact]
    public async Task A_proxy_receives_the_credentials_in_its_URL()
    {
        await using var proxy = await HttpReceiver.StartAsync(context =>
        {
            context.Response.StatusCode =
                context.Request.Headers.ProxyAuthorization == "Basic " + Convert.ToBase64String("ann:right"u8)
                    ? 204
                    : 407;
            context.Response.Headers.ProxyAuthenticate = "Basic realm=\"test\"";
            return Task.CompletedTask;
        });
        await using var right = Sinks.Create(
            "webhook",
            new Dictionary<string, string> { ["url"] = UrlOf(proxy, ""), ["proxy"] = UrlOf(proxy, "ann:right@") }
        );
        await using var wrong = Sinks.Create(
            "webhook",
            new Dictionary<string, string> { ["url"] = UrlOf(proxy, ""), ["proxy"] = UrlOf(proxy, "ann:wrong@") }
        );

        await PublishAsync(right);
        (await Should.ThrowAsync<EventSinkUnavailableException>(() => PublishAsync(wrong))).Message.ShouldContain(
            "proxy's credentials"
        );
    }

    [Theory]
    [InlineData(429, "120", 120.0)]
    [InlineData(403, "7", 7.0)]
    [InlineData(409, "7", 7.0)]
    [InlineData(503, "Thu, 01 Jan 2026 00:01:30 GMT", 90.0)]
    [InlineData(503, "soon", null)]
    public async Task Retry_After_is_reported_and_queued_events_are_not_sent(int status, string header, double? seconds)
    {
        var (requests, queued) = (0, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        await using var receiver = await HttpReceiver.StartAsync(context =>
        {
            Interlocked.Increment(ref requests);
            (context.Response.StatusCode, context.Response.Headers.RetryAfter, context.Response.Headers.Date) = (
                status,
                header,
                "Thu, 01 Jan 2026 00:00:00 GMT"
            );
            return queued.Task.WaitAsync(Token);
        });
        await using var sink = CreateSink(receiver);
        var publishes = Enumerable
            .Range(0, 2 * WebhookSink.MaxConcurrentRequests)
            .Select(_ => PublishAsync(sink))
            .ToArray();
        queued.SetResult();

        foreach (var publish in publishes)
        {
            ((await Should.ThrowAsync<EventSinkUnavailableException>(publish)).RetryAfter?.TotalSeconds).ShouldBe(
                seconds
            );
        }

        requests.ShouldBe(WebhookSink.MaxConcurrentRequests);
    }

    [Theory]
    [InlineData(500, null, true)]
    [InlineData(502, null, true)]
    [InlineData(504, null, true)]
    [InlineData(500, "5", false)]
    [InlineData(503, null, false)]
    [InlineData(429, null, false)]
    [InlineData(401, null, false)]
    [InlineData(307, null, false)]
    public async Task Only_a_server_error_may_be_caused_by_the_event(int status, string? retryAfter, bool expected)
    {
        await using var receiver = await HttpReceiver.StartAsync(context =>
        {
            context.Response.StatusCode = status;
            context.Response.Headers.RetryAfter = retryAfter;
            return Task.CompletedTask;
        });
        await using var sink = CreateSink(receiver);

        (await Should.ThrowAsync<EventSinkUnavailableException>(PublishAsync(sink))).MayBeCausedByEvent.ShouldBe(
            expected
        );
    }

    [Fact]
    [RealDeadlines]
    public async Task The_timeout_starts_when_a_request_leaves_the_queue()
    {
        var arrivals = Channel.CreateUnbounded<TaskCompletionSource>();
        await using var receiver = await HttpReceiver.StartAsync(context =>
        {
            var response = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            arrivals.Writer.TryWrite(response);
            return response.Task.WaitAsync(context.RequestAborted);
        });
        await using var sink = CreateSink(receiver);
        var publishes = Enumerable
            .Range(0, 2 * WebhookSink.MaxConcurrentRequests)
            .Select(_ => PublishAsync(sink))
            .ToArray();

        foreach (var wave in publishes.Chunk(WebhookSink.MaxConcurrentRequests))
        {
            var responses = await arrivals.Reader.ReadAllAsync(Token).Take(wave.Length).ToListAsync(Token);
            _time.Advance(TimeSpan.FromSeconds(9));
            responses.ForEach(response => response.SetResult());
            await Task.WhenAll(wave);
        }

        var unanswered = PublishAsync(sink);
        await arrivals.Reader.ReadAsync(Token);
        _time.Advance(TimeSpan.FromSeconds(10));
        (await Should.ThrowAsync<EventSinkUnavailableException>(unanswered)).Message.ShouldContain("timed out");
    }

    [Theory]
    [InlineData("1.0", 0)]
    [InlineData("1.1", 2)]
    public async Task A_receiver_that_closes_connections_without_notice_gets_every_event(string version, int reuses)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var (answered, dropped) = (0, 0);
        _ = ServeAsync();
        await using var sink = new WebhookSink(
            new SinkSettings(
                new Dictionary<string, string>
                {
                    ["url"] = $"http://{listener.LocalEndpoint}/",
                    ["allow_private"] = "true",
                }
            ),
            _time
        );

        for (var i = 0; i < 4; i++)
            await PublishAsync(sink);

        (answered, dropped).ShouldBe((4, reuses));

        // The close arrives as late as possible: when the connection already carries the next request.
        async Task ServeAsync()
        {
            using var client = await listener.AcceptTcpClientAsync(Token);
            _ = ServeAsync();
            var (stream, body) = (client.GetStream(), new char[2]);
            using var reader = new StreamReader(stream);
            while (await reader.ReadLineAsync(Token) is { Length: > 0 })
            {
                // Skip the headers.
            }

            await reader.ReadBlockAsync(body, Token);
            Interlocked.Increment(ref answered);
            await stream.WriteAsync(
                System.Text.Encoding.ASCII.GetBytes($"HTTP/{version} 200 OK\r\nContent-Length: 0\r\n\r\n"),
                Token
            );
            if (await reader.ReadLineAsync(Token) is not null)
                Interlocked.Increment(ref dropped);
        }
    }

    private static Task PublishAsync(IEventSink sink) =>
        sink.PublishAsync(Sinks.Message("evt_1", "photos/a", "{}"), Token);

    private static string UrlOf(WebApplication server, string userInfo) =>
        server.Urls.First().Replace("://", "://" + userInfo, StringComparison.Ordinal);

    private WebhookSink CreateSink(WebApplication receiver, string userInfo = "") =>
        new(
            new SinkSettings(
                new Dictionary<string, string> { ["url"] = UrlOf(receiver, userInfo), ["allow_private"] = "true" }
            ),
            _time
        );
}

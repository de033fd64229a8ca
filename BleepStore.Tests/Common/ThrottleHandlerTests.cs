using System.Collections.Concurrent;
using System.Net;

namespace BleepStore.Tests.Common;

/// <summary>The order in which requests reach a server that throttles, on a clock that only the test advances.</summary>
public sealed class ThrottleHandlerTests : IDisposable
{
    private const int DownloadBytes = ThrottleHandler.BufferedBytes + 1;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    private readonly FakeTimeProvider _time = new();
    private readonly ConcurrentQueue<string> _sent = new();
    private readonly ServerLimit _limit;
    private readonly HttpMessageInvoker _client;
    private Func<string, HttpResponseMessage> _respond = _ => new(HttpStatusCode.OK);

    public ThrottleHandlerTests()
    {
        _limit = new ServerLimit(_time);
        _client = new(new ThrottleHandler(new Server(this), _time, _ => _limit));
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task After_a_pause_locks_come_first_then_clients_then_background_work()
    {
        await PauseAsync();
        Task[] waiting =
        [
            SendAsync("background"),
            SendAsync("client", priority: RequestPriority.Client),
            SendAsync("lock", priority: RequestPriority.Control),
        ];

        _time.Advance(Pause - TimeSpan.FromMilliseconds(1));
        waiting.ShouldAllBe(task => !task.IsCompleted);
        await AdvanceUntilAsync(waiting[2], queued: 3);
        await AdvanceUntilAsync(waiting[1], queued: 2);
        await AdvanceUntilAsync(waiting[0]);

        _sent.ShouldBe(["lock", "client", "background"]);
    }

    [Fact]
    public async Task A_download_keeps_its_connection_but_a_lock_does_not_wait_for_it()
    {
        _respond = name => name == "busy" ? Reject(HttpStatusCode.TooManyRequests) : Download();
        await SendAsync("busy");
        using var download = await OpenAsync("download");
        _time.Advance(TimeSpan.FromSeconds(2));
        await SendAsync("busy");
        await SendAsync("busy");

        var data = SendAsync("data");
        await AdvanceUntilAsync(SendAsync("lock", priority: RequestPriority.Control), queued: 2);
        _sent.ShouldNotContain("data");
        (await download.Content.ReadAsByteArrayAsync(Token)).Length.ShouldBe(DownloadBytes);
        _time.Advance(TimeSpan.FromMilliseconds(300));

        await data.WaitAsync(TestTimeout.Limit, Token);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_change_that_has_waited_is_sent_only_right_after_its_check(bool isOwned)
    {
        await PauseAsync();
        var retry = new TransferPolicy(TransferLimits.Background, _time).Begin();
        retry.Check = async _ =>
        {
            await SendAsync("check", priority: RequestPriority.Control);
            if (!isOwned)
                throw new IOException("Lost the lock.");
        };

        var change = SendAsync("change", retry);
        _time.Advance(Pause);
        await AdvanceUntilAsync(change);

        change.IsFaulted.ShouldBe(!isOwned);
        _sent.ShouldBe(isOwned ? ["check", "change"] : ["check"]);
    }

    [Fact]
    public async Task Waiting_for_a_turn_is_no_stall()
    {
        await PauseAsync();
        using var stall = new StallTimer(Pause / 2, _time, Token);
        using var scope = RequestScope.Begin(stall);

        var waiting = SendAsync("data");
        _time.Advance(Pause);
        await AdvanceUntilAsync(waiting);

        stall.HasExpired.ShouldBeFalse();
        _time.Advance(Pause);
        stall.HasExpired.ShouldBeTrue();
    }

    [Fact]
    public async Task A_client_waits_no_longer_than_its_limit()
    {
        await PauseAsync();
        var retry = new TransferPolicy(TransferLimits.Request with { Throttling = Pause / 2 }, _time).Begin();

        var waiting = SendAsync("client", retry);
        _time.Advance(Pause / 2);

        await Should.ThrowAsync<MissedTurnException>(waiting);
        _sent.ShouldBeEmpty();
        (await retry.WaitAsync(TransferFault.Throttled, new IOException(), Token)).ShouldBeFalse();
    }

    [Theory]
    [InlineData("7", 7)]
    [InlineData("86400", 30)]
    [InlineData("Sat, 01 Jan 2000 00:00:09 GMT", 9)]
    [InlineData("Fri, 31 Dec 1999 00:00:00 GMT", 0)]
    [InlineData("soon", 0)]
    public async Task Retry_After_is_honored_up_to_its_bound(string header, int seconds)
    {
        _respond = _ => Reject(HttpStatusCode.TooManyRequests, header);

        (await SendAsync("data"))!.RetryAfter.ShouldBe(TimeSpan.FromSeconds(seconds));
    }

    [Theory]
    [InlineData("SlowDown", 30)]
    [InlineData("SlowDownRead", 0)]
    public async Task Unreadable_objects_do_not_slow_the_others(string code, int seconds)
    {
        _respond = name =>
            name.StartsWith("bad", StringComparison.Ordinal)
                ? Reject(HttpStatusCode.ServiceUnavailable, "60", code)
                : Download();

        foreach (var name in new[] { "bad1", "bad2", "bad3", "bad1", "good1", "bad2", "good2", "good3" })
        {
            var rejection = await SendAsync(name).WaitAsync(TestTimeout.Limit, Token);
            rejection?.IsGeneral.ShouldBeFalse();
            rejection?.RetryAfter.ShouldBe(TimeSpan.FromSeconds(seconds));
        }
    }

    [Fact]
    public async Task A_read_that_succeeds_after_SlowDown_proves_that_the_server_throttles()
    {
        _respond = _ => _sent.Count == 2 ? Download() : Reject(HttpStatusCode.ServiceUnavailable, code: "SlowDown");

        (await SendAsync("first"))!.IsGeneral.ShouldBeFalse();
        (await SendAsync("first")).ShouldBeNull();
        (await SendAsync("second"))!.IsGeneral.ShouldBeTrue();
    }

    private static HttpResponseMessage Download() =>
        new(HttpStatusCode.OK) { Content = new ByteArrayContent(new byte[DownloadBytes]) };

    private static HttpResponseMessage Reject(HttpStatusCode status, string? retryAfter = null, string code = "")
    {
        var response = new HttpResponseMessage(status) { Content = new StringContent($"<Code>{code}</Code>") };
        response.Headers.Date = new DateTimeOffset(2000, 1, 1, 0, 0, 0, TimeSpan.Zero);
        if (retryAfter is not null)
            response.Headers.TryAddWithoutValidation("Retry-After", retryAfter);
        return response;
    }

    private async Task PauseAsync()
    {
        _respond = _ => Reject(HttpStatusCode.TooManyRequests, "5");
        await SendAsync("first");
        _respond = _ => new(HttpStatusCode.OK);
        _sent.Clear();
    }

    // The clock moves only while every unfinished request is in the queue, so it never runs ahead of one that has got its turn.
    private Task AdvanceUntilAsync(Task request, int queued = 1) =>
        TestTimeout.StepUntilAsync(() =>
        {
            if (_limit.Waiting == queued && !request.IsCompleted)
                _time.Advance(TimeSpan.FromMilliseconds(20));
            return request.IsCompleted;
        });

    private async Task<Rejection?> SendAsync(string name, TransferRetry? retry = null, RequestPriority? priority = null)
    {
        retry ??= new TransferPolicy(TransferLimits.Background, _time).Begin();
        using var scope = RequestScope.Begin(retry: retry, priority: priority);
        using var response = await OpenAsync(name);
        return retry.Rejection;
    }

    private async Task<HttpResponseMessage> OpenAsync(string name)
    {
        using var scope = RequestScope.Begin();
        using var request = new HttpRequestMessage(HttpMethod.Get, "http://127.0.0.1/" + name);
        return await _client.SendAsync(request, Token);
    }

    private sealed class Server(ThrottleHandlerTests test) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            var name = request.RequestUri!.AbsolutePath[1..];
            test._sent.Enqueue(name);
            return Task.FromResult(test._respond(name));
        }
    }
}

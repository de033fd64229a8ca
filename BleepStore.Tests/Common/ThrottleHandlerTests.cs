using System.Collections.Concurrent;
using System.Net;

namespace BleepStore.Tests.Common;

/// <summary>The order in which requests reach a server that throttles, on a clock that only the test advances.</summary>
public sealed class ThrottleHandlerTests : IDisposable
{
    private const int DownloadBytes = ThrottleHandler.BufferedBytes + 1;

    private static readonly TimeSpan LongWait = TimeSpan.FromSeconds(5);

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
    public async Task Locks_come_first_then_clients_then_background_work()
    {
        await CongestAsync();
        Task[] waiting =
        [
            SendAsync("background"),
            SendAsync("client", priority: RequestPriority.Client),
            SendAsync("lock", priority: RequestPriority.Control),
        ];

        waiting.ShouldAllBe(task => !task.IsCompleted);
        await AdvanceUntilAsync(waiting[2], queued: 3);
        await AdvanceUntilAsync(waiting[1], queued: 2);
        await AdvanceUntilAsync(waiting[0]);

        _sent.ShouldBe(["lock", "client", "background"]);
    }

    [Fact]
    public async Task A_Retry_After_delays_no_other_request()
    {
        _respond = name => name == "busy" ? Reject(HttpStatusCode.TooManyRequests, "20") : Download();

        (await SendAsync("busy"))!.RetryAfter.ShouldBe(TimeSpan.FromSeconds(20));

        SendAsync("other").IsCompletedSuccessfully.ShouldBeTrue();
    }

    [Fact]
    public async Task Rejected_writes_slow_other_writes_but_no_reads()
    {
        await CongestAsync(HttpMethod.Put);

        var write = SendAsync("write", method: HttpMethod.Put);
        for (var read = 0; read < 100; read++)
            SendAsync("read").IsCompletedSuccessfully.ShouldBeTrue();

        write.IsCompleted.ShouldBeFalse();
        await AdvanceUntilAsync(write);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Only_a_background_download_keeps_its_connection(bool isBackground)
    {
        _respond = name => name == "busy" ? Reject(HttpStatusCode.TooManyRequests) : Download();
        await SendAsync("busy");
        _time.Advance(TimeSpan.FromSeconds(2));
        using var scope = RequestScope.Begin(
            priority: isBackground ? RequestPriority.Background : RequestPriority.Client
        );
        using var download = await OpenAsync("download");
        await SendAsync("busy");
        await SendAsync("busy");
        _time.Advance(TimeSpan.FromMilliseconds(200));
        await SendAsync("busy");

        var small = SendAsync("small");
        _time.Advance(TimeSpan.FromMilliseconds(500));

        _limit.Waiting.ShouldBe(isBackground ? 1 : 0);
        (await download.Content.ReadAsByteArrayAsync(Token)).Length.ShouldBe(DownloadBytes);
        await small.WaitAsync(TestTimeout.Limit, Token);
    }

    [Fact]
    public async Task A_long_wait_for_a_turn_is_reported()
    {
        await CongestAsync();
        var shown = new List<string?>();
        var policy = new TransferPolicy(TransferLimits.Command, _time, cause => shown.Add(cause?.Message));
        var ahead = Enumerable.Range(0, 1000).Select(_ => SendAsync("ahead")).ToList();

        var waiting = SendAsync("data", policy.Begin());
        _time.Advance(TransferRetry.QuietThrottling);

        shown.ShouldBe(["The server is throttling requests."]);
        _time.Advance(AdaptiveLimit.Lifetime);

        // A request that ended during the jump may have set the queue's timer to a time after it.
        await TestTimeout.StepUntilAsync(() =>
        {
            _time.Advance(TimeSpan.FromMilliseconds(20));
            return _limit.Waiting == 0;
        });
        await Task.WhenAll([waiting, .. ahead]).WaitAsync(TestTimeout.Limit, Token);
    }

    [Theory]
    [InlineData("GET", 429, "60", "Server", "MinIO", 0)]
    [InlineData("PUT", 429, "60", "Server", "MinIO", 0)]
    [InlineData("DELETE", 503, "60", "Server", "MinIO", 0)]
    [InlineData("POST", 503, "120", "Server", "MinIO/RELEASE.2020-10-28T08-16-50Z", 0)]
    [InlineData("PUT", 503, "60", "", "<Code>SlowDownWrite</Code>", 0)]
    [InlineData("PUT", 503, "60", "", "<Code>XMinioServerNotInitialized</Code>", 0)]
    [InlineData("GET", 429, "60", "", "<Message>Please reduce your request rate</Message>", 0)]
    [InlineData("HEAD", 429, "60", "X-RateLimit-Limit", "4", 0)]
    [InlineData("GET", 429, "7", "Server", "MinIO", 7)]
    [InlineData("GET", 503, "60", "", "<Message>Please reduce your request rate.</Message>", 30)]
    public async Task The_constant_Retry_After_of_MinIO_is_ignored_even_behind_a_proxy(
        string method,
        int status,
        string retryAfter,
        string header,
        string text,
        int seconds
    )
    {
        using var response = new HttpResponseMessage((HttpStatusCode)status);
        response.Headers.Add("Retry-After", retryAfter);
        response.Headers.Add("x-amz-id-2", "host");
        if (header.Length > 0)
            response.Headers.TryAddWithoutValidation(header, text);
        else
            response.Content = new StringContent(text);

        var rejection = await Rejection.FindAsync(HttpMethod.Parse(method), response, Token);

        rejection!.RetryAfter.ShouldBe(TimeSpan.FromSeconds(seconds));
    }

    [Fact]
    public async Task Background_work_does_not_come_between_a_check_and_its_change()
    {
        await CongestAsync();
        var retry = new TransferPolicy(TransferLimits.Background, _time).Begin();
        var isChecking = new TaskCompletionSource();
        var isChecked = new TaskCompletionSource();
        retry.Check = token =>
        {
            isChecking.SetResult();
            return isChecked.Task.WaitAsync(token);
        };
        var change = SendAsync("change", retry, method: HttpMethod.Delete);
        _time.Advance(LongWait);
        await isChecking.Task.WaitAsync(TestTimeout.Limit, Token);

        var data = SendAsync("data");
        _time.Advance(TimeSpan.FromSeconds(1));
        isChecked.SetResult();
        await change.WaitAsync(TestTimeout.Limit, Token);
        await AdvanceUntilAsync(data);

        _sent.ShouldBe(["change", "data"]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_change_that_has_waited_is_sent_only_right_after_its_check(bool isOwned)
    {
        await CongestAsync();
        var retry = new TransferPolicy(TransferLimits.Background, _time).Begin();
        retry.Check = async _ =>
        {
            await SendAsync("check", priority: RequestPriority.Control);
            if (!isOwned)
                throw new IOException("Lost the lock.");
        };

        var change = SendAsync("change", retry, method: HttpMethod.Delete);
        _time.Advance(LongWait);
        await AdvanceUntilAsync(change);

        change.IsFaulted.ShouldBe(!isOwned);
        _sent.ShouldBe(isOwned ? ["check", "change"] : ["check"]);
    }

    [Fact]
    public async Task Waiting_for_a_turn_is_no_stall()
    {
        await CongestAsync();
        using var stall = new StallTimer(LongWait / 2, _time, Token);
        using var scope = RequestScope.Begin(stall);

        var waiting = SendAsync("data");
        _time.Advance(LongWait);
        await AdvanceUntilAsync(waiting);

        stall.HasExpired.ShouldBeFalse();
        _time.Advance(LongWait);
        stall.HasExpired.ShouldBeTrue();
    }

    [Fact]
    public async Task A_client_waits_no_longer_than_its_limit()
    {
        await CongestAsync();
        var limits = TransferLimits.Request with { Throttling = TimeSpan.FromMilliseconds(50) };
        var retry = new TransferPolicy(limits, _time).Begin();

        var waiting = SendAsync("client", retry);
        _time.Advance(limits.Throttling);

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

    // Starts the limit, so that the next request must wait for a tenth of a second.
    private async Task CongestAsync(HttpMethod? method = null)
    {
        _respond = _ => Reject(HttpStatusCode.TooManyRequests);
        await SendAsync("first", method: method);
        await SendAsync("second", method: method);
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

    private async Task<Rejection?> SendAsync(
        string name,
        TransferRetry? retry = null,
        RequestPriority? priority = null,
        HttpMethod? method = null
    )
    {
        retry ??= new TransferPolicy(TransferLimits.Background, _time).Begin();
        using var scope = RequestScope.Begin(retry: retry, priority: priority);
        using var response = await OpenAsync(name, method);
        return retry.Rejection;
    }

    private async Task<HttpResponseMessage> OpenAsync(string name, HttpMethod? method = null)
    {
        using var scope = RequestScope.Begin();
        using var request = new HttpRequestMessage(method ?? HttpMethod.Get, "http://127.0.0.1/" + name);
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

using System.Globalization;
using System.Runtime.CompilerServices;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Pipeline.Live;
using BleepStore.Tests.Admin.Observability;

namespace BleepStore.Tests.Admin.Live;

/// <summary>The errors that a server keeps for watchers that arrive later.</summary>
public sealed class RecentErrorTests
{
    private static readonly TraceFilter Earlier = new(HasEarlierErrors: true);

    private readonly FakeTimeProvider _time = new();
    private readonly LiveRequests _live;

    public RecentErrorTests() => _live = new LiveRequests(() => "here", _time);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Only_the_latest_errors_are_kept_and_only_a_watcher_that_asks_gets_them()
    {
        for (var i = 0; i < 1000; i++)
        {
            Fail(_live, i);
            _live.Completed(Summaries.Of());
        }

        var lines = await DrainAsync(_live.TryWatch(Earlier)!);

        NumbersOf(lines).ShouldBe(Enumerable.Range(1000 - RecentErrors.MaxCount, RecentErrors.MaxCount));
        lines.OfType<TracedRequest>().ShouldAllBe(request => request.Earlier && request.UserAgent == "test/1.0");
        lines[^1].ShouldBeOfType<TraceNotice>().Count.ShouldBe(RecentErrors.MaxCount);
        NumbersOf(await DrainAsync(_live.TryWatch(new TraceFilter(IsErrorsOnly: true))!)).ShouldBeEmpty();
    }

    [Fact]
    public async Task Large_errors_are_limited_by_their_size()
    {
        var text = new string('x', 100_000);
        for (var i = 0; i < RecentErrors.MaxCount; i++)
        {
            _live.Completed(Summaries.Of(status: 403, key: text, userAgent: text) with { Cause = text });
        }

        var kept = (await DrainAsync(_live.TryWatch(Earlier)!)).OfType<TracedRequest>().ToList();

        kept.Sum(request => sizeof(char) * (request.Key + request.Reason + request.UserAgent).Length)
            .ShouldBeInRange(RecentErrors.MaxBytes / 2, RecentErrors.MaxBytes);
    }

    [Theory]
    [InlineData("other", null, 0, "b")]
    [InlineData(null, "ANN", 0, "c")]
    [InlineData(null, "ann-key", 0, "c")]
    [InlineData(null, null, 1, "d")]
    public async Task Filters_apply_to_earlier_errors(string? bucket, string? user, int seconds, string key)
    {
        var ann = new Caller.Account("account", "account", "ann-key", IsRoot: false) { User = "ann" };
        _live.Completed(Summaries.Of(status: 404, key: "a"));
        _live.Completed(Summaries.Of(status: 404, key: "b", bucket: "other"));
        _live.Completed(
            Summaries.Of(key: "c") with
            {
                Caller = ann,
                AccessKey = ann.AccessKey,
                Cause = "Denied 1 of 2 keys.",
            }
        );
        _live.Completed(Summaries.Of(status: 500, key: "d", milliseconds: 1500));

        var lines = await DrainAsync(
            _live.TryWatch(Earlier with { Bucket = bucket, User = user, MinDuration = TimeSpan.FromSeconds(seconds) })!
        );

        lines.OfType<TracedRequest>().Select(request => request.Key).ShouldBe([key]);
    }

    [Fact]
    public async Task A_watcher_that_arrives_while_requests_fail_gets_each_error_once()
    {
        for (var round = 0; round < 50; round++)
        {
            var live = new LiveRequests(() => "here", _time);
            var failing = Task.Run(() => Parallel.For(0, RecentErrors.MaxCount, number => Fail(live, number)), Token);
            var watchers = new List<TraceWatcher>();
            while (watchers.Count < LiveRequests.MaxWatchers)
            {
                await Task.Yield();
                watchers.Add(live.TryWatch(Earlier)!);
            }

            await failing;
            foreach (var watcher in watchers)
            {
                NumbersOf(await DrainAsync(watcher)).Order().ShouldBe(Enumerable.Range(0, RecentErrors.MaxCount));
            }
        }
    }

    [Fact]
    public async Task The_earlier_errors_of_many_servers_leave_the_buffer_to_live_requests()
    {
        var watcher = _live.TryWatch(Earlier)!;
        var earlier = TracedRequest.Of(Summaries.Of(status: 404), "peer", time: default) with { Earlier = true };
        for (var i = 0; i < 32 * RecentErrors.MaxCount; i++)
        {
            watcher.Add(earlier);
        }

        _live.Completed(Summaries.Of());

        (await DrainAsync(watcher)).OfType<TracedRequest>().Count().ShouldBe((32 * RecentErrors.MaxCount) + 1);
    }

    [Fact]
    public async Task A_reconnection_fills_its_gap_without_duplicates()
    {
        using var stop = new CancellationTokenSource();
        var watcher = _live.TryWatch(Earlier)!;
        var peers = new FlakyPeers(_time);
        var following = new PeerFollower(peers, watcher, _time).RunAsync(stop.Token);

        await TestTimeout.StepUntilAsync(() =>
        {
            _time.Advance(PeerFollower.PollInterval);
            return peers.Failures >= 9;
        });
        await stop.CancelAsync();
        await following;

        var lines = await DrainAsync(watcher);
        NumbersOf(lines).ShouldBe(Enumerable.Range(0, peers.Failures - 1));
    }

    private static void Fail(LiveRequests live, int number) =>
        live.Completed(Summaries.Of(status: 404) with { RequestId = number.ToString(CultureInfo.InvariantCulture) });

    private static IEnumerable<int> NumbersOf(List<TraceLine> lines) =>
        lines.OfType<TracedRequest>().Select(request => int.Parse(request.RequestId, CultureInfo.InvariantCulture));

    private static async Task<List<TraceLine>> DrainAsync(TraceWatcher watcher)
    {
        watcher.Dispose();
        var lines = new List<TraceLine>();
        while (await watcher.ReadAsync(Timeout.InfiniteTimeSpan, Token) is { Length: > 0 } batch)
        {
            lines.AddRange(batch);
        }

        return lines;
    }

    /// <summary>A server that fails a request before, during and after each of its short connections.</summary>
    private sealed class FlakyPeers(TimeProvider time) : ITracePeers
    {
        private readonly LiveRequests _flaky = new(() => "flaky", time);

        public int Failures { get; private set; }

        public Task<TracePeer[]> ListAsync(CancellationToken cancellationToken) =>
            Task.FromResult<TracePeer[]>([new("flaky", WatchFlakyAsync)]);

        private async IAsyncEnumerable<TraceLine[]> WatchFlakyAsync(
            TraceFilter filter,
            [EnumeratorCancellation] CancellationToken cancellationToken
        )
        {
            Fail(_flaky, Failures++);
            using (var watcher = _flaky.TryWatch(filter)!)
            {
                Fail(_flaky, Failures++);
                yield return await watcher.ReadAsync(Timeout.InfiniteTimeSpan, cancellationToken);
            }

            Fail(_flaky, Failures++);
        }
    }
}

namespace BleepStore.Tests.Common;

/// <summary>A sender with an endless backlog keeps to an <see cref="AdaptiveLimit"/> in virtual time.</summary>
public sealed class AdaptiveLimitTests(ITestOutputHelper output)
{
    private const int Workers = 64;
    private const int Seconds = 120;

    [Theory]
    [InlineData(10, 10, 5, 0)]
    [InlineData(10, 10, 150, 0)]
    [InlineData(10, 1, 20, 0)]
    [InlineData(10, 10, 20, 1)]
    [InlineData(10, 100, 20, 0)]
    [InlineData(4, 4, 20, 0)]
    [InlineData(500, 50, 20, 0)]
    public void It_uses_most_of_a_request_limit(int rate, int burst, int latency, int retryAfter)
    {
        var tokens = (double)burst;
        var filledAt = 0;

        var (accepted, rejected) = Simulate(latency, retryAfter, (now, _) =>
        {
            tokens = Math.Min(burst, tokens + ((now - filledAt) * rate / 1000.0));
            filledAt = now;
            var isAccepted = tokens >= 1;
            tokens -= isAccepted ? 1 : 0;
            return isAccepted;
        });

        accepted.ShouldBeGreaterThan(Seconds * rate * 7 / 10);
        rejected.ShouldBeLessThan(accepted / 2);
    }

    [Theory]
    [InlineData(2, 50)]
    [InlineData(4, 1000)]
    [InlineData(2, 10_000)]
    [InlineData(20, 100)]
    public void It_uses_most_of_a_connection_limit(int connections, int latency)
    {
        var (accepted, rejected) = Simulate(latency, retryAfter: 0, (_, active) => active < connections, workers: 24);

        accepted.ShouldBeGreaterThan(Seconds * 1000 / latency * connections * 7 / 10);
        rejected.ShouldBeLessThan(Math.Max(accepted, Seconds));
    }

    [Theory]
    [InlineData(0.05)]
    [InlineData(0.3)]
    [InlineData(0.5)]
    public void Rejections_that_do_not_depend_on_the_rate_do_not_stop_the_transfer(double share)
    {
        var random = new Random(96);

        var (accepted, _) = Simulate(latency: 50, retryAfter: 0, (_, _) => random.NextDouble() >= share);

        accepted.ShouldBeGreaterThan(Seconds * 30);
    }

    [Fact]
    public void A_long_download_does_not_block_the_requests_that_a_rate_limit_has_rejected()
    {
        var limit = new AdaptiveLimit();
        limit.Advance(TimeSpan.Zero);
        limit.OnAccepted(others: 1);

        limit.OnRejected(others: 1, isGeneral: true, pauseEnd: null);
        limit.OnRejected(others: 1, isGeneral: true, pauseEnd: null);

        limit.Concurrency.ShouldBe(2);
    }

    [Fact]
    public void The_limits_end_after_the_throttling()
    {
        var limit = new AdaptiveLimit();
        limit.Advance(TimeSpan.Zero);
        limit.OnSent();
        limit.OnRejected(others: 3, isGeneral: true, pauseEnd: TimeSpan.FromSeconds(1));

        limit.Advance(AdaptiveLimit.Lifetime);
        limit.IsActive.ShouldBeTrue();
        limit.Advance(TimeSpan.FromDays(1000));

        limit.IsActive.ShouldBeFalse();
        limit.Concurrency.ShouldBe(int.MaxValue);
    }

    // Times are in milliseconds. A rejection takes 5 ms, and its worker then backs off for 150 ms.
    private (int Accepted, int Rejected) Simulate(
        int latency,
        int retryAfter,
        Func<int, int, bool> accepts,
        int workers = Workers
    )
    {
        var limit = new AdaptiveLimit();
        var responses = new PriorityQueue<(bool IsAccepted, int Others), int>();
        var idle = new PriorityQueue<int, int>(Enumerable.Range(0, workers).Select(_ => (0, 0)));
        var (accepted, rejected, active, pausedUntil, sentAt) = (0, 0, 0, 0, 0.0);
        for (var now = 0; now < Seconds * 1000; now++)
        {
            limit.Advance(TimeSpan.FromMilliseconds(now));
            while (responses.TryPeek(out var response, out var at) && at <= now)
            {
                responses.Dequeue();
                idle.Enqueue(0, response.IsAccepted ? now : now + 150);
                if (response.IsAccepted)
                {
                    active--;
                    accepted++;
                    limit.OnAccepted(response.Others);
                    limit.OnCompleted();
                    continue;
                }

                rejected++;
                pausedUntil = now + (1000 * retryAfter);
                var pauseEnd = retryAfter > 0 ? TimeSpan.FromMilliseconds(pausedUntil) : (TimeSpan?)null;
                limit.OnRejected(response.Others, isGeneral: true, pauseEnd);
            }

            while (
                idle.TryPeek(out _, out var readyAt)
                && Math.Max(readyAt, Math.Max(pausedUntil, sentAt + (1000 / limit.Rate))) <= now
                && responses.Count < limit.Concurrency
            )
            {
                idle.Dequeue();
                sentAt = Math.Max(now - 1, sentAt + (1000 / limit.Rate));
                limit.OnSent();
                var isAccepted = accepts(now, active);
                active += isAccepted ? 1 : 0;
                responses.Enqueue((isAccepted, responses.Count), now + (isAccepted ? latency : 5));
            }
        }

        output.WriteLine(FormattableString.Invariant($"{accepted} accepted, {rejected} rejected"));
        return (accepted, rejected);
    }
}

using System.Diagnostics;
using BleepStore.Maintenance.Background;
using BleepStore.Maintenance.Integrity;
using BleepStore.Maintenance.Presence;
using BleepStore.Metadata;
using BleepStore.Metadata.Memory;
using BleepStore.Storage;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Maintenance.Integrity;

/// <summary>Tests the rate limit and the schedule of checks.</summary>
public sealed class PacingTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Reads_are_rate_limited_and_unused_credit_is_capped()
    {
        var time = new ObservedTimeProvider();
        var pace = new BandwidthLimiter(bytesPerSecond: 1000, time);
        var first = pace.WaitAsync(1500, Token).AsTask();
        first.IsCompleted.ShouldBeFalse();
        time.Advance(TimeSpan.FromSeconds(1.4));
        first.IsCompleted.ShouldBeFalse();
        time.Advance(TimeSpan.FromSeconds(0.2));
        await first;

        // An idle hour does not allow a burst of 3.6 MB.
        time.Advance(TimeSpan.FromHours(1));
        await pace.WaitAsync(1, Token);
        pace.WaitAsync(2000, Token).AsTask().IsCompleted.ShouldBeFalse();
        await new BandwidthLimiter(bytesPerSecond: 0, time).WaitAsync(long.MaxValue, Token);
    }

    [Fact]
    public async Task The_schedule_scrubs_first_within_an_hour_and_then_at_its_interval()
    {
        var time = new ObservedTimeProvider();
        var checks = IntegrityParts.Checks(new MemoryMetadataStore(), time);
        using var schedule = new ScrubSchedule(
            checks,
            new ScrubOptions { Interval = TimeSpan.FromDays(7), Rate = 0 },
            Alone(time),
            new JobRunner(time),
            NullLogger<ScrubSchedule>.Instance
        );
        await schedule.StartAsync(Token);
        await AdvanceAsync(TimeSpan.FromMinutes(59));
        checks.Scrub.Run.ShouldBeNull();
        await AdvanceAsync(TimeSpan.FromMinutes(2));
        var first = await NextAsync(after: null);
        await AdvanceAsync(TimeSpan.FromDays(6));
        checks.Scrub.Run.ShouldBe(first);
        await AdvanceAsync(TimeSpan.FromDays(1));
        await NextAsync(first);
        await schedule.StopAsync(Token);

        async Task AdvanceAsync(TimeSpan by)
        {
            await UntilAsync(() => time.WaitingTimers > 0, "the schedule waits");
            time.Advance(by);
        }

        async Task<CheckRun> NextAsync(CheckRun? after)
        {
            await UntilAsync(() => checks.Scrub.Run is { State: CheckState.Done } run && run != after, "a scrub ends");
            return checks.Scrub.Run!;
        }
    }

    [Fact]
    public async Task Without_an_interval_nothing_is_scheduled()
    {
        var time = new ObservedTimeProvider();
        var checks = IntegrityParts.Checks(new MemoryMetadataStore(), time);
        using var schedule = new ScrubSchedule(
            checks,
            new ScrubOptions { Interval = TimeSpan.Zero, Rate = 0 },
            Alone(time),
            new JobRunner(time),
            NullLogger<ScrubSchedule>.Instance
        );
        await schedule.StartAsync(Token);
        await schedule.ExecuteTask.ShouldNotBeNull();
        time.WaitingTimers.ShouldBe(0);
    }

    private static Heartbeat Alone(TimeProvider time)
    {
        var (store, boot) = (new MemoryMetadataStore(), new NodeBoot(0, 1));
        return new(
            store,
            new ReaderRegistry(),
            boot,
            new Rejoiner(store, boot, new BlobIdSource(0, 1), time),
            time,
            NullLogger<Heartbeat>.Instance
        );
    }

    private static async Task UntilAsync(Func<bool> condition, string transition)
    {
        var started = Stopwatch.GetTimestamp();
        while (!condition())
        {
            Stopwatch.GetElapsedTime(started).ShouldBeLessThan(TestTimeout.Limit, transition);
            await Task.Yield();
        }
    }
}

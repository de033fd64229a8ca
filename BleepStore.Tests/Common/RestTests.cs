using BleepStore.Tests.Metadata.Simulation;

namespace BleepStore.Tests.Common;

/// <summary>When a server rests, and what that does to its jobs, on one thread in virtual time.</summary>
public sealed class RestTests
{
    private readonly Scheduler _scheduler = new(seed: 1);
    private readonly ProcessClock _clock;
    private readonly JobRunner _runner;
    private readonly List<double> _steps = [];

    public RestTests()
    {
        _clock = new ProcessClock(_scheduler);
        _runner = new JobRunner(_clock);
    }

    private RestState Rest => _runner.Rest;

    [Fact]
    public void A_resting_job_runs_at_each_tick_and_resumes_its_interval_after_a_wake() =>
        Run(Create(intervalSeconds: 4), async () =>
        {
            await SleepAsync(65);
            Rest.Wake();
            await SleepAsync(30);
            _steps.ShouldBe([0, 4, 8, 30, 60, 65, 69, 73, 90]);
        });

    [Fact]
    public void A_request_ends_the_rest_at_once_but_runs_before_the_resting_jobs() =>
        Run(Create(intervalSeconds: 12), async () =>
        {
            await SleepAsync(15);
            Rest.WakeForWork();
            Rest.IsResting.ShouldBeFalse();
            await SleepAsync(1);
            _steps.ShouldBe([0, 15.25]);
        });

    [Fact]
    public void Any_number_of_waits_end_at_different_times_within_a_round_of_polls() =>
        Run(Create(intervalSeconds: 50), async () =>
        {
            await SleepAsync(15);
            var waits = Enumerable.Range(0, 30).Select(_ => MeasureWaitAsync(Timeout.InfiniteTimeSpan)).ToList();
            Rest.WakeForWork();
            var ends = new HashSet<double>();
            foreach (var wait in waits)
            {
                ends.Add(await wait);
            }

            (ends.Count, ends.Min(), ends.Max()).ShouldBe((12, 15.2, 15.75));
        });

    [Fact]
    public void A_request_does_not_postpone_a_heartbeat_that_is_almost_due() =>
        Run(Create(intervalSeconds: 50), async () =>
        {
            await SleepAsync(15);
            var wait = MeasureWaitAsync(Seconds(9.125));
            await SleepAsync(9);
            Rest.WakeForWork();
            (await wait).ShouldBe(24.125);
        });

    [Fact]
    public void A_job_that_has_not_opted_in_keeps_its_interval() =>
        Run(Create(intervalSeconds: 11) with { MayRest = false }, async () =>
        {
            await SleepAsync(40);
            Rest.IsResting.ShouldBeTrue();
            _steps.ShouldBe([0, 11, 22, 33]);
        });

    [Fact]
    public void Neither_a_wake_nor_a_tick_starts_a_job_before_its_interval_has_passed() =>
        Run(Create(intervalSeconds: 50), async () =>
        {
            await SleepAsync(20);
            Rest.Wake();
            await SleepAsync(80);
            _steps.ShouldBe([0, 60]);
        });

    [Fact]
    public void A_job_whose_tick_passed_while_the_process_was_suspended_runs_at_once() =>
        Run(Create(intervalSeconds: 12), async () =>
        {
            await SleepAsync(1);
            _clock.Pause(Seconds(39));
            await SleepAsync(45);
            _steps.ShouldBe([0, 40]);
        });

    [Fact]
    public void A_signal_starts_a_resting_job_whether_or_not_it_was_due()
    {
        var signal = new WorkSignal();
        Run(Create(intervalSeconds: 12) with { Signal = signal }, async () =>
        {
            await SleepAsync(15);
            signal.Set();
            await SleepAsync(1);
            signal.Set();
            await SleepAsync(1);
            _steps.ShouldBe([0, 15, 16]);
        });
    }

    [Fact]
    public void A_pass_that_has_begun_does_not_wait_for_the_tick() =>
        Run(Create(intervalSeconds: 12, () => _steps.Count is 2 or 3) with { StepPause = Seconds(1) }, async () =>
        {
            await SleepAsync(50);
            _steps.ShouldBe([0, 30, 31, 32]);
        });

    [Fact]
    public void A_failure_wakes_the_server_and_its_retry_does_not_rest()
    {
        var job = Create(intervalSeconds: 12, () => _steps.Count == 2 ? throw new IOException("Failed") : false);
        Run(job with { Retry = new Backoff(Seconds(15), Seconds(15)) }, async () =>
        {
            await SleepAsync(31);
            Rest.IsCalm.ShouldBeFalse();
            await SleepAsync(20);
            _steps.ShouldBe([0, 30, 45]);
        });
    }

    [Fact]
    public void A_busy_peer_ends_the_rest_but_not_the_calm_that_other_peers_see() =>
        Run(Create(intervalSeconds: 12), async () =>
        {
            await SleepAsync(15);
            Rest.WakeForPeer();
            (Rest.IsCalm, Rest.IsResting).ShouldBe((true, false));
            await SleepAsync(10);
            Rest.IsResting.ShouldBeTrue();
            _steps.ShouldBe([0, 15.25]);
        });

    [Fact]
    public void A_long_request_keeps_the_server_awake() => Run(Create(intervalSeconds: 11), async () =>
        {
            Rest.HasRequests = static () => true;
            await SleepAsync(40);
            _steps.ShouldBe([0, 11, 22, 33]);
        });

    [Fact]
    public void A_server_that_does_not_hear_from_its_peers_is_never_calm()
    {
        var time = new FakeTimeProvider();
        var rest = new RestState(time);

        time.Advance(TimeSpan.FromHours(1));

        (rest.IsCalm, rest.IsResting).ShouldBe((false, false));
    }

    private static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    private Task SleepAsync(double seconds) => _scheduler.SleepAsync(Seconds(seconds));

    private async Task<double> MeasureWaitAsync(TimeSpan timeout)
    {
        await Rest.WaitWhileRestingAsync(new WorkSignal(), timeout, CancellationToken.None);
        return _scheduler.Now.TotalSeconds;
    }

    private Job Create(double intervalSeconds, Func<bool>? hasMore = null)
    {
        var job = new Job("work", Seconds(intervalSeconds), _ =>
        {
            _steps.Add(_scheduler.Now.TotalSeconds);
            return ValueTask.FromResult(hasMore?.Invoke() ?? false);
        });
        return job with { MayRest = true };
    }

    private void Run(Job job, Func<Task> test)
    {
        using var stop = new CancellationTokenSource();
        _scheduler.Run(
            async () =>
            {
                Rest.Enable();
                var running = _runner.RunAsync(job, stop.Token);
                await test();
                _scheduler.Schedule(TimeSpan.Zero, stop.Cancel);
                await running;
            },
            TimeSpan.FromHours(1)
        );
        _scheduler.Violation.ShouldBeNull();
    }
}

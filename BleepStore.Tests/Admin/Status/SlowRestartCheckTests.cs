using BleepStore.Admin.Status;
using BleepStore.Provisioning.Restart;
using BleepStore.ServiceDefaults;
using BleepStore.Tests.Provisioning.Restart;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;

namespace BleepStore.Tests.Admin.Status;

/// <summary>A restart is not safe while its check has no verdict.</summary>
[RealDeadlines]
public sealed class SlowRestartCheckTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_restart_check_that_times_out_is_an_obstacle()
    {
        await using var bed = new RestartBed();
        await bed.StartAsync();
        using var resume = new ManualResetEventSlim();
        var services = bed.Server.Services;
        var token = Token;
        var subject = services.GetRequiredService<RestartSubject>() with { CheckListeners = _ => resume.Wait(token) };
        using var monitor = ActivatorUtilities.CreateInstance<RestartMonitor>(services, subject);
        var clock = new VerdictClock();

        var reading = CreateReader(services, monitor, clock).ReadAsync(verifies: true, Token);
        await clock.Waiting.Task.WaitAsync(TestTimeout.Limit, Token);
        clock.Advance(OverviewReader.RestartTimeout);
        var view = await reading.WaitAsync(TestTimeout.Limit, Token);
        resume.Set();

        view.Restart.ShouldNotBeNull()
            .Obstacles.ShouldContain(obstacle => obstacle.Contains("the restart verdict", StringComparison.Ordinal));
    }

    // The reader has no health checks, because a stall of the host could fail one, and no restart check runs during an outage.
    private static OverviewReader CreateReader(IServiceProvider services, RestartMonitor monitor, TimeProvider clock)
    {
        var noChecks = new OptionsWrapper<HealthCheckServiceOptions>(new HealthCheckServiceOptions());
        var health = ActivatorUtilities.CreateInstance<HealthMonitor>(services, noChecks);
        var servers = ActivatorUtilities.CreateInstance<StoreServers>(services, monitor);
        return ActivatorUtilities.CreateInstance<OverviewReader>(services, health, clock, servers);
    }

    /// <summary>Signals that the wait for the verdict has begun.</summary>
    private sealed class VerdictClock : FakeTimeProvider
    {
        public TaskCompletionSource Waiting { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            if (dueTime == OverviewReader.RestartTimeout)
            {
                Waiting.TrySetResult();
            }

            return timer;
        }
    }
}

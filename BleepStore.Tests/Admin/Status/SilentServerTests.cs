using System.Collections.Immutable;
using BleepStore.Admin.Live;
using BleepStore.Admin.Observability.Health;
using BleepStore.Admin.Status;
using BleepStore.Maintenance.Background;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.ServiceDefaults;
using BleepStore.Tests.Admin.Observability;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;

namespace BleepStore.Tests.Admin.Status;

/// <summary>The wait for a silent stateless server does not use up the time for reading the heartbeats.</summary>
[RealDeadlines]
public sealed class SilentServerTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_silent_server_is_reported_although_the_last_read_is_slow()
    {
        await using var server = await TestServer.StartAsync(_ => { });
        var clock = new PollingClock();
        var lastRead = new TaskCompletionSource();
        var reader = CreateReader(server.Services, clock, ListServersAsync);

        var reading = reader.ReadAsync(verifies: true, Token);
        await clock.Polling.Task.WaitAsync(TestTimeout.Limit, Token);
        clock.Advance(ReportExchange.SilenceLimit + OverviewReader.PartTimeout - TimeSpan.FromSeconds(1));
        lastRead.SetResult();

        var view = await reading.WaitAsync(TestTimeout.Limit, Token);
        view.Findings!.Select(finding => finding.Code).ShouldContain(StatusKinds.ServerUnresponsive.Code);

        async Task<(long, ImmutableArray<ServerRecord>)> ListServersAsync()
        {
            await (clock.Polling.Task.IsCompleted ? lastRead.Task : Task.CompletedTask);
            var own = new ServerRecord { Boot = 1, Lease = TimeSpan.FromSeconds(10) };
            return (0, [own, own with { Boot = 2 }]);
        }
    }

    // The reader has no health checks, because a stall of the host could fail one, and no server is awaited during an outage.
    private static OverviewReader CreateReader(
        IServiceProvider services,
        TimeProvider clock,
        Func<Task<(long, ImmutableArray<ServerRecord>)>> listServers
    )
    {
        var noChecks = new OptionsWrapper<HealthCheckServiceOptions>(new HealthCheckServiceOptions());
        var health = ActivatorUtilities.CreateInstance<HealthMonitor>(services, noChecks);
        var address = new TraceAddress(new NodeBoot(Node: 0, Boot: 1));
        var metadata = StoreDouble.Metadata(
            (nameof(IMetadataStore.ListServersAsync), _ => new ValueTask<(long, ImmutableArray<ServerRecord>)>(
                listServers()
            ))
        );
        var exchange = new ReportExchange(
            services.GetRequiredService<ServerFindings>().Summarize,
            () => health,
            rehearse: () => Task.CompletedTask,
            sendNow: () => { },
            metadata,
            address,
            clock
        );
        var servers = ActivatorUtilities.CreateInstance<StoreServers>(services, address, exchange);
        return ActivatorUtilities.CreateInstance<OverviewReader>(services, health, clock, servers);
    }

    /// <summary>Signals the first pause between two reads of the heartbeats, which is the only short timer.</summary>
    private sealed class PollingClock : FakeTimeProvider
    {
        public TaskCompletionSource Polling { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            if (dueTime > TimeSpan.Zero && dueTime < TimeSpan.FromSeconds(1))
            {
                Polling.TrySetResult();
            }

            return timer;
        }
    }
}

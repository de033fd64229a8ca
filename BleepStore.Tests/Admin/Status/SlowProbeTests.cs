using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace BleepStore.Tests.Admin.Status;

/// <summary>The status tells one slow health check from an outage.</summary>
public sealed class SlowProbeTests
{
    [Theory]
    [InlineData(1, "healthy")]
    [InlineData(int.MaxValue, "unavailable")]
    public async Task A_timeout_is_an_outage_only_if_it_recurs(int failures, string health)
    {
        var runs = 0;
        await using var server = await TestServer.StartAsync(options =>
            options.ConfigureServices = services => services.AddHealthChecks().AddCheck("example", Check)
        );

        (await server.ReadOverviewAsync()).Health.ShouldBe(health);

        HealthCheckResult Check() =>
            Interlocked.Increment(ref runs) <= failures ? throw new TimeoutException() : HealthCheckResult.Healthy();
    }
}

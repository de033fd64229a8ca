using BleepStore.Metadata.Etcd;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Faults.Lifetime;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;

namespace BleepStore.Tests.Common;

/// <summary>Only functional tests lengthen the product's deadlines. Threads without a test depend on all running tests, so these run alone.</summary>
[Collection(nameof(NonParallel))]
public sealed class DeadlinesTests(TestServerFixture fixture) : IClassFixture<TestServerFixture>
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly TimeSpan _inConstructor = Deadlines.Scale(Second);

    [Fact]
    public Task A_functional_test_has_long_deadlines_on_every_thread() => ShouldScaleAsync(10);

    [Fact]
    [RealDeadlines]
    public Task A_test_of_a_timeout_has_the_real_deadlines_on_every_thread() => ShouldScaleAsync(1);

    [Theory]
    [InlineData(typeof(LifetimeTests))]
    [InlineData(typeof(ClusterRecoveryTests))]
    public void Fault_runs_and_clusters_have_the_real_deadlines(Type tests) =>
        LongDeadlinesAttribute.FactorOf(tests).ShouldBe(1);

    [Fact]
    public void The_health_checks_of_a_shared_server_have_long_deadlines()
    {
        var checks = fixture.Server.Services.GetRequiredService<IOptions<HealthCheckServiceOptions>>().Value;

        checks.Registrations.Select(check => check.Timeout).Distinct().ShouldBe([20 * Second]);
    }

    [Fact]
    public void A_limit_that_causes_an_etcd_failover_is_never_lengthened()
    {
        var member = new Uri("http://127.0.0.1:1");

        new EtcdOptions([member]).Scale(Second).ShouldBe(10 * Second);
        new EtcdOptions([member, member]).Scale(Second).ShouldBe(Second);
        new EtcdOptions([member]) { GetEndpoints = () => [member] }
            .Scale(Second)
            .ShouldBe(Second);
    }

    [Theory]
    [InlineData(null, 1)]
    [InlineData("10", 10)]
    [InlineData("0", 1)]
    [InlineData("-1", 1)]
    [InlineData("1000000", 1)]
    [InlineData("ten", 1)]
    public void A_server_process_accepts_only_a_usable_factor(string? variable, int factor) =>
        Deadlines.ParseFactor(variable).ShouldBe(factor);

    private async Task ShouldScaleAsync(int factor)
    {
        var withoutTest = new TaskCompletionSource<TimeSpan>(TaskCreationOptions.RunContinuationsAsynchronously);
        ThreadPool.UnsafeQueueUserWorkItem(_ => withoutTest.SetResult(Deadlines.Scale(Second)), state: null);

        _inConstructor.ShouldBe(factor * Second);
        Deadlines.Scale(Second).ShouldBe(factor * Second);
        (await withoutTest.Task).ShouldBe(factor * Second);
    }
}

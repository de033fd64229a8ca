using BleepStore.Benchmarks.Reports;

namespace BleepStore.Tests.Benchmarks;

/// <summary>A ratio is a win or a loss only if its confidence interval excludes 1.</summary>
public sealed class SpeedRatioTests
{
    // Student's sleep data. R's paired t.test gives a mean difference of 1.58, with an interval from 0.7001142 to 2.4598858.
    [Fact]
    public void The_interval_is_that_of_a_paired_t_test_on_the_logarithms()
    {
        double[] first = [1.9, 0.8, 1.1, 0.1, -0.1, 4.4, 5.5, 1.6, 4.6, 3.4];
        double[] second = [0.7, -1.6, -0.2, -1.2, -0.1, 3.4, 3.7, 0.8, 0, 2];

        var ratio = SpeedRatio.Of(first.Select(Math.Exp), second.Select(Math.Exp)).ShouldNotBeNull();

        var (low, high) = ratio.Interval.ShouldNotBeNull();
        Math.Log(ratio.Value).ShouldBe(1.58, tolerance: 0.001);
        Math.Log(low).ShouldBe(0.7001, tolerance: 0.001);
        Math.Log(high).ShouldBe(2.4599, tolerance: 0.001);
    }

    [Theory]
    [InlineData(2, 12.706)]
    [InlineData(12, 2.201)]
    [InlineData(30, 2.045)]
    public void The_interval_follows_the_t_distribution_for_any_number_of_rounds(int rounds, double quantile)
    {
        var own = Enumerable.Range(0, rounds).Select(round => Math.Exp(round % 2 == 0 ? 1 : -1));

        var ratio = SpeedRatio.Of(own, Enumerable.Repeat(1.0, rounds)).ShouldNotBeNull();

        (Math.Log(ratio.Interval.ShouldNotBeNull().High) * Math.Sqrt(rounds - 1)).ShouldBe(quantile, tolerance: 0.003);
    }

    [Theory]
    [InlineData(new[] { 11.0, 110, 1100 }, "1.10 (1.10 to 1.10, win)")]
    [InlineData(new[] { 9.0, 90, 900 }, "0.90 (0.90 to 0.90, loss)")]
    [InlineData(new[] { 10.0, 200, 4000 }, "2.00 (0.36 to 11.19, undecided)")]
    [InlineData(new[] { 50.0 }, "5.00 (one round, undecided)")]
    public void Only_a_consistent_difference_decides_even_if_the_hosts_speed_changes(double[] own, string expected) =>
        SpeedRatio.Of(own, [10, 100, 1000]).ShouldNotBeNull().ToString().ShouldBe(expected);

    [Fact]
    public void The_fastest_peer_counts_and_a_failed_round_gives_no_ratio()
    {
        double[][] peers =
        [
            [1, 1],
            [4, 4],
            [9, 0],
        ];

        SpeedRatio.ToFastest([2, 2], peers).ShouldNotBeNull().Value.ShouldBe(0.5, tolerance: 0.001);
        SpeedRatio.ToFastest([2, 0], peers).ShouldBeNull();
    }
}

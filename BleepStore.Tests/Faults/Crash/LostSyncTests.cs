using BleepStore.Tests.Faults.Crash.Recording;

namespace BleepStore.Tests.Faults.Crash;

/// <summary>
/// After a failed sync the next process reads what the disk never got. What it acknowledges on top of that outlives a loss of power all the same.
/// </summary>
public sealed class LostSyncTests(ITestOutputHelper output)
{
    private const int Seed = 7;
    private const int Disks = 40;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("*/metadata.db-wal", false)]
    [InlineData("*/metadata.db", true)]
    [InlineData("*.pack", false)]
    [InlineData("objects/.tmp/*", false)]
    [InlineData("objects/??", false)]
    public async Task What_is_acknowledged_after_a_failed_sync_and_a_restart_outlives_a_loss_of_power(string pattern, bool isAtStop)
    {
        using var bench = await CrashSimulator.RecordLostSyncAsync(Seed, pattern, isAtStop, Token);
        output.WriteLine(bench.Describe());

        var fault = await bench.FindFaultAsync(bench.Recording.Trace, from: 0, Disks, Token);

        (fault is null ? "" : bench.Keep(fault)).ShouldBeEmpty();
    }
}

using BleepStore.Tests.Faults.Crash.Recording;

namespace BleepStore.Tests.Faults.Crash;

/// <summary>
/// After a failed sync, the next process reads data that never reached the disk. Writes that it acknowledges must still survive a power loss.
/// </summary>
[Part(Parts.Faults)]
public sealed class LostSyncTests(ITestOutputHelper output)
{
    private const int Seed = 7;
    private const int Disks = 40;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("*/metadata.db-wal", false)]
    [InlineData("*/metadata.db", true)]
    [InlineData("*.pack", false)]
    [InlineData("objects/??/*", false)]
    [InlineData("objects/??", false)]
    public async Task Writes_acknowledged_after_a_failed_sync_and_a_restart_survive_a_power_loss(
        string pattern,
        bool isAtStop
    )
    {
        using var bench = await CrashSimulator.RecordLostSyncAsync(Seed, pattern, isAtStop, Token);
        output.WriteLine(bench.Describe());

        var fault = await bench.FindFaultAsync(bench.Recording.Trace, from: 0, Disks, Token);

        (fault is null ? "" : bench.Keep(fault)).ShouldBeEmpty();
    }
}

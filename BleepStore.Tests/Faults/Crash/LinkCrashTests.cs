using BleepStore.Tests.Faults.Crash.Recording;

namespace BleepStore.Tests.Faults.Crash;

/// <summary>Power loss while objects are renamed with hard links. <c>BLEEPSTORE_CRASH_DISKS</c> sets the number of simulated losses.</summary>
[Part(Parts.Faults)]
[LongRun]
public sealed class LinkCrashTests
{
    private const int Seed = 20261229;
    private const int LossesPerAttempt = 10;
    private const int LossesPerMutant = 500;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task On_one_disk_an_acknowledged_copy_survives_only_because_its_link_is_synced()
    {
        using var bench = await CrashSimulator.RecordLinksAsync(Seed, hasPool: false, Token);
        await CheckAsync(bench, disks: 1, RunLength.Of(usual: 25, release: 100, "BLEEPSTORE_CRASH_DISKS"));

        var trace = bench.Recording.Trace;
        var syncs = new TraceSyncs(trace);
        var mutant = syncs.Without(
            trace
                .Index()
                .Where(record => record.Item.Operation == TraceOperation.Link)
                .Select(link =>
                    syncs.All.First(sync =>
                        sync.Begin > link.Index && sync.Path == Path.GetDirectoryName(link.Item.Other)
                    )
                )
        );
        CrashFault? fault = null;
        for (var losses = 0; fault is null && losses < LossesPerMutant; losses += LossesPerAttempt)
        {
            fault = await bench.FindFaultAsync(mutant, losses, LossesPerAttempt, Token);
        }

        fault.ShouldNotBeNull();
    }

    [Fact]
    public async Task In_a_pool_every_shard_of_an_acknowledged_copy_survives()
    {
        using var bench = await CrashSimulator.RecordLinksAsync(Seed, hasPool: true, Token);
        await CheckAsync(bench, disks: 4, RunLength.Of(usual: 8, release: 30, "BLEEPSTORE_CRASH_DISKS"));
    }

    private static async Task CheckAsync(CrashSimulator bench, int disks, int losses)
    {
        bench
            .Recording.Trace.Count(record => record.Operation == TraceOperation.Link)
            .ShouldBe(disks * LinkRecording.Renames);
        bench.CheckEnd();
        var fault = await bench.FindFaultAsync(bench.Recording.Trace, from: 0, losses, Token);
        (fault is null ? "" : bench.Keep(fault)).ShouldBeEmpty();
    }
}

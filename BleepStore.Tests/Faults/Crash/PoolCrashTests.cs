using BleepStore.Storage.Local;
using BleepStore.Tests.Faults.Crash.Recording;

namespace BleepStore.Tests.Faults.Crash;

/// <summary>
/// Power loss on a server with several disks, during writes, repair, a drain and a change of the code. Every second loss also destroys the metadata.
/// <c>BLEEPSTORE_CRASH_DISKS</c> sets the number of simulated losses, and <c>BLEEPSTORE_SEED</c> the seed.
/// </summary>
[Part(Parts.Faults)]
[LongRun]
public sealed class PoolCrashTests(PoolCrashTests.Recorded recorded, ITestOutputHelper output)
    : IClassFixture<PoolCrashTests.Recorded>
{
    private const int LossesPerAttempt = 10;
    private const int LossesPerMutant = 200;

    private static readonly int Seed = Seeds.Of("BLEEPSTORE_SEED", usual: 20261226);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public void The_recorder_misses_no_change() => recorded.Bench.CheckEnd();

    [Fact]
    public async Task After_a_power_loss_every_acknowledged_object_and_every_recorded_shard_is_intact()
    {
        var losses = RunLength.Of(usual: 8, release: 20, "BLEEPSTORE_CRASH_DISKS");
        output.WriteLine($"seed {Seed}, {losses} losses; {recorded.Bench.Describe()}");
        recorded.Bench.Recording.Trace.ShouldContain(record => record.Operation == TraceOperation.SyncFail);

        var fault = await recorded.Bench.FindFaultAsync(recorded.Bench.Recording.Trace, from: 0, losses, Token);

        (fault is null ? "" : recorded.Bench.Keep(fault)).ShouldBeEmpty();
    }

    [Theory]
    [InlineData("disk3/packs/")]
    [InlineData("/metadata-log/")]
    public async Task A_server_that_does_not_sync_some_files_is_detected(string path)
    {
        var trace = TraceMutants.WithoutSyncs(recorded.Bench.Recording.Trace, sync =>
            !sync.IsDirectory && sync.Path.Contains(path, StringComparison.Ordinal)
        );
        await ShouldDetectAsync(recorded.Bench, trace);
    }

    [Fact]
    public async Task Shards_with_direct_and_short_writes_survive_a_power_loss_only_because_they_are_synced()
    {
        using var bench = await CrashSimulator.RecordLargeUploadAsync(Seed, Token);
        var trace = bench.Recording.Trace;
        var direct = trace.Index().Where(record => record.Item.IsDirectWrite).ToList();
        direct
            .Select(record => record.Item.Length)
            .Distinct()
            .Order()
            .ShouldBe([DirectBuffers.BufferBytes / 2, DirectBuffers.BufferBytes]);
        bench.CheckEnd();

        var losses = RunLength.Of(usual: 8, release: 30, "BLEEPSTORE_CRASH_DISKS");
        var fault = await bench.FindFaultAsync(trace, from: 0, losses, Token);

        (fault is null ? "" : bench.Keep(fault)).ShouldBeEmpty();
        var syncs = new TraceSyncs(trace);
        var paths = direct.Select(record => syncs.PathAt(record.Index)).ToHashSet();
        await ShouldDetectAsync(bench, TraceMutants.WithoutSyncs(trace, sync => paths.Contains(sync.Path)));
    }

    private async Task ShouldDetectAsync(CrashSimulator bench, List<TraceRecord> mutant)
    {
        CrashFault? fault = null;
        for (var losses = 0; fault is null && losses < LossesPerMutant; losses += LossesPerAttempt)
        {
            fault = await bench.FindFaultAsync(mutant, losses, LossesPerAttempt, Token);
        }

        output.WriteLine(fault.ShouldNotBeNull().ToString());
    }

    /// <summary>The recording that these tests share.</summary>
    public sealed class Recorded : IAsyncLifetime
    {
        internal CrashSimulator Bench { get; private set; } = null!;

        public async ValueTask InitializeAsync() =>
            Bench = await CrashSimulator.RecordPoolAsync(Seed, TestContext.Current.CancellationToken);

        public ValueTask DisposeAsync()
        {
            Bench.Dispose();
            return ValueTask.CompletedTask;
        }
    }
}

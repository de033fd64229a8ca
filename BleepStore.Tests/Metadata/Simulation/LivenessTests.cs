namespace BleepStore.Tests.Metadata.Simulation;

/// <summary>
/// Checks in virtual time that no client waits longer than a limit. The load or pause lasts much longer than the limit, so starvation fails the test.
/// A usual round trip takes about 8 ms, that of a slower server 18 ms, and that of a far server 60 ms.
/// </summary>
[LongRun]
public sealed class LivenessTests
{
    private static readonly TimeSpan Far = TimeSpan.FromMilliseconds(40);

    // A server needs a gap between two barriers to publish a reservation. A far server finds none while buckets change without a break.
    private static readonly TimeSpan Slower = TimeSpan.FromMilliseconds(12);
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(30);

    public static TheoryData<string> Names => [.. Scenarios.Keys];

    internal static Dictionary<string, Scenario> Scenarios { get; } =
        new(StringComparer.Ordinal)
        {
            ["five servers on a hot key"] = Busy(Work.HotKeys, first: null, seconds: 4, limit: 1.5) with
            {
                Servers = 5,
            },
            ["far server on a hot key"] = Busy(Work.HotKeys, new(Work.HotKeys, Far), seconds: 5, limit: 2),
            ["slow command on a hot key"] = Busy(
                Work.HotKeys,
                new(Work.Multipart, ScanTime: TimeSpan.FromMilliseconds(200)),
                seconds: 5,
                limit: 2.5
            ),
            ["large batch on a hot key"] = Busy(
                Work.HotKeys,
                new(Work.HotKeys, Far, Clients: 60),
                seconds: 8,
                limit: 4
            ) with
            {
                RowsPerCommit = 1000,
            },
            ["large batch of keys that others write"] = Busy(
                Work.ColdKeys,
                new(Work.ColdKeys, Far, Clients: 60),
                seconds: 20,
                limit: 14
            ) with
            {
                ClientsPerServer = 2,
                RowsPerCommit = 1000,
            },
            ["writers during bucket changes"] = Busy(Work.HotKeys, new(Work.Versioning), seconds: 4, limit: 1.5),
            ["bucket changes on all servers"] = Busy(Work.Versioning, first: null, seconds: 4, limit: 1.5),
            ["slower writer during bucket changes"] = Busy(
                Work.Versioning,
                new(Work.HotKeys, Slower),
                seconds: 8,
                limit: 3
            ),
            ["slower bucket change during bucket changes"] = Busy(
                Work.Versioning,
                new(Work.Versioning, Slower),
                seconds: 8,
                limit: 3
            ),
            ["slower writer during changes of another bucket"] = Busy(
                Work.Recreation,
                new(Work.ColdKeys, Slower),
                seconds: 8,
                limit: 3
            ),
            ["paused writer of other keys"] = Busy(
                Work.ColdKeys,
                new(Work.ColdKeys, Pause: Pause),
                seconds: 1,
                limit: 0.4
            ),
            ["paused writer of a hot key"] = Busy(Work.HotKeys, new(Work.HotKeys, Pause: Pause), seconds: 1, limit: 1),
            ["paused server that has closed the bucket"] = Busy(
                Work.HotKeys,
                new(Work.Versioning, Pause: Pause),
                seconds: 1,
                limit: 6
            ),
        };

    [Theory]
    [Part(Parts.Slow)]
    [MemberData(nameof(Names))]
    public async Task No_client_waits_beyond_the_limit(string name)
    {
        var runs = Environment.GetEnvironmentVariable("BLEEPSTORE_LONG") == "1" ? 60 : RunLength.Of(1, 3);
        foreach (var seed in Enumerable.Range(Seeds.Of("BLEEPSTORE_SEED", usual: 1), runs))
        {
            (
                await SimulationRun.RunAsync(Scenarios[name] with { Seed = seed, Reads = (ReadMode)(seed % 3) })
            ).ShouldHaveNoViolation();
        }
    }

    private static Scenario Busy(Work work, Outlier? first, double seconds, double limit) =>
        new(Seed: 0)
        {
            Work = work,
            FirstServer = first,
            ClientsPerServer = 1,
            Latency = TimeSpan.FromMilliseconds(5),
            Pace = TimeSpan.FromMilliseconds(1),
            WarmUp = TimeSpan.FromSeconds(3),
            Duration = TimeSpan.FromSeconds(3 + seconds),
            MaxCommandTime = TimeSpan.FromSeconds(limit),
        };
}

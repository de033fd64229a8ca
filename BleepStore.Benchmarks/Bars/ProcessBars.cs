using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Workloads;

namespace BleepStore.Benchmarks.Bars;

/// <summary>Performance targets for startup time and memory use.</summary>
internal static class ProcessBars
{
    private const string Start = "start";
    private const string Loaded = "the end of the load";
    private const string Rest = "twelve seconds after";
    private const string Upload = "PUT 1 GiB";

    // The server checks whether it is idle every five seconds.
    private static readonly TimeSpan RestTime = TimeSpan.FromSeconds(12);

    /// <summary>Runs before all workloads.</summary>
    public static BarGroup First { get; } = new(
        "start",
        context => Task.FromResult<IReadOnlyList<IProbe>>([new StartProbe(Start, context.Bed, context.Scale)]),
        [
            Bar.AtMost("Startup time", 500, new Figure(Start, "ms", result => result.Latency.P50 / 1000)),
            Bar.AtMost("Idle memory (stretch goal)", 50, Figure.Memory(Start)),
        ]);

    /// <summary>Runs after all workloads.</summary>
    public static BarGroup Last { get; } = new(
        "memory",
        context => Task.FromResult<IReadOnlyList<IProbe>>(
        [
            new MemoryProbe(Loaded, context.Bed, TimeSpan.Zero),
            new MemoryProbe(Rest, context.Bed, context.Scale.Requests is null ? RestTime : TimeSpan.Zero),
            context.Store(Upload, requests => new PutWorkload(requests, context.Scale.HugeBytes, keys: 1, UploadProof.Presigned, isOnce: true), connections: 1),
        ]),
        [
            Bar.AtMost("Memory immediately after load", 150, Figure.Memory(Loaded)),
            Bar.AtMost("Idle memory after load", 150, Figure.Memory(Rest)),
            Bar.AtMost("PUT 1 GiB, memory", 30, Figure.AddedMemory(Upload)),
        ])
    {
        IsOnce = true,
    };
}

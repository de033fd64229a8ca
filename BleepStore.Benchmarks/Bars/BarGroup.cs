using BleepStore.Benchmarks.Load;

namespace BleepStore.Benchmarks.Bars;

/// <summary>Seeds an offline store.</summary>
internal delegate Task BarFill(BarScale scale, OfflineFill fill, CancellationToken cancellationToken);

/// <summary>Performance targets whose probes are interleaved in the same rounds.</summary>
internal sealed record BarGroup(string Name, Func<BarContext, Task<IReadOnlyList<IProbe>>> CreateProbesAsync, IReadOnlyList<Bar> Bars)
{
    /// <summary>The required seeding steps. A step shared by several groups runs once.</summary>
    public IReadOnlyList<BarFill> Fills { get; init; } = [];

    /// <summary>Whether the group is long-running and runs only when selected by name.</summary>
    public bool IsLong { get; init; }

    /// <summary>Whether the group needs only one round.</summary>
    public bool IsOnce { get; init; }
}

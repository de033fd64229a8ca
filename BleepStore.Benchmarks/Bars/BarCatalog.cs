namespace BleepStore.Benchmarks.Bars;

/// <summary>All performance target groups, in execution order.</summary>
internal static class BarCatalog
{
    public static IReadOnlyList<BarGroup> Groups { get; } =
        [ProcessBars.First, .. ReadBars.Groups, .. WriteBars.Groups, .. DeleteBars.Groups, .. ListBars.Groups, .. MultipartBars.Groups, AgedBars.Group, ProcessBars.Last];

    /// <summary>Selects groups by name. Defaults to all groups that are not long-running.</summary>
    public static IReadOnlyList<BarGroup> Select(IReadOnlyCollection<string> names)
        => [.. Groups.Where(group => names.Count == 0 ? !group.IsLong : names.Contains(group.Name))];
}

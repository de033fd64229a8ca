namespace BleepStore.Maintenance.Lifecycle;

/// <summary>An action performed by a lifecycle rule.</summary>
internal enum LifecycleAction
{
    Expire,
    RemoveVersion,
    RemoveMarker,
    AbortUpload,
    Transition,
}

/// <summary>Counts lifecycle actions since startup. Thread-safe.</summary>
internal sealed class LifecycleCounts
{
    private readonly long[] _counts = new long[Enum.GetValues<LifecycleAction>().Length];

    public void Add(LifecycleAction action) => Interlocked.Increment(ref _counts[(int)action]);

    public long Of(LifecycleAction action) => Interlocked.Read(ref _counts[(int)action]);
}

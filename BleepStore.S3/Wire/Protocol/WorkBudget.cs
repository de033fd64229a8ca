namespace BleepStore.S3.Wire.Protocol;

/// <summary>
/// Limits the CPU time of work whose cost a client controls. The budget counts steps, so the same input always gets the same result. One step
/// is about one character comparison. Not thread-safe.
/// </summary>
internal sealed class WorkBudget(long steps)
{
    public long Spent { get; private set; }

    public long Remaining => steps - Spent;

    public bool IsExhausted => Spent > steps;

    /// <summary>Records work. Returns false if the budget is exhausted, in which case the caller must stop.</summary>
    public bool TrySpend(long cost) => (Spent += cost) <= steps;
}

using BleepStore.Cluster;

namespace BleepStore.Admin.Clustering;

/// <summary>Keeps a started node unready until it is released, which lasts for the life of the process (ADR 73). Thread-safe.</summary>
internal sealed class RolloutHold(string revision)
{
    private volatile RolloutState _state = new(revision, IsHeld: true);

    public RolloutState State => _state;

    public void Release() => _state = _state with { IsHeld = false };
}

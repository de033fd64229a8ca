namespace BleepStore.Metadata;

/// <summary>
/// Controls whether the current async flow accepts stale reads. If it does, a metadata engine that has a local replica reads from that
/// replica, even if the cluster has no quorum. Other engines ignore the setting.
/// </summary>
internal static class ReadConsistency
{
    private static readonly AsyncLocal<bool> Local = new();

    /// <summary>Whether reads may be served from this node's replica.</summary>
    public static bool IsLocal
    {
        get => Local.Value;
        set => Local.Value = value;
    }

    /// <summary>Makes reads return the latest metadata until the result is disposed, even if the current request accepts stale reads.</summary>
    internal static AmbientScope RequireLatest() => new(Local, value: false);
}

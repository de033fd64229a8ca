using System.Collections.Immutable;

namespace BleepStore.Maintenance.Snapshots;

/// <summary>What the metadata snapshots and the log of a standalone server copy, and when.</summary>
/// <param name="KeyPath">The generated root key file, or null if the key must stay off the disks.</param>
/// <param name="Node">The node number under which the server records its boots.</param>
internal sealed record SnapshotSettings(DatabaseFile Database, string? KeyPath, uint Node)
{
    /// <summary>True if the server logs its commits between snapshots.</summary>
    public required bool HasLog { get; init; }

    public required TimeSpan Interval { get; init; }

    /// <summary>The paths of the disks that the log prefers.</summary>
    public required ImmutableArray<string> LogDisks { get; init; }

    /// <summary>The free space to leave on each disk, or null for the default.</summary>
    public required long? MinFree { get; init; }

    /// <summary>The time allowed for the last snapshot.</summary>
    public required TimeSpan ShutdownTimeout { get; init; }
}

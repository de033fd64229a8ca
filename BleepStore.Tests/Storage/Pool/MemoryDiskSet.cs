using System.Collections.Immutable;
using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>The disks and nodes that a test chooses.</summary>
internal sealed class MemoryDiskSet : IDiskSet
{
    public ImmutableArray<IDisk> Disks { get; set; } = [];

    public ImmutableArray<string> Nodes { get; set; } = [];

    public bool IsExpectingNode { get; set; }

    public IEnumerable<(string Node, WriteReport Writes)> PeerWrites { get; set; } = [];

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}

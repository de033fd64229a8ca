using System.Collections.Immutable;

namespace BleepStore.Metadata.Records;

/// <summary>The latest heartbeat of a server that uses a shared store.</summary>
public sealed record ServerRecord
{
    /// <summary>The boot number, which uniquely identifies the server process.</summary>
    public required uint Boot { get; init; }

    /// <summary>The host name, for display.</summary>
    public string Name { get; init; } = "";

    public DateTimeOffset StartedAt { get; init; }

    /// <summary>The heartbeat counter. Other servers declare this one dead if it stops advancing.</summary>
    public long Beat { get; init; }

    /// <summary>Whether this server is the maintenance leader.</summary>
    public bool IsLeader { get; init; }

    /// <summary>The sequence up to which the server needs no garbage except what it has explicitly pinned.</summary>
    public long OldestSequence { get; init; }

    /// <summary>The blobs pinned by the server's readers.</summary>
    public ImmutableArray<UInt128> HeldBlobs { get; init; } = [];

    /// <summary>The uploads pinned by the server's readers.</summary>
    public ImmutableArray<string> HeldUploads { get; init; } = [];
}

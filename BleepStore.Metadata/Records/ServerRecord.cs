using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace BleepStore.Metadata.Records;

/// <summary>The latest heartbeat of one of the servers that share a metadata database.</summary>
internal sealed record ServerRecord
{
    /// <summary>A number that uniquely identifies the server process. It is assigned at startup, and again after each eviction.</summary>
    public required uint Boot { get; init; }

    /// <summary>The host name, for display.</summary>
    public string Name { get; init; } = "";

    /// <summary>The operating system's process ID, which distinguishes servers on one host. 0 if unknown.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int ProcessId { get; init; }

    public DateTimeOffset StartedAt { get; init; }

    /// <summary>The heartbeat counter. Other servers declare this one dead if the counter stops advancing.</summary>
    public long Beat { get; init; }

    /// <summary>Whether this server runs background maintenance for the whole store.</summary>
    public bool IsLeader { get; init; }

    /// <summary>
    /// A metadata sequence number that limits garbage collection. Data that was deleted after this number must be kept, because this server
    /// may still be reading it. Data that was deleted at or before this number can be collected, except for <see cref="HeldBlobs"/> and
    /// <see cref="HeldUploads"/>.
    /// </summary>
    public long OldestSequence { get; init; }

    /// <summary>The blobs that the server's readers are using. Garbage collection must keep them.</summary>
    public ImmutableArray<UInt128> HeldBlobs { get; init; } = [];

    /// <summary>The completed uploads whose parts the server's readers are using.</summary>
    public ImmutableArray<string> HeldUploads { get; init; } = [];

    /// <summary>The server's event delivery state, or null if it has nothing to report.</summary>
    public ServerEventStatus? Events { get; init; }

    /// <summary>Identifies the features of the server's release. See <see cref="ServerFeatures"/>.</summary>
    internal int FeatureLevel { get; init; }

    /// <summary>Counts the changes to replication rules and states that were made through this server. The leader reloads them when it grows.</summary>
    internal long ReplicationChanges { get; init; }

    /// <summary>The ID of the server's cluster node, or null. A node runs one server at a time.</summary>
    internal string? Node { get; init; }

    /// <summary>How long after sending this heartbeat the server may act as the leader. Zero while the server starts.</summary>
    internal TimeSpan Lease { get; init; }

    /// <summary>See <see cref="RestState.IsCalm"/>. Release 0.9.0 never sets it, so no server rests beside that release.</summary>
    internal bool IsCalm { get; init; }

    /// <summary>What the server cannot do because it cannot reach the disks of other servers.</summary>
    internal Impairments Impairments { get; init; }

    /// <summary>The IDs of the root keys that the server holds, separated by spaces, the current one first. Null without a root key service.</summary>
    internal string? RootKeyIds { get; init; }

    /// <summary>The fingerprints of the server's tiers, separated by spaces. Null if it has none.</summary>
    internal string? Tiers { get; init; }

    /// <summary>A keyed hash of the settings that all servers must share. Zero while the server starts.</summary>
    internal long SettingsStamp { get; init; }

    /// <summary>A keyed hash for each of those settings. Null unless the stamps differ.</summary>
    internal string? SettingHashes { get; init; }

    /// <summary>The status of the leader's jobs. Most heartbeats leave it out.</summary>
    internal JobStatus[]? Jobs { get; init; }

    /// <summary>Where other servers can watch this one's requests. Empty until it listens. Null in a cluster.</summary>
    internal string? TraceUrl { get; init; }

    /// <summary>A <see cref="ServerReport"/> as JSON. Null in a cluster, and for a server without peers.</summary>
    internal string? Report { get; init; }

    /// <summary>Identifies the server in a message.</summary>
    internal string DisplayName => Node is null ? $"server {Name}#{Boot} (process {ProcessId})" : $"node {Node}";
}

/// <summary>The requests that a server cannot serve.</summary>
[Flags]
internal enum Impairments
{
    None = 0,

    /// <summary>The server cannot store object data.</summary>
    Writes = 1,

    /// <summary>The server cannot read some of the objects.</summary>
    Reads = 2,
}

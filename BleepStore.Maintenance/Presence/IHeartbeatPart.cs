using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Maintenance.Presence;

/// <summary>Shares state with the other servers through the heartbeats. Calls never overlap, and must not block.</summary>
internal interface IHeartbeatPart
{
    /// <summary>Returns the heartbeat that is about to be sent, with this part's fields.</summary>
    ServerRecord AddTo(ServerRecord heartbeat);

    /// <summary>Receives the other servers' latest heartbeats after this server's own has committed.</summary>
    void Observe(ServerRecord own, ImmutableArray<ServerRecord> peers);
}

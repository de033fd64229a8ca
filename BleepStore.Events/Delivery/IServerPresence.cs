using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Events.Delivery;

/// <summary>Connects event delivery to the other servers that share the store. Implementations must be thread-safe.</summary>
internal interface IServerPresence
{
    /// <summary>This server's boot number, which is unique among the servers of a store.</summary>
    uint Boot { get; }

    /// <summary>Supplies the delivery state that each heartbeat reports to the other servers.</summary>
    Func<ServerEventStatus?>? GetEventStatus { get; set; }

    /// <summary>Receives the records of the other servers each time they are read.</summary>
    Action<ImmutableArray<ServerRecord>>? OnPeersRead { get; set; }

    /// <summary>Sends the next heartbeat without waiting for its interval.</summary>
    void SendNow();

    /// <summary>Runs <paramref name="work"/> whenever this server is the maintenance leader, and cancels it when leadership ends.</summary>
    Task RunWhileLeaderAsync(Func<CancellationToken, Task> work, CancellationToken cancellationToken);
}

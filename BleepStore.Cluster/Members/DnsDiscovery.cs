using System.Net;

namespace BleepStore.Cluster.Members;

/// <summary>Settings for discovering cluster nodes through DNS.</summary>
/// <param name="Name">A DNS name that resolves to all nodes.</param>
/// <param name="Port">The peer API port of every node.</param>
/// <param name="Machines">The number of nodes required to bootstrap the cluster.</param>
/// <param name="RefreshInterval">The interval between DNS lookups while the node waits to find its peers.</param>
internal sealed record DnsDiscovery(string Name, int Port, int Machines, TimeSpan RefreshInterval)
{
    /// <summary>Resolves a name. Tests replace this.</summary>
    internal Func<string, CancellationToken, Task<IPAddress[]>> Resolve { get; init; } =
        static (name, cancellationToken) => Dns.GetHostAddressesAsync(name, cancellationToken);
}

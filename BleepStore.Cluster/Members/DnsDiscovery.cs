using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using BleepStore.Cluster.Peers;

namespace BleepStore.Cluster.Members;

/// <summary>Settings for discovering cluster nodes through DNS.</summary>
/// <param name="Name">A DNS name that resolves to all nodes.</param>
/// <param name="Port">The peer API port of every node.</param>
/// <param name="Machines">The number of nodes required to bootstrap the cluster.</param>
/// <param name="RefreshInterval">The interval between lookups while nodes are missing.</param>
public sealed record DnsDiscovery(string Name, int Port, int Machines, TimeSpan RefreshInterval)
{
    /// <summary>Resolves a name. Tests replace this.</summary>
    internal Func<string, CancellationToken, Task<IPAddress[]>> Resolve { get; init; } = static (name, cancellationToken) => Dns.GetHostAddressesAsync(name, cancellationToken);

    /// <summary>
    /// Waits until all expected nodes respond or one of them already belongs to a cluster. Returns their advertised IDs and addresses, because
    /// resolved IP addresses may change.
    /// </summary>
    internal async Task<ImmutableArray<ClusterPeer>> FindOthersAsync(
        ClusterSettings settings, ClusterCertificates certificates, TimeProvider time, Action<string> say, CancellationToken cancellationToken)
    {
        for (var said = ""; ; await Task.Delay(RefreshInterval, time, cancellationToken))
        {
            var answers = await Task.WhenAll((await ResolveAsync(cancellationToken)).Select(address => AskAsync(address, certificates, time, cancellationToken)));
            var others = answers.OfType<MachineState>().Where(machine => machine.Peer.Id != settings.Self.Id).DistinctBy(machine => machine.Peer.Id).ToImmutableArray();
            if (others.Any(machine => !machine.IsNew) || others.Length == Machines - 1)
            {
                return [.. others.Select(machine => machine.Peer)];
            }

            var found = others.Length < Machines
                ? $"Waiting for more nodes: {Name} resolves to {others.Length + 1} of the {Machines} nodes required by cluster.dns.machines."
                : $"{Name} resolves to {others.Length + 1} new nodes, but cluster.dns.machines is {Machines}. Waiting until the numbers match.";
            if (found != said)
            {
                say(said = found);
            }
        }
    }

    private async Task<IPAddress[]> ResolveAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await Resolve(Name, cancellationToken);
        }
        catch (SocketException)
        {
            // The name has no records yet.
            return [];
        }
    }

    private async Task<MachineState?> AskAsync(IPAddress address, ClusterCertificates certificates, TimeProvider time, CancellationToken cancellationToken)
    {
        var host = address.AddressFamily == AddressFamily.InterNetworkV6 ? $"[{address}]" : address.ToString();
        using var client = new PeerClient(new ClusterPeer("", host, Port), certificates, time);
        try
        {
            return await client.FindStateAsync(cancellationToken);
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }
}

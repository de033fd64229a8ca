using BleepStore.Cluster.Log;
using BleepStore.Cluster.Members;
using BleepStore.Cluster.Peers;
using Microsoft.Extensions.Logging;

namespace BleepStore.Cluster.Coordination;

/// <summary>Remembers that a node with its own etcd was removed. Its next start then waits, instead of exiting and being restarted forever.</summary>
internal sealed class NodeRemoval(ClusterSettings settings)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);

    private readonly MarkerFile _marker = new(Path.Join(settings.Directory, "removed"));

    public bool IsRecorded => _marker.IsSet;

    public void TryRecord()
    {
        try
        {
            _marker.Set();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The node must stop anyway. Its next start finds the removal again.
        }
    }

    /// <summary>If the node was removed, waits until the other nodes list its address again. A node that is being recovered does not wait.</summary>
    public async Task WaitUntilAddedAsync(
        ClusterCertificates certificates,
        EtcdGeneration generation,
        TimeProvider time,
        ILogger logger,
        CancellationToken cancellationToken
    )
    {
        if (IsRecorded && !new ReplicaDirectory(settings.ReplicaDirectory).IsRecovering)
        {
            MembershipLog.CannotJoin(logger, IMembership.RemovedMessage(settings.Self));
            using var others = new EtcdMembership(
                PeerRegistry.GetPeers(settings),
                certificates,
                generation.GetClusterId
            );
            while ((await others.FindAsync(cancellationToken))?.Any(IsSelf) != true)
            {
                await Task.Delay(PollInterval, time, cancellationToken);
            }
        }

        _marker.Clear();
    }

    private bool IsSelf(ClusterMember member) => member.Peer.EtcdPeer == settings.Self.EtcdPeer;
}

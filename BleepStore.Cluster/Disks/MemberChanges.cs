using System.Collections.Immutable;
using BleepStore.Cluster.Coordination;
using BleepStore.Cluster.Log;
using BleepStore.Metadata.Shared;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Planning;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Cluster.Disks;

/// <summary>Adds and removes cluster members, after checking that the change is safe.</summary>
/// <param name="pool">Null with a cloud storage backend.</param>
/// <param name="replica">This node's metadata replica, or null if it is not open yet.</param>
internal sealed class MemberChanges(ClusterPeer self, IMembership membership, PeerReplicas replicas, PoolObjectStorage? pool, MetadataReplica? replica)
{
    /// <summary>Adds a node to the member list. The node joins the cluster when it starts.</summary>
    /// <exception cref="ClusterChangeException">The node cannot be added.</exception>
    public async Task AddAsync(string host, int port, CancellationToken cancellationToken)
    {
        var peer = new ClusterPeer("", host, port);
        var members = await FindMembersAsync(cancellationToken);
        if (members.Any(member => member.Peer.EtcdPeer == peer.EtcdPeer))
        {
            throw new ClusterChangeException($"{peer.Addr} is already a cluster member.");
        }

        if (members.FirstOrDefault(member => !member.HasStarted) is { } expected)
        {
            throw new ClusterChangeException($"{expected.Peer.Addr} was added but has not started. Start or remove it first.");
        }

        await ChangeAsync(() => membership.AddAsync(peer, cancellationToken));
    }

    /// <summary>Removes a member. Returns <c>copying</c> instead if the remaining nodes have not replicated all data yet.</summary>
    /// <param name="name">The node's ID or address.</param>
    /// <param name="isForced">True to skip waiting for replication.</param>
    /// <exception cref="ClusterChangeException">The node cannot be removed.</exception>
    public async Task<ClusterRemoval> RemoveAsync(string name, bool isForced, CancellationToken cancellationToken)
    {
        var members = await FindMembersAsync(cancellationToken);
        var leaving = FindLeaving(members, name);
        if (!isForced)
        {
            ImmutableArray<string> incomplete = pool is not null && !await pool.TryDrainAsync(leaving.Peer.Id, cancellationToken)
                ? [.. members.Where(member => member != leaving).Select(member => member.Peer.Id.Length == 0 ? member.Peer.Addr : member.Peer.Id)]
                : [];
            incomplete = incomplete.IsEmpty && replica is not null
                ? await replicas.FindBehindAsync(replica.Sync(), leaving.Peer, cancellationToken)
                : incomplete;
            if (!incomplete.IsEmpty)
            {
                return new ClusterRemoval("copying", incomplete);
            }
        }

        await ChangeAsync(() => membership.RemoveAsync(leaving, cancellationToken));
        return new ClusterRemoval("removed", []);
    }

    /// <summary>Predicts the result of <see cref="RemoveAsync"/>. Returns null if no disk of the node is in use.</summary>
    /// <exception cref="ClusterChangeException">The node cannot be removed.</exception>
    public async Task<PoolPlan?> PlanRemovalAsync(string name, bool isForced, CancellationToken cancellationToken)
    {
        var leaving = FindLeaving(await FindMembersAsync(cancellationToken), name);
        try
        {
            return pool is null ? null : await pool.Admin.StartNodeDrainAsync(leaving.Peer.Id, new(IsDryRun: true, isForced), cancellationToken);
        }
        catch (PoolChangeException e)
        {
            throw new ClusterChangeException(e.Message, e);
        }
    }

    private static async Task ChangeAsync(Func<Task> change)
    {
        try
        {
            await change();
        }
        catch (RowStoreException e)
        {
            throw new ClusterChangeException($"The membership change failed: {e.Message}", e);
        }
    }

    private ClusterMember FindLeaving(ImmutableArray<ClusterMember> members, string name)
    {
        var leaving = members.FirstOrDefault(member => member.Peer.Id == name || member.Peer.Addr == name)
            ?? throw new ClusterChangeException(
                $"Node {name} was not found. "
                + $"The members are: {string.Join(", ", members.Select(member => member.Peer.Id.Length == 0 ? member.Peer.Addr : member.Peer.Id))}.");
        if (members.Length == 1)
        {
            throw new ClusterChangeException($"Cannot remove {name} because it is the only node.");
        }

        if (leaving.Peer.EtcdPeer == self.EtcdPeer)
        {
            throw new ClusterChangeException("A node cannot remove itself. Run the command on another node.");
        }

        return leaving;
    }

    private async Task<ImmutableArray<ClusterMember>> FindMembersAsync(CancellationToken cancellationToken)
        => await membership.FindAsync(cancellationToken) ?? throw new ClusterChangeException("No cluster node is reachable.");
}

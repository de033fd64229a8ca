using BleepStore.Api.Configuration;
using BleepStore.Api.Disks;
using BleepStore.Cluster;

namespace BleepStore.Api.Admin;

/// <summary>The failures that a store survives, in one sentence. <see cref="RedundancyView"/> has the details.</summary>
/// <param name="Level">
/// <c>protected</c>, <c>unverified</c>, <c>reduced</c>, <c>unreadable</c>, <c>none</c>, or <c>external</c> if other services store everything.
/// </param>
internal sealed record RedundancySummary(string Level, string Summary)
{
    public const string Unverified = "unverified";

    public static RedundancySummary Of(DisksView view, ClusterStatus? cluster, BleepStoreOptions options)
    {
        if (view is not { Redundancy.Survives: { } survives, Repair: { } repair })
        {
            return WithoutPool(cluster, options);
        }

        if (repair.Unreadable.Blobs > 0)
        {
            return new("unreadable", "Some objects cannot be read");
        }

        if (Array.Exists(view.Disks, disk => disk is { State: "active", Online: false }) || repair.UnderReplicated.Blobs > 0 || HasLostNode(cluster))
        {
            return new("reduced", "Redundancy is reduced");
        }

        if (repair.IsCounting || (options.Cluster is not null && cluster is null))
        {
            return new(Unverified, "Redundancy is not verified yet");
        }

        var (disks, nodes) = (Math.Min(survives.Disks, survives.Devices), Math.Min(survives.Nodes, CountSpareNodes(cluster, options)));
        return disks == 0 ? new("none", survives.Disks == 0 ? "No redundancy" : "No redundancy, because disks share a device")
            : options.Metadata.Engine == MetadataEngine.Memory ? InMemory
            : nodes > 0 ? SurvivesNodes(nodes)
            : new("protected", $"Object data survives the loss of any {RedundancyText.Count(disks, "disk")}");
    }

    private static RedundancySummary InMemory => new("none", "No redundancy: the data is lost when the server stops");

    private static RedundancySummary WithoutPool(ClusterStatus? cluster, BleepStoreOptions options) => options switch
    {
        { Metadata.Engine: MetadataEngine.Memory } => InMemory,
        { Storage.IsRemote: false } => new("none", "No redundancy"),
        { Cluster: not null } when cluster is null => new(Unverified, "Redundancy is not verified yet"),
        { Cluster: not null } when HasLostNode(cluster) => new("reduced", "Redundancy is reduced"),
        { Cluster: not null } when CountSpareNodes(cluster, options) is > 0 and var nodes => SurvivesNodes(nodes),
        { Cluster: not null } or { Metadata.IsOnDisk: true } => new("none", "No redundancy for the metadata"),
        _ => new("external", "Redundancy depends on the storage provider and the database"),
    };

    private static RedundancySummary SurvivesNodes(int nodes) => new("protected", $"The store survives the loss of any {RedundancyText.Count(nodes, "node")}");

    private static bool HasLostNode(ClusterStatus? cluster) => cluster?.Nodes.Any(node => node.State == "unreachable") == true;

    // An external etcd keeps its quorum without the nodes.
    private static int CountSpareNodes(ClusterStatus? cluster, BleepStoreOptions options)
        => cluster is null ? 0
            : options.Cluster?.Etcd is not null ? cluster.Nodes.Length - 1
            : (cluster.Nodes.Count(node => node.State is "leader" or "follower") - 1) / 2;
}

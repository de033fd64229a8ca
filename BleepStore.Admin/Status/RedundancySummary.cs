using BleepStore.Admin.Disks;
using BleepStore.Cluster;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;

namespace BleepStore.Admin.Status;

/// <summary>The failures that a store survives, in one sentence. <see cref="RedundancyView"/> has the details.</summary>
/// <param name="Level">
/// <c>protected</c>, <c>unverified</c>, <c>reduced</c>, <c>unreadable</c>, <c>none</c>, or <c>external</c> if other services store everything.
/// </param>
internal sealed record RedundancySummary(string Level, string Summary)
{
    public const string Unverified = "unverified";

    /// <summary>How many more nodes can fail before the cluster loses its quorum or object data. Null outside a cluster.</summary>
    public int? SpareNodes { get; init; }

    public static RedundancySummary Of(DisksView view, ClusterStatus? cluster, BleepStoreOptions options)
    {
        var nodes = Math.Min(view.Redundancy.Survives?.Nodes ?? int.MaxValue, CountSpareNodes(cluster, options));
        return Describe(view, cluster, nodes, options) with { SpareNodes = cluster is null ? null : nodes };
    }

    /// <summary>Returns null if the store has all the redundancy that it is configured for.</summary>
    public StatusFinding? ToFinding() =>
        Level switch
        {
            Unverified => StatusKinds.RedundancyUnverified.Create(Summary + "."),
            "reduced" => StatusKinds.RedundancyReduced.Create(Summary + "."),
            "unreadable" => StatusKinds.BlobsUnreadable.Create(Summary + "."),
            _ => null,
        };

    private static RedundancySummary Describe(
        DisksView view,
        ClusterStatus? cluster,
        int nodes,
        BleepStoreOptions options
    )
    {
        if (view is not { Redundancy.Survives: { } survives, Repair: { } repair })
        {
            return WithoutPool(cluster, nodes, options);
        }

        if (repair.Unreadable.Blobs > 0)
        {
            return new("unreadable", "Some objects cannot be read");
        }

        if (
            Array.Exists(view.Disks, disk => disk is { State: "active", Online: false })
            || repair.UnderReplicated.Blobs > 0
            || HasLostNode(cluster)
        )
        {
            return Reduced(cluster, nodes);
        }

        if (repair.IsCounting || (options.Cluster is not null && cluster is null))
        {
            return new(Unverified, "Redundancy is not verified yet");
        }

        var disks = Math.Min(survives.Disks, survives.Devices);
        if (disks == 0)
        {
            return new("none", survives.Disks == 0 ? "No redundancy" : "No redundancy, because disks share a device");
        }

        if (options.Metadata.Engine == MetadataEngine.Memory)
        {
            return InMemory;
        }

        if (nodes > 0 && options.Metadata.HoldsCluster)
        {
            return new("protected", $"Object data survives the loss of any {Plural.Count(nodes, "node")}");
        }

        if (nodes > 0)
        {
            return SurvivesNodes(nodes);
        }

        return new(
            "protected",
            $"{(view.MetadataLog is null ? "Object data" : "The store")} survives the loss of any {Plural.Count(disks, "disk")}"
        );
    }

    private static RedundancySummary InMemory => new("none", "No redundancy: the data is lost when the server stops");

    private static RedundancySummary WithoutPool(ClusterStatus? cluster, int nodes, BleepStoreOptions options) =>
        options switch
        {
            { Metadata.Engine: MetadataEngine.Memory } => InMemory,
            { Storage.IsRemote: false } => new("none", "No redundancy"),
            { Cluster: not null } when cluster is null => new(Unverified, "Redundancy is not verified yet"),
            { Cluster: not null } when HasLostNode(cluster) => Reduced(cluster, nodes),
            { Cluster: not null } when nodes > 0 => SurvivesNodes(nodes),
            { Cluster: not null } or { Metadata.IsOnDisk: true } => new("none", "No redundancy for the metadata"),
            _ => new("external", "Redundancy depends on the storage provider and the database"),
        };

    private static RedundancySummary Reduced(ClusterStatus? cluster, int nodes) =>
        new(
            "reduced",
            cluster switch
            {
                { HasQuorum: false, UsesDatabase: false } => "Redundancy is reduced: the cluster has no quorum",
                { HasQuorum: true } when HasLostNode(cluster) && nodes == 0 =>
                    "Redundancy is reduced: no other node can fail",
                _ => "Redundancy is reduced",
            }
        );

    private static RedundancySummary SurvivesNodes(int nodes) =>
        new("protected", $"The store survives the loss of any {Plural.Count(nodes, "node")}");

    private static bool HasLostNode(ClusterStatus? cluster) =>
        cluster?.Nodes.Any(node => node.State == "unreachable") == true;

    private static int CountSpareNodes(ClusterStatus? cluster, BleepStoreOptions options)
    {
        var voters = cluster?.Nodes.Where(node => node.State is not ("learner" or "expected")).ToList() ?? [];

        // An external etcd or database is available without the nodes.
        var needed = options.Cluster is { Etcd: not null } or { UsesDatabase: true } ? 1 : (voters.Count / 2) + 1;
        return Math.Max(0, voters.Count(node => node.State != "unreachable") - needed);
    }
}

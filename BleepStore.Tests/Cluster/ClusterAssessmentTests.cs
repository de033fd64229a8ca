using BleepStore.Cluster;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Tests.Cluster;

/// <summary>The rules for "degraded" and "safe to stop".</summary>
public sealed class ClusterAssessmentTests
{
    [Theory]
    [InlineData("ok", false, "")]
    [InlineData("ok ok", false, "")]
    [InlineData("ok ok ok", false, "abc")]
    [InlineData("ok ok unreachable", true, "c")]
    [InlineData("ok ok silent", true, "c")]
    [InlineData("ok ok refilling", true, "c")]
    [InlineData("ok ok unready", true, "c")]
    [InlineData("ok ok learner", true, "c")]
    [InlineData("ok ok missed-a", true, "a")]
    [InlineData("ok ok backup-failed", true, "abc")]
    [InlineData("ok ok ok expected", true, "abcd")]
    [InlineData("ok refilling refilling", true, "")]
    [InlineData("ok ok ok ok unreachable", true, "e")]
    [InlineData("isolated unreachable unreachable", true, "")]
    public void A_node_is_safe_to_stop_only_if_the_others_are_complete_and_form_a_quorum(
        string nodes,
        bool isDegraded,
        string safeToStop
    )
    {
        var status = Assess(nodes);

        status.IsDegraded.ShouldBe(isDegraded);
        string.Concat(status.Nodes.Where(node => node.SafeToStop).Select(node => node.Id)).ShouldBe(safeToStop);
    }

    [Fact]
    public void A_node_that_is_not_a_member_does_not_report_a_healthy_cluster() =>
        ClusterAssessment
            .Assess(Assess("ok ok"), pool: null, "c")
            .Problems.ShouldHaveSingleItem()
            .ShouldContain("c is not a member");

    [Fact]
    public void A_member_whose_disks_are_all_drained_causes_a_warning()
    {
        (string Node, DiskState State)[] disks =
        [
            ("a", DiskState.Active),
            ("a", DiskState.Drained),
            ("b", DiskState.Drained),
            ("gone", DiskState.Draining),
        ];
        var pool = new PoolStatus(
            new ErasureCode(1, 0),
            default,
            [.. disks.Select(disk => new DiskReport(default, disk.State, new(disk.Node, "/disk")))]
        );

        Assess("ok ok", pool).Warnings.ShouldHaveSingleItem().ShouldStartWith("Node b receives no object data");
    }

    [Fact]
    public void A_node_is_not_safe_to_stop_if_a_blob_needs_it()
    {
        var pool = new PoolStatus(new ErasureCode(1, 2), default, [])
        {
            UnderReplicated = new BlobTally(2, 100),
            Findings = [StatusKinds.RedundancyReduced.Create("2 blobs have reduced redundancy.")],
        };
        var status = Assess(
            "ok ok ok",
            pool with
            {
                Nodes = pool.Nodes.Add("a", new NodeShards(0, 0, IsDispensable: true)).Add("b", default),
            }
        );

        status.Nodes.Select(node => node.SafeToStop).ShouldBe([true, false, false]);
        (status.UnderReplicatedBlobs, status.UnderReplicatedBytes, status.IsDegraded).ShouldBe((2, 100, true));
    }

    [Fact]
    public void A_cluster_is_not_healthy_before_it_has_checked_the_placement_of_its_blobs() =>
        Assess("ok ok ok", new PoolStatus(new ErasureCode(1, 2), default, []) { IsSurveying = true })
            .IsDegraded.ShouldBeTrue();

    [Fact]
    public void A_cluster_that_shares_a_database_reports_its_outage_instead_of_a_lost_quorum() =>
        AssessWithDatabase("isolated isolated").Problems[0].ShouldBe("No node can reach the metadata database.");

    internal static ClusterStatus AssessWithDatabase(string nodes) =>
        ClusterAssessment.Assess(
            new ClusterStatus(
                "a",
                LeaderId: null,
                Term: 0,
                CommitIndex: 0,
                [.. nodes.Split(' ').Select(Node).Select(node => node with { State = "member" })]
            ),
            pool: null
        );

    internal static ClusterStatus Assess(string nodes, PoolStatus? pool = null) =>
        ClusterAssessment.Assess(
            new ClusterStatus("a", "a", Term: 1, CommitIndex: 1, [.. nodes.Split(' ').Select(Node)]),
            pool
        );

    private static ClusterNodeStatus Node(string condition, int index)
    {
        var state =
            condition is "unreachable" or "learner" or "expected" ? condition
            : index == 0 ? "leader"
            : "follower";
        var health = new ClusterNodeHealth
        {
            IsReady = condition is not ("unready" or "isolated"),
            MetadataLag = condition == "isolated" ? null : 0,
            FreeBytes = 1L << 40,
            CanRejoin = true,
            Problems = condition == "backup-failed" ? ["backup: The last backup failed."] : [],
            Replicas = new ClusterReplicaHealth
            {
                IsRepairing = condition == "refilling",
                Missing = condition == "refilling" ? 12 : 0,
                PeersBehind = condition == "missed-a" ? ["a"] : [],
            },
        };
        return new ClusterNodeStatus(
            $"{(char)('a' + index)}",
            $"10.0.0.{index + 1}:9100",
            state,
            AppliedIndex: 1,
            MetadataBytes: 1
        )
        {
            Health = condition is "unreachable" or "silent" or "expected" ? null : health,
        };
    }
}

using BleepStore.Admin.Status;
using BleepStore.Cluster;

namespace BleepStore.Tests.Admin.Status;

/// <summary>A started node stays unready only while that keeps Kubernetes from stopping another one.</summary>
public sealed class RolloutRuleTests
{
    // The states are those of the pods from 0 upward. "self", "ready", "held" and "failing" have the new revision.
    [Theory]
    [InlineData("old old self", nameof(HoldPurpose.BlocksUpdate))]
    [InlineData("unversioned unversioned self", nameof(HoldPurpose.BlocksUpdate))]
    [InlineData("down old self", nameof(HoldPurpose.BlocksUpdate))]
    [InlineData("old self held", nameof(HoldPurpose.BlocksUpdate))]
    [InlineData("down down down down down down down down down old self", nameof(HoldPurpose.BlocksUpdate))]
    [InlineData("self ready ready", nameof(HoldPurpose.BlocksEvictions))]
    [InlineData("self old old", nameof(HoldPurpose.BlocksEvictions))]
    [InlineData("held held self", nameof(HoldPurpose.BlocksEvictions))]
    [InlineData("self held held", nameof(HoldPurpose.None))]
    [InlineData("held self held", nameof(HoldPurpose.None))]
    [InlineData("self", nameof(HoldPurpose.None))]
    [InlineData("down held self", nameof(HoldPurpose.NodeIsDown))]
    [InlineData("down self held", nameof(HoldPurpose.NodeIsDown))]
    [InlineData("down self old", nameof(HoldPurpose.NodeIsDown))]
    [InlineData("failing ready self", nameof(HoldPurpose.NodeIsDown))]
    public void The_purpose_of_a_hold_follows_from_the_other_pods(string pods, string expected)
    {
        var states = pods.Split(' ');
        var cluster = new ClusterStatus(
            NameOf(Array.IndexOf(states, "self")),
            LeaderId: null,
            Term: 1,
            CommitIndex: 1,
            [.. states.Select(Describe)]
        );

        RolloutRule.Assess(cluster, "new").ToString().ShouldBe(expected);
    }

    private static string NameOf(int ordinal) => $"store-{ordinal}";

    private static ClusterNodeStatus Describe(string state, int ordinal)
    {
        var rollout = state switch
        {
            "unversioned" => null,
            "old" => new RolloutState("old", IsHeld: false),
            _ => new RolloutState("new", IsHeld: state is "held" or "self"),
        };
        var health = new ClusterNodeHealth
        {
            IsReady = state != "failing",
            Problems = [],
            Rollout = rollout,
        };
        return new ClusterNodeStatus(NameOf(ordinal), $"{NameOf(ordinal)}:9100", "follower", 1, 0)
        {
            Health = state == "down" ? null : health,
        };
    }
}

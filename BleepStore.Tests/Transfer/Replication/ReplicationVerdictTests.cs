using BleepStore.Transfer.Replication;

namespace BleepStore.Tests.Transfer.Replication;

/// <summary>A destination is good only if nothing is waiting, missing or unknown.</summary>
public sealed class ReplicationVerdictTests
{
    private static readonly DateTimeOffset Now = DateTimeOffset.UnixEpoch.AddDays(1);

    private static readonly DestinationStatus Idle = new(
        "b",
        "arn",
        "active",
        null,
        Now,
        0,
        0,
        true,
        null,
        0,
        [],
        0,
        0,
        [],
        0
    );

    [Fact]
    public void Each_status_has_its_level()
    {
        (DestinationStatus Status, string Level)[] table =
        [
            (Idle, "good"),
            (Idle with { Pending = 1 }, "working"),
            (Idle with { IsSurveying = true }, "working"),
            (Idle with { Pending = 1, RecoveryPoint = Now.AddMinutes(-2) }, "warning"),
            (Idle with { IsDisabled = true }, "warning"),
            (Idle with { RecoveryPoint = null }, "warning"),
            (Idle with { Unverified = "The store was restored." }, "warning"),
            (Idle with { LeftOut = 1 }, "warning"),
            (Idle with { State = "a later state" }, "warning"),
            (Idle with { State = "failing" }, "error"),
        ];

        table.Select(row => ReplicationVerdict.Of(row.Status, Now).Level).ShouldBe(table.Select(row => row.Level));
    }

    [Fact]
    public void Deletes_that_are_not_replicated_qualify_a_good_verdict() =>
        ReplicationVerdict
            .Of(Idle with { Exclusions = ["Delete markers."] }, Now)
            .Detail.ShouldNotBeNull()
            .ShouldContain("can have more files");
}

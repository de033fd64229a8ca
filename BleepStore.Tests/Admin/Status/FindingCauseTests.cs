using BleepStore.Admin.Observability.Health;
using BleepStore.Admin.Status;
using BleepStore.Cli.Monitoring;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Admin.Status;

/// <summary>The status says each cause once. A finding is written as its code, its server and its subject, separated by colons.</summary>
public sealed class FindingCauseTests
{
    private const string TwoStoppedNodes =
        "metadata_unavailable:a quorum_lost metadata_not_writable:a node_unreachable:b node_unreachable:c status_incomplete "
        + "redundancy_reduced disk_offline:b disk_offline:c redundancy_unverified job_failing:a requests_failing:a:metadata";

    [Theory]
    [InlineData("redundancy_reduced repair_blocked disk_offline metadata_snapshot_failing:a", "disk_offline")]
    [InlineData("restart_would_fail:a blobs_unreadable disk_offline", "disk_offline restart_would_fail")]
    [InlineData("redundancy_reduced repair_blocked disk_full", "disk_full")]
    [InlineData("redundancy_reduced disk_full", "disk_full redundancy_reduced")]
    [InlineData("redundancy_reduced:a:lost_blobs blobs_lost", "blobs_lost")]
    [InlineData("redundancy_reduced blobs_lost", "blobs_lost redundancy_reduced")]
    [InlineData("disk_errors:a:read_only_disk disk_read_only", "disk_read_only")]
    [InlineData("disk_errors:a disk_read_only", "disk_read_only disk_errors")]
    [InlineData("backup_failed:a storage_full", "storage_full backup_failed")]
    [InlineData("node_unreachable:b disk_offline:c", "node_unreachable disk_offline")]
    [InlineData("quorum_lost metadata_unavailable:a node_unreachable:b", "metadata_unavailable node_unreachable")]
    [InlineData("requests_failing:a:space storage_full", "storage_full")]
    [InlineData("requests_failing:a storage_full", "requests_failing storage_full")]
    [InlineData("restart_would_fail:a:configuration tier_unavailable:a", "restart_would_fail tier_unavailable")]
    [InlineData("metadata_disk_full:a storage_full", "metadata_disk_full storage_full")]
    [InlineData("metadata_disk_full:a disk_low:a:shared_disk", "metadata_disk_full")]
    [InlineData("storage_unavailable:a metadata_unavailable:a disk_read_only::shared_disk", "disk_read_only")]
    [InlineData("metadata_unavailable:a disk_read_only", "metadata_unavailable disk_read_only")]
    [InlineData("requests_failing:a:space tier_unavailable:a:space", "tier_unavailable")]
    [InlineData("requests_failing:a:space tier_unavailable:a", "requests_failing tier_unavailable")]
    public void Only_the_causes_stay_unfolded(string findings, string causes)
    {
        var folded = Fold(findings.Split(' '), lacksMajority: false);

        folded.Where(finding => finding.CausedBy is null).Select(finding => finding.Code).ShouldBe(causes.Split(' '));
        folded[0].CausedBy.ShouldBeNull();
    }

    [Fact]
    public void Any_findings_are_all_kept_and_each_follows_its_cause()
    {
        var random = new Random(1);
        string[] subjects = ["space", "storage", "metadata", "shared_disk"];
        for (var round = 0; round < 200; round++)
        {
            var kinds = StatusKinds.All.Where(_ => random.Next(3) == 0).ToList();

            var folded = Fold(kinds.Select(kind => $"{kind.Code}:a:{subjects[random.Next(4)]}"), round % 2 == 0);

            folded.Length.ShouldBe(kinds.Count);
            foreach (var (index, effect) in folded.Index().Where(entry => entry.Item.CausedBy is not null))
            {
                var cause = folded.Take(index).Last(finding => finding.CausedBy is null);
                cause.Code.ShouldBe(effect.CausedBy);
                (cause.IsProblem || !effect.IsProblem).ShouldBeTrue(effect.Code);
            }
        }
    }

    [Fact]
    public async Task Two_stopped_nodes_are_one_problem_with_one_action()
    {
        await using var server = await TestServer.StartAsync();
        var view = await server.ReadOverviewAsync();
        view = view with
        {
            Findings = Fold(TwoStoppedNodes.Split(' '), lacksMajority: true),
            Servers = [.. view.Servers!, new KnownServer("b", Version: null, KnownServer.Unknown)],
        };

        var lines = new FindingLines(view).ListProblems();

        lines.Where(line => !line.StartsWith(' ')).ShouldBe(["CRITICAL node_unreachable on b, c"]);
        lines.Single(line => line.Contains("Next:", StringComparison.Ordinal)).ShouldContain("Start");
    }

    [Fact]
    public async Task A_pipe_gets_each_finding_with_its_own_severity_and_action()
    {
        await using var server = await TestServer.StartAsync();
        var view = await server.ReadOverviewAsync() with
        {
            Findings = Fold([.. TwoStoppedNodes.Split(' '), "backup_failed:a"], lacksMajority: true),
        };

        var lines = new FindingLines(view).ListEach();

        lines[0].ShouldBe("ERROR node_unreachable");
        string.Join('|', lines)
            .ShouldContain($"|CRITICAL quorum_lost|  quorum_lost|  Next: {StatusKinds.QuorumLost.Action.Text}|");
        lines.ShouldContain("ERROR backup_failed");
        lines[^1].ShouldStartWith("... and 2 more");
    }

    [Fact]
    public async Task A_healthy_store_takes_eight_lines_with_any_number_of_warnings()
    {
        await using var server = await TestServer.StartAsync();
        var view = await server.ReadOverviewAsync();
        var text = string.Join(' ', Enumerable.Repeat("word", 100));
        var warnings = StatusKinds
            .All.Select(kind => kind.Create(text, "a", "b"))
            .Where(found => !found.IsProblem)
            .ToArray();
        for (var count = 1; count <= warnings.Length; count++)
        {
            view = view with { Findings = warnings[..count] };

            var screen = StatusSummary.Format(view, DateTimeOffset.UnixEpoch);

            screen.Split('\n').Length.ShouldBe(8, screen);
            screen.ShouldContain($"{warnings[0].Code}: word");
            screen.ShouldContain($"Next: {warnings[0].Action.Text}");
            screen.Contains($"{count - 1} more warning", StringComparison.Ordinal).ShouldBe(count > 1);
        }
    }

    private static StatusFinding[] Fold(IEnumerable<string> findings, bool lacksMajority) =>
        FindingCauses.Fold(FindingList.Merge(findings.Select(Parse)), lacksMajority);

    private static StatusFinding Parse(string text)
    {
        var parts = text.Split(':');
        var finding = StatusKinds.All.Single(kind => kind.Code == parts[0]).Create(text, "first", "second");
        return finding.On(parts.ElementAtOrDefault(1) ?? "") with { Subject = parts.ElementAtOrDefault(2) };
    }
}

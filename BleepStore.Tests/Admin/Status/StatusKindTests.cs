using BleepStore.Admin.Observability.Health;
using BleepStore.Admin.Status;
using BleepStore.Api.CommandLine;
using BleepStore.Cli;
using BleepStore.Metadata.Records;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.EndToEnd.Documentation;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.Admin.Status;

/// <summary>Every kind of finding has a real action, and the list and the restart decision follow their rules (ADR 68).</summary>
public sealed class StatusKindTests
{
    [Fact]
    public void Every_action_is_a_real_command_or_a_real_page()
    {
        var root = CommandLineApp.BuildRoot(
            new CommandBuilder(new Dictionary<string, string>(), TextWriter.Null, TextWriter.Null, readAnswer: null)
        );
        foreach (var kind in StatusKinds.All)
        {
            var action = kind.Create("Message.", "first", "second").Action;
            (action.Command is null).ShouldNotBe(action.Page is null, kind.Code);
            if (action.Command is { } command)
            {
                var parsed = root.Parse(command);
                parsed.Errors.ShouldBeEmpty(kind.Code);
                parsed.CommandResult.Command.ShouldNotBeSameAs(root, kind.Code);

                // An unknown option would be taken for an optional argument, such as a directory.
                var arguments = parsed.CommandResult.Children.OfType<System.CommandLine.Parsing.ArgumentResult>();
                arguments
                    .SelectMany(argument => argument.Tokens)
                    .ShouldAllBe(token => token.Value == "first", kind.Code);
                action.Text.ShouldContain($"'bleepstore {string.Join(' ', command)}'");
            }
            else
            {
                ManualTests.Exists(RepositoryFiles.Absolute("README.md"), action.Page!).ShouldBeTrue(action.Page);
            }
        }
    }

    [Fact]
    public void The_reference_lists_exactly_the_kinds_with_their_severities_and_checks()
    {
        var rows = Guide
            .ReadSection("reference/status.md", "Codes")
            .Split('\n')
            .Where(line => line.StartsWith("| `", StringComparison.Ordinal))
            .Select(line => string.Join(' ', line.Split('|', StringSplitOptions.TrimEntries)[1..5]).TrimEnd());

        rows.ShouldBe(StatusKinds.All.Select(Describe));
        StatusKinds.All.Select(kind => kind.Code).ShouldBeUnique();

        static string Describe(StatusKind kind)
        {
            var row = $"`{kind.Code}` {kind.Severity} {(kind.BlocksRestart ? "Yes" : "No")}";
            return kind.Check is null ? row : $"{row} `{kind.Check}`";
        }
    }

    [Fact]
    public void Identical_findings_of_several_servers_merge_and_the_worst_comes_first()
    {
        var expiring = StatusKinds.CertificateExpiring.Create("It expires.");

        var merged = FindingList.Merge([
            expiring.On("b"),
            StatusKinds.BackupFailed.Create("It failed."),
            expiring.On("a"),
            StatusKinds.StorageUnavailable.Create("It is down.").On("c"),
            StatusKinds.CertificateExpiring.Create("Another expires.").On("a"),
        ]);

        merged
            .Select(finding => $"{finding.Code} {string.Join(',', finding.Servers)}")
            .ShouldBe([
                "storage_unavailable c",
                "backup_failed ",
                "certificate_expiring a,b",
                "certificate_expiring a",
            ]);
    }

    [Fact]
    public void A_flood_of_one_kind_is_cut_short_and_hides_no_other_kind()
    {
        var flood = Enumerable.Range(0, 500).Select(number => StatusKinds.PolicyInvalid.Create($"Policy {number}."));

        var merged = FindingList.Merge(flood.Append(StatusKinds.EventsUndelivered.Create("One event.")));

        merged.Length.ShouldBe(FindingList.MaxPerCode + 2);
        merged[^2].Message.ShouldContain("399 more");
        merged[^1].Code.ShouldBe("events_undelivered");
    }

    [Theory]
    [InlineData("ok ok ok", 1, true, false)]
    [InlineData("ok ok unreachable", 0, false, false)]
    [InlineData("ok ok backup-failed", 1, true, false)]
    [InlineData("ok ok", 0, true, true)]
    public void A_node_can_stop_only_while_the_cluster_is_complete(
        string nodes,
        int spareNodes,
        bool isSafe,
        bool interrupts
    )
    {
        var cluster = ClusterAssessmentTests.Assess(nodes);

        var safety = RestartSafety.Decide(cluster.Findings, cluster.Nodes.Length, cluster, spareNodes);

        (safety.IsSafe, safety.InterruptsService).ShouldBe((isSafe, interrupts));
    }

    [Fact]
    public void Every_server_ignores_the_record_of_a_killed_server_that_was_started_again()
    {
        ServerRecord[] servers =
        [
            At(1, "a", "http://a"),
            At(2, "b", "http://b"),
            At(3, "b", "http://b"),
            At(4, "c", "http://a"),
        ];

        servers.Where(server => ReportExchange.IsReplaced(server, servers)).ShouldHaveSingleItem().Boot.ShouldBe(2u);

        static ServerRecord At(uint boot, string host, string url) =>
            new()
            {
                Boot = boot,
                Name = host,
                TraceUrl = url,
            };
    }

    [Fact]
    public void A_report_of_a_newer_release_keeps_its_unknown_kinds()
    {
        const string Json = """
            {"version":"9.0.0","restart":null,"later":1,"findings":[{"code":"new","severity":"grave","servers":[],"message":"New.",
            "action":{"text":"Act.","command":null,"page":null},"blocks_restart":true}]}
            """;

        ServerReport.Parse(Json)!.Findings.ShouldHaveSingleItem().IsProblem.ShouldBeTrue();
        ServerReport.Parse("{}").ShouldBeNull();
    }
}

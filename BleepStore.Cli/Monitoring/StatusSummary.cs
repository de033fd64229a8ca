using BleepStore.Admin.Status;
using BleepStore.Cli.Printing;
using BleepStore.Common;
using BleepStore.Configuration.Values;
using static BleepStore.Cli.Monitoring.StatusLayout;

namespace BleepStore.Cli.Monitoring;

/// <summary>Formats the short output of <c>bleepstore status</c>, which a terminal gets.</summary>
internal static class StatusSummary
{
    private const int MaxHealthyLines = 8;

    public static string Format(OverviewView view, DateTimeOffset now)
    {
        var about = view.Server;
        var isHealthy = view.Health == OverviewView.Healthy;
        var verdict = isHealthy ? "Healthy" : view.Health.ToUpperInvariant();
        var address = about.S3Url is { } url ? $" at {url}" : "";
        var mode = about.ReadOnly ? ", read-only" : "";
        var schedule = about.ScrubNote is null ? "" : "; scheduled scrubs are off (see --verbose)";
        string[] restart = view.Restart is { IsSafe: false } ? ["Not safe now"] : [];
        var server = $"BleepStore {about.Version}{address}{mode}, up {Age(about.UptimeSeconds)}";
        string[] details =
        [
            .. Label("Restart", restart),
            .. Label("Space", [DescribeSpace(view)]),
            .. Label("Redundancy", Wrap(DescribeRedundancy(view))),
            .. Label("Last backup", [Since(about.LastBackup)]),
            .. Label("Last scrub", [Since(about.LastScrub) + schedule]),
        ];
        var findings = isHealthy
            ? Label("Warnings", new FindingLines(view).ListWarnings(MaxHealthyLines - 1 - details.Length))
            : Label("Findings", new FindingLines(view).ListProblems());
        string[] lines =
        [
            .. Label(TerminalText.Escape(verdict), [TerminalText.Escape(server)]),
            .. findings,
            .. details,
        ];
        return string.Join(Environment.NewLine, lines);

        // The server's clock may be ahead of this one.
        string Since(DateTimeOffset? time) =>
            time is { } then ? $"{Age(Math.Max(0, (long)(now - then).TotalSeconds))} ago" : "None known";
    }

    private static string DescribeSpace(OverviewView view)
    {
        var stored = view.Usage is { } usage ? $"{ByteSizes.Describe(usage.Bytes)} stored" : "Usage unknown";
        return view.Capacity?.WritableBytes is { } writable
            ? $"{stored}, {ByteSizes.Describe(writable)} free for new objects"
            : stored;
    }

    private static string DescribeRedundancy(OverviewView view)
    {
        var summary = view.Redundancy?.Summary ?? "Unknown";
        if (view.Cluster is { Nodes: var nodes })
        {
            return $"{summary} ({nodes.Count(node => node.IsReachable)} of {Plural.Count(nodes.Length, "node")} online)";
        }

        if (view.Disks is not { Code: not null } pool)
        {
            return summary;
        }

        var disks = Array.FindAll(pool.Disks, disk => disk.State is "active" or "failed");
        return $"{summary} ({disks.Count(disk => disk.Online)} of {Plural.Count(disks.Length, "disk")} online)";
    }
}

using System.Globalization;
using BleepStore.Admin.Disks;
using BleepStore.Admin.Observability;
using BleepStore.Admin.Status;
using BleepStore.Cli.Disks;
using BleepStore.Cluster;
using BleepStore.Common;
using BleepStore.Configuration.Values;
using BleepStore.Provisioning.Restart;

namespace BleepStore.Cli.Monitoring;

/// <summary>Formats the output of <c>bleepstore status</c>. Its length does not depend on the number of disks or problems.</summary>
internal static class StatusScreen
{
    private const int LabelWidth = 12;
    private const int TextWidth = 88;
    private const int BarWidth = 20;
    private const int MaxMessages = 6;
    private const int MaxFindings = 10;

    public static string Format(OverviewView view, Uri server)
    {
        var about = view.Server;
        var readOnly = about.ReadOnly ? ", read-only" : "";
        var nodes = view.Cluster is { } cluster ? Describe(cluster) : null;
        var disks = view.Disks is { Code: not null } pool ? Describe(pool) : [];
        var stored = view.Usage is { } usage
            ? $"{Size(usage.Bytes)} in {Count(usage.Objects, "object")} and {Count(usage.Buckets, "bucket")} (the size includes old versions)"
            : "Unknown";
        var space = view.Capacity is { } capacity ? Describe(capacity) : ["Unknown"];
        string?[] protection = view is { Redundancy: { } redundancy, Disks.Redundancy: { } details }
            ? [redundancy.Summary, $"Object data: {details.ObjectData}", $"Metadata: {details.Metadata}"]
            : ["Unknown"];
        var metadataLog = view.Disks?.MetadataLog is { } log
            ? $"{Size(log.Bytes)} of metadata changes since the snapshot, on {Count(log.Disks.Length, "disk")}"
            : null;
        var repairState = view.Disks?.Repair is { } repair ? DiskTable.Describe(repair) : null;
        var rebalancingState = view.Disks?.Rebalancing is { } rebalancing ? DiskTable.Describe(rebalancing) : null;
        var events = view.Backlog is { PendingEvents: { } pending, DeadLetters: { } dead }
            ? $"{Count(pending, "event")} pending, {Count(dead, "dead letter")}"
            : "Unknown";
        var replicationLines = view.Replication is { } replication ? Describe(replication) : [];
        var jobLines = view.Jobs is { Length: > 0 } jobs ? JobTable.Summarize(jobs) : [];
        var lastBackup = about.LastBackup is { } backup ? DiskTable.Time(backup) : "None known to this server";
        var lastScrub = about.LastScrub is { } scrub ? DiskTable.Time(scrub) : null;
        (string Label, IEnumerable<string?> Paragraphs)[] sections =
        [
            (
                "Server",
                [
                    $"BleepStore {about.Version} at {server.GetLeftPart(UriPartial.Authority)}, up {Uptime(about.UptimeSeconds)}",
                    $"Storage: {about.Storage}, metadata: {about.Metadata}, region: {about.Region}{readOnly}",
                ]
            ),
            ("Servers", DescribeServers(view.Servers ?? [])),
            ("Nodes", [nodes]),
            ("Restart", DescribeRestart(view)),
            ("Disks", disks),
            ("Stored", [stored]),
            ("Capacity", space),
            ("Tiers", Limit([.. (view.Tiers ?? []).Select(Describe)])),
            ("Redundancy", protection),
            ("Log", [metadataLog]),
            ("Repair", [repairState]),
            ("Rebalancing", [rebalancingState]),
            ("Events", [events]),
            ("Replication", replicationLines),
            ("Jobs", jobLines),
            ("Last backup", [lastBackup]),
            ("Last scrub", [lastScrub, about.ScrubNote]),
        ];
        var findings = view.Findings ?? [];
        string[] lines =
        [
            .. Label("Health", [DescribeHealth(view.Health, findings)]),
            .. Label("Findings", DescribeFindings(findings, namesServers: view.Servers?.Length > 1)),
            .. sections.SelectMany(section =>
                Label(section.Label, section.Paragraphs.OfType<string>().SelectMany(Wrap))
            ),
        ];
        return string.Join(Environment.NewLine, lines);
    }

    private static IEnumerable<string> Label(string label, IEnumerable<string> lines) =>
        lines.Select((line, index) => (index == 0 ? label : "").PadRight(LabelWidth) + line);

    private static string DescribeHealth(string health, StatusFinding[] findings)
    {
        if (health != OverviewView.Healthy)
        {
            return DiskTable.Escape(health.ToUpperInvariant());
        }

        return findings.Length == 0 ? "Healthy" : $"Healthy, with {Count(findings.Length, "warning")}";
    }

    private static IEnumerable<string> DescribeFindings(StatusFinding[] findings, bool namesServers)
    {
        foreach (var finding in findings.Take(MaxFindings))
        {
            var servers = namesServers && finding.Servers.Length > 0 ? $" on {string.Join(", ", finding.Servers)}" : "";
            yield return DiskTable.Escape($"{finding.Severity.ToUpperInvariant()} {finding.Code}{servers}");
            foreach (var line in Wrap(finding.Message))
            {
                yield return "  " + line.TrimStart();
            }

            // A wrapped command could not be pasted.
            yield return DiskTable.Escape($"  Next: {finding.Action.Text}");
        }

        if (findings.Length > MaxFindings)
        {
            yield return $"... and {findings.Length - MaxFindings} more. Use --json to see all.";
        }
    }

    private static string[] DescribeServers(KnownServer[] servers) =>
        servers.Length < 2
            ? []
            : [string.Join(", ", servers.Select(server => $"{server.Name} ({server.Version ?? "state unknown"})"))];

    private static string[] DescribeRestart(OverviewView view)
    {
        if (view is not { Restart: { } safety, Servers: { } servers })
        {
            return [];
        }

        var blocking = (view.Findings ?? []).Where(finding => finding.BlocksRestart).Select(finding => finding.Code);
        var causes = string.Join(", ", blocking.Distinct(StringComparer.Ordinal).Take(MaxMessages));
        var verdict = safety switch
        {
            { IsSafe: false } when causes.Length > 0 => $"Not safe now, because of {causes}",
            { IsSafe: false } => "Not safe now",
            { InterruptsService: true } => "Safe, but it can interrupt requests",
            _ => "Safe, one server at a time",
        };
        var results = servers
            .GroupBy(server => server.Restart, server => server.Name, StringComparer.Ordinal)
            .Select(group =>
                group.Key == RestartReport.Ok || servers.Length == 1
                    ? group.Key
                    : $"{group.Key} on {string.Join(", ", group)}"
            );
        return [$"{verdict}. Restart check: {string.Join("; ", results)}"];
    }

    private static string[] Limit(string[] messages) =>
        messages.Length <= MaxMessages
            ? messages
            :
            [
                .. messages.Take(MaxMessages - 1),
                $"... and {messages.Length - MaxMessages + 1} more. Use --json to see all.",
            ];

    private static string Describe(ClusterStatus cluster)
    {
        var quorum = (cluster.UsesDatabase, cluster.HasQuorum) switch
        {
            (true, true) => "shared database: ",
            (true, false) => "NO DATABASE: ",
            (false, true) => "quorum: ",
            (false, false) => "NO QUORUM: ",
        };
        return $"{cluster.Nodes.Count(node => node.IsReachable)} of {cluster.Nodes.Length} online, "
            + quorum
            + string.Join(
                ", ",
                cluster.Nodes.Select(node => $"{(string.IsNullOrEmpty(node.Id) ? node.Addr : node.Id)} ({node.State})")
            );
    }

    private static string Describe(TierView tier) =>
        $"{tier.Name}{DescribeState(tier)}: {Size(tier.Bytes)} in {Count(tier.Versions, "version")}, "
        + (
            tier.BacklogVersions == 0
                ? "no backlog"
                : $"{Size(tier.BacklogBytes)} in {Count(tier.BacklogVersions, "version")} due to move there"
        );

    private static string DescribeState(TierView tier) =>
        tier switch
        {
            { Problem: null } => "",
            { HeldBack: true } => " (HELD BACK)",
            _ => " (UNAVAILABLE)",
        };

    private static IEnumerable<string> Describe(DisksView pool)
    {
        yield return string.Join(
            ", ",
            pool.Disks.CountBy(DiskTable.StateOf, StringComparer.Ordinal).Select(group => $"{group.Value} {group.Key}")
        );
        var failing = pool.Disks.Where(disk => disk.ReadErrors + disk.WriteErrors + disk.ChecksumErrors > 0).ToList();
        if (failing.Count > 0)
        {
            yield return $"Errors on {Count(failing.Count, "disk")}: {failing.Sum(disk => disk.ReadErrors)} read, "
                + $"{failing.Sum(disk => disk.WriteErrors)} write, {failing.Sum(disk => disk.ChecksumErrors)} checksum.";
        }
    }

    private static IEnumerable<string> Describe(CapacitySummary capacity)
    {
        if (capacity is { TotalBytes: > 0 and { } total, AvailableBytes: { } available })
        {
            var used = Math.Clamp(1 - ((double)available / total), 0, 1);
            var bar = new string('#', (int)Math.Round(used * BarWidth)).PadRight(BarWidth, '-');
            yield return string.Create(
                CultureInfo.InvariantCulture,
                $"[{bar}] {Math.Floor(used * 100)}% used, {Size(available)} available of {Size(total)}"
            );
        }
        else
        {
            yield return capacity.AvailableBytes is { } free
                ? $"{Size(free)} available"
                : "Not reported by the storage backend";
        }

        if (capacity.WritableBytes is { } writable && writable != capacity.AvailableBytes)
        {
            yield return $"About {Size(writable)} of new objects fit, after parity";
        }

        if (capacity.MetadataFreeBytes is { } metadata)
        {
            yield return $"{Size(metadata)} free on the metadata disk";
        }
    }

    private static IEnumerable<string> Wrap(string text)
    {
        var line = "";
        foreach (var word in DiskTable.Escape(text).Split(' '))
        {
            if (line.Length > 0 && line.Length + 1 + word.Length > TextWidth)
            {
                yield return line;
                line = " ";
            }

            line = line.Length == 0 ? word : $"{line} {word}";
        }

        yield return line;
    }

    private static string[] Describe(ReplicationSummary replication)
    {
        var recoveryPoint = replication.RecoveryPoint is { } point ? DiskTable.Time(point) : "unknown";
        var differing =
            replication.Differing > 0
                ? $", {Count(replication.Differing, "key")} differing (see 'bleepstore replication status')"
                : "";
        return
        [
            string.Join(
                ", ",
                replication
                    .States.OrderBy(state => state.Key, StringComparer.Ordinal)
                    .Select(state =>
                        $"{Count(state.Value, "destination")} {(state.Key == "outage" ? "unavailable" : state.Key)}"
                    )
            ),
            $"{DescribePending(replication)}, {Count(replication.Failed, "failure")}, "
                + $"recovery point {recoveryPoint}"
                + differing,
            .. replication.Unverified.Length > 0
                ? [$"NOT VERIFIED: {Count(replication.Unverified.Length, "destination")}"]
                : Array.Empty<string>(),
        ];
    }

    private static string DescribePending(ReplicationSummary replication) =>
        replication switch
        {
            { IsCounted: true } => $"{Count(replication.Pending, "change")} pending",
            { Pending: 0 } => "Backlog not counted yet",
            _ => $"At least {Count(replication.Pending, "change")} pending",
        };

    private static string Uptime(long seconds) =>
        seconds switch
        {
            < 120 => Count(seconds, "second"),
            < 2 * 3600 => Count(seconds / 60, "minute"),
            < 2 * 86_400 => Count(seconds / 3600, "hour"),
            _ => Count(seconds / 86_400, "day"),
        };

    private static string Count(long count, string noun) => RedundancyText.Count(count, noun);

    private static string Size(long bytes) => ByteSizes.Describe(bytes);
}

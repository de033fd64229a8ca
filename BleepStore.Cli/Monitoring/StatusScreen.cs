using System.Globalization;
using BleepStore.Admin.Disks;
using BleepStore.Admin.Observability;
using BleepStore.Admin.Status;
using BleepStore.Cli.Disks;
using BleepStore.Cli.Printing;
using BleepStore.Cluster;
using BleepStore.Common;
using BleepStore.Configuration.Values;
using BleepStore.Provisioning.Restart;
using static BleepStore.Cli.Monitoring.StatusLayout;

namespace BleepStore.Cli.Monitoring;

/// <summary>Formats the full output of <c>bleepstore status</c>. Its length does not depend on the number of disks or problems.</summary>
internal static class StatusScreen
{
    private const int BarWidth = 20;
    private const int MaxMessages = 6;

    public static string Format(OverviewView view, Uri server)
    {
        var about = view.Server;
        var readOnly = about.ReadOnly ? ", read-only" : "";
        var nodes = view.Cluster is { } cluster ? Describe(cluster) : null;
        var disks = view.Disks is { Code: not null } pool ? Describe(pool) : [];
        var stored = view.Usage is { } usage
            ? $"{Size(usage.Bytes)} in {Plural.Count(usage.Objects, "object")} and {Plural.Count(usage.Buckets, "bucket")} (the size includes old versions)"
            : "Unknown";
        var space = view.Capacity is { } capacity ? Describe(capacity) : ["Unknown"];
        string?[] protection = view is { Redundancy: { } redundancy, Disks.Redundancy: { } details }
            ? [redundancy.Summary, $"Object data: {details.ObjectData}", $"Metadata: {details.Metadata}"]
            : ["Unknown"];
        var metadataLog = view.Disks?.MetadataLog is { } log
            ? $"{Size(log.Bytes)} of metadata changes since the snapshot, on {Plural.Count(log.Disks.Length, "disk")}"
            : null;
        var repairState = view.Disks?.Repair is { } repair ? DiskTable.Describe(repair) : null;
        var rebalancingState = view.Disks?.Rebalancing is { } rebalancing ? DiskTable.Describe(rebalancing) : null;
        var events = view.Backlog is { PendingEvents: { } pending, DeadLetters: { } dead }
            ? $"{Plural.Count(pending, "event")} pending, {Plural.Count(dead, "dead letter")}"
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
                    $"BleepStore {about.Version} at {server.GetLeftPart(UriPartial.Authority)}, up {Age(about.UptimeSeconds)}",
                    $"Storage: {about.Storage}, metadata: {about.Metadata}, region: {about.Region}{readOnly}",
                ]
            ),
            ("Servers", DescribeServers(view.Servers)),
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
        var findings = view.Findings;
        string[] lines =
        [
            .. Label("Health", [DescribeHealth(view.Health, findings)]),
            .. Label("Findings", new FindingLines(view).ListEach()),
            .. sections.SelectMany(section =>
                Label(section.Label, section.Paragraphs.OfType<string>().SelectMany(Wrap))
            ),
        ];
        return string.Join(Environment.NewLine, lines);
    }

    private static string DescribeHealth(string health, StatusFinding[] findings)
    {
        if (health != OverviewView.Healthy)
        {
            return TerminalText.Escape(health.ToUpperInvariant());
        }

        return findings.Length == 0 ? "Healthy" : $"Healthy, with {Plural.Count(findings.Length, "warning")}";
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

        var blocking = view.Findings.Where(finding => finding.BlocksRestart).Select(finding => finding.Code);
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
        $"{tier.Name}{DescribeState(tier)}: {Size(tier.Bytes)} in {Plural.Count(tier.Versions, "version")}, "
        + (
            tier.BacklogVersions == 0
                ? "no backlog"
                : $"{Size(tier.BacklogBytes)} in {Plural.Count(tier.BacklogVersions, "version")} due to move there"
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
            yield return $"Errors on {Plural.Count(failing.Count, "disk")}: {failing.Sum(disk => disk.ReadErrors)} read, "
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

    private static string[] Describe(ReplicationSummary replication)
    {
        var recoveryPoint = replication.RecoveryPoint is { } point ? DiskTable.Time(point) : "unknown";
        var differing =
            replication.Differing > 0
                ? $", {Plural.Count(replication.Differing, "key")} differing (see 'bleepstore replication status')"
                : "";
        return
        [
            string.Join(
                ", ",
                replication
                    .States.OrderBy(state => state.Key, StringComparer.Ordinal)
                    .Select(state =>
                        $"{Plural.Count(state.Value, "destination")} {(state.Key == "outage" ? "unavailable" : state.Key)}"
                    )
            ),
            $"{DescribePending(replication)}, {Plural.Count(replication.Failed, "failure")}, "
                + $"recovery point {recoveryPoint}"
                + differing,
            .. replication.Unverified.Length > 0
                ? [$"NOT VERIFIED: {Plural.Count(replication.Unverified.Length, "destination")}"]
                : Array.Empty<string>(),
        ];
    }

    private static string DescribePending(ReplicationSummary replication) =>
        replication switch
        {
            { IsCounted: true } => $"{Plural.Count(replication.Pending, "change")} pending",
            { Pending: 0 } => "Backlog not counted yet",
            _ => $"At least {Plural.Count(replication.Pending, "change")} pending",
        };

    private static string Size(long bytes) => ByteSizes.Describe(bytes);
}

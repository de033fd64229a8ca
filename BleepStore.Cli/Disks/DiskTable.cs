using System.Globalization;
using BleepStore.Admin.Disks;
using BleepStore.Cli.Printing;
using BleepStore.Common;
using BleepStore.Configuration.Values;
using BleepStore.Storage.Pool.Repair;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Cli.Disks;

/// <summary>Formats the output of <c>disk list</c>.</summary>
internal static class DiskTable
{
    public static string Format(DisksView view)
    {
        var hasZones = Array.Exists(view.Disks, disk => disk.Zone is not null);
        var hasErrors = Array.Exists(view.Disks, disk => disk.ReadErrors is not null);
        var hasLinks = Array.Exists(view.Disks, disk => disk.ReservedBytes > 0);
        string[][] rows =
        [
            [
                "ID",
                "STATE",
                "SIZE",
                "AVAILABLE",
                .. ColumnsIf(hasLinks, "RESERVED"),
                .. ColumnsIf(hasErrors, "READ", "WRITE", "CKSUM"),
                .. ColumnsIf(hasZones, "ZONE"),
                "PATH",
            ],
            .. view.Disks.Select(
                string[] (disk) =>
                    [
                        disk.Id ?? "-",
                        StateOf(disk),
                        Size(disk.CapacityBytes),
                        Size(disk.AvailableBytes),
                        .. ColumnsIf(hasLinks, Size(disk.ReservedBytes)),
                        .. ColumnsIf(
                            hasErrors,
                            Number(disk.ReadErrors),
                            Number(disk.WriteErrors),
                            Number(disk.ChecksumErrors)
                        ),
                        .. ColumnsIf(hasZones, disk.Zone ?? "-"),
                        disk.Location,
                    ]
            ),
        ];
        List<string> lines =
        [
            .. TextTable.Align(rows),
            "",
            $"Object data: {view.Redundancy.ObjectData}",
            $"Metadata:    {view.Redundancy.Metadata}",
        ];
        if (view.MetadataSnapshot is { } snapshot)
        {
            lines.Add(
                $"Snapshot:    {Time(snapshot.Time)}, {Size(snapshot.Bytes)}, on {string.Join(", ", snapshot.Disks)}"
            );
        }

        if (view.MetadataLog is { } log)
        {
            lines.Add(
                $"Log:         {Size(log.Bytes)} since the snapshot, on {(log.Disks.Length > 0 ? string.Join(", ", log.Disks) : "no disk")}"
            );
        }

        lines.AddRange((view.MetadataNotes ?? []).Select(note => $"Note:        {note}"));
        if (view.ShardsCheckedAt is { } checkedAt)
        {
            lines.Add($"Checked:     {Time(checkedAt)}");
        }

        if (view.Disks.Min(disk => disk.AnsweredAt) is { } answeredAt)
        {
            lines.Add($"Answered:    {Time(answeredAt)} or later, by each open disk of this server");
        }

        if (view.Repair is { } repair)
        {
            lines.Add($"Repair:      {Describe(repair)}");
        }

        if (view.Rebalancing is { } rebalancing)
        {
            lines.Add($"Rebalancing: {Describe(rebalancing)}");
        }

        if (view.SuggestedCode is { } suggestion)
        {
            lines.Add($"Suggestion:  {suggestion.Text}");
        }

        return string.Join(
            Environment.NewLine,
            lines.Concat(view.Problems.Select(problem => $"Problem:     {problem}")).Select(TerminalText.Escape)
        );
    }

    private static string[] ColumnsIf(bool isShown, params string[] cells) => isShown ? cells : [];

    public static string Describe(RepairView repair) =>
        $"{Tally(repair.Queued)} queued, {Tally(repair.UnderReplicated)} under-replicated, "
        + $"{Tally(repair.Unreadable)} unreadable{(repair.IsCounting ? " (still counting)" : "")}"
        + (repair.Progress is { } progress ? Describe(progress) : "");

    public static string Describe(RebalanceStatus status) =>
        $"{status.State}. Disk usage differs by {Plural.Count(status.GapPercent, "percentage point")}. {status.Reason}".TrimEnd();

    public static string Time(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);

    private static string Describe(RepairEstimate progress)
    {
        var total = progress.DoneBlobs + progress.RemainingBlobs;
        var left = progress.RemainingSeconds switch
        {
            null => "",
            < 120 and { } seconds => $", about {Plural.Count(seconds, "second")} left",
            < 7200 and { } seconds => $", about {Plural.Count(seconds / 60, "minute")} left",
            { } seconds => $", about {Plural.Count(seconds / 3600, "hour")} left",
        };
        return string.Create(
            CultureInfo.InvariantCulture,
            $"; {100 * progress.DoneBlobs / Math.Max(1, total)}% done{left}"
        );
    }

    public static string StateOf(DiskView disk) =>
        disk switch
        {
            { SafeToRemove: true } => "drained, safe to remove",
            { State: "active", Online: false } => "offline",
            { State: "draining", Online: false } => "draining, offline",
            { State: "active", ReadOnly: true } => "read-only",
            { State: "active" } and ({ Full: true } or { AvailableBytes: 0 }) => "full",
            _ => disk.State,
        };

    private static string Number(long? count) => count?.ToString(CultureInfo.InvariantCulture) ?? "-";

    private static string Size(long? bytes) => bytes is { } known ? ByteSizes.Describe(known) : "-";

    private static string Tally(BlobTally tally) =>
        Plural.Count(tally.Blobs, "blob") + (tally.Blobs > 0 ? $" ({Size(tally.Bytes)})" : "");
}

using BleepStore.Cli.Printing;
using BleepStore.Common;
using BleepStore.Configuration.Values;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Moves;

namespace BleepStore.Cli.Disks;

/// <summary>Formats the output of <c>storage claim --all</c>.</summary>
internal static class ClaimText
{
    public static string Format(ClaimReport report) =>
        string.Join(Environment.NewLine, ListLines(report).Select(TerminalText.Escape));

    private static IEnumerable<string> ListLines(ClaimReport report)
    {
        var claimed = Choose(report, "Claimed", "Would claim");
        if (report.PrimaryStorage)
        {
            yield return $"{claimed} the primary storage.";
        }

        foreach (var tier in report.Tiers)
        {
            yield return $"{claimed} tier {tier}.";
        }

        var resumed = Choose(report, "Resumed", "Would resume");
        foreach (var (bucket, destination, isResumed) in report.Destinations)
        {
            yield return isResumed
                ? $"{resumed} the replication of {bucket} to {destination}. The replica is then verified in the background."
                : $"The replication of {bucket} to {destination} stays paused, because an operator paused it.";
        }

        if (report.EventTargets is { } targets)
        {
            yield return $"{resumed} event delivery to {string.Join(", ", targets)}, beginning with the held events.";
        }

        if (report.ResumesExpiration)
        {
            yield return $"{resumed} lifecycle expiration. Its next pass deletes the restored objects that are due.";
        }

        foreach (var line in DescribePartial(report))
        {
            yield return line;
        }

        if (report.Backups is { } backups && !(report.LeavesBackups && backups is { Adopted: [], Error: null }))
        {
            var verb = backups.WasAdopted ? "An earlier claim adopted" : Choose(report, "Adopted", "Would adopt");
            yield return Describe(backups, verb);
        }
        else if (report.AdoptsBackups)
        {
            yield return "If this store has backups from before it was moved or restored, a later backup with --keep can remove them.";
        }

        foreach (var other in report.OtherBackups ?? [])
        {
            yield return Describe(
                other,
                other.WasAdopted ? "An earlier claim adopted" : Choose(report, "Adopted", "Would adopt")
            );
        }

        yield return Choose(
            report,
            report.LeavesTiers
                ? "The original keeps its tiers, because the restore was partial. Run 'bleepstore status'. The claim deleted nothing."
                : "This store now holds nothing back. The claim deleted nothing.",
            "Nothing was changed, because this is a dry run."
        );
        if (report is { HasUnverifiedReplicas: true, DryRun: false })
        {
            yield return "A replica can hold the only copies of writes made after this store was backed up or copied. Run 'bleepstore status' next. "
                + "It warns until each replica is confirmed, and fails if the verification finds differences.";
        }
    }

    private static IEnumerable<string> DescribePartial(ClaimReport report)
    {
        if (report.LeavesBackups)
        {
            yield return "The original keeps its backups, because the restore was partial. "
                + "To list what giving them up would remove, run 'bleepstore storage claim --all --adopt-backups --dry-run'.";
        }

        if (report.PartialAdoption is not { } adoption)
        {
            yield break;
        }

        yield return $"Retention {Choose(report, "can now", "could then")} remove the following from {adoption.Target}, "
            + "including the data that the partial restore left out. It keeps the files that a remaining snapshot needs.";
        foreach (var snapshot in adoption.Snapshots)
        {
            yield return $"  snapshot {snapshot}";
        }

        foreach (var (name, files, bytes) in adoption.Folders)
        {
            yield return $"  {name}/  {Plural.Count(files, "file")}, {ByteSizes.Describe(bytes)}";
        }
    }

    private static string Describe(AdoptionPreview backups, string verb)
    {
        if (backups.Error is { } error)
        {
            return $"Failed to examine {backups.Target}. {error} The next backup there adopts the earlier snapshots, and backup.keep can remove them.";
        }

        if (backups.Adopted.Length == 0)
        {
            return $"{backups.Target} has no earlier snapshots to adopt.";
        }

        var adopted = $"{verb} {DescribeRange(backups.Adopted)} in {backups.Target}.";
        return backups switch
        {
            { Keep: 0 } => $"{adopted} backup.keep is 0, so scheduled backups remove none.",
            { Expiring: [] } => $"{adopted} backup.keep is {backups.Keep}, so later backups remove them, oldest first.",
            _ =>
                $"{adopted} backup.keep is {backups.Keep}, so the next backup can remove {DescribeRange(backups.Expiring)}.",
        };
    }

    private static string DescribeRange(string[] snapshots) =>
        snapshots is [var only]
            ? $"snapshot {only}"
            : $"{Plural.Count(snapshots.Length, "snapshot")}, from {snapshots[0]} to {snapshots[^1]}";

    private static string Choose(ClaimReport report, string done, string planned) => report.DryRun ? planned : done;
}

using BleepStore.Common;

namespace BleepStore.Maintenance.Integrity;

/// <summary>The result of a check, backup or restore, as both the command line and the console show it.</summary>
/// <param name="Outcome">One of <c>running</c>, <c>damaged</c>, <c>stopped</c>, <c>incomplete</c> and <c>intact</c>.</param>
/// <param name="Summary">What the run found, such as <c>no damage found, 3 repaired</c>.</param>
/// <param name="Notes">What the run did not cover, and why it failed.</param>
internal sealed record CheckVerdict(string Outcome, string Summary, string[] Notes)
{
    public const string Damaged = "damaged";
    public const string Incomplete = "incomplete";

    /// <summary>Judges a run whose <see cref="CheckRun.Limitation"/> is only a note, such as a backup.</summary>
    public static CheckVerdict Of(CheckRun run) => Judge(run, gaps: [], isComplete: true);

    /// <summary>Judges a check, which is incomplete if it has left anything out.</summary>
    public static CheckVerdict OfCheck(CheckRun run)
    {
        string?[] gaps = [DescribeOffline(run.OfflineDisks), DescribeSkipped(run.GetTotals().Skipped)];
        return Judge(run, gaps, isComplete: run.Limitation is null && Array.TrueForAll(gaps, gap => gap is null));
    }

    public static string? DescribeOffline(string[] disks) =>
        disks.Length == 0 ? null : $"these disks are offline and were not checked: {string.Join(", ", disks)}";

    public static string? DescribeSkipped(long counters) =>
        counters == 0 ? null : $"{counters} usage counters were not verified, because clients kept writing";

    private static CheckVerdict Judge(CheckRun run, string?[] gaps, bool isComplete)
    {
        // The totals are final once the state is, so read the state first.
        var state = run.State;
        var totals = run.GetTotals();
        var outcome = state switch
        {
            CheckState.Running => "running",
            _ when totals.Damaged > 0 => Damaged,
            CheckState.Stopped => "stopped",
            CheckState.Done when isComplete => "intact",
            _ => Incomplete,
        };
        var found = outcome == Incomplete ? "incomplete" : "no damage found";
        if (run.Omissions > 0)
        {
            var damaged = totals.Damaged > run.Omissions ? $", {totals.Damaged - run.Omissions} damaged" : "";
            found = $"incomplete, {run.Omissions} not backed up{damaged}";
        }
        else if (totals.Damaged > 0)
        {
            found = $"{totals.Damaged} damaged";
        }

        var repaired = totals.Repaired > 0 ? $", {totals.Repaired} repaired" : "";
        var orphans = totals.Orphans > 0 ? $", {Plural.PlainCount(totals.Orphans, "orphaned blob")}" : "";
        string?[] notes = [.. gaps, run.Limitation, run.Failure];
        return new CheckVerdict(outcome, found + repaired + orphans, [.. notes.OfType<string>()]);
    }
}

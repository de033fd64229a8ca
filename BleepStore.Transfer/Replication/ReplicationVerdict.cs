using BleepStore.Common;

namespace BleepStore.Transfer.Replication;

/// <summary>How replication to one destination is doing, as both the command line and the console show it.</summary>
/// <param name="Level">One of <c>good</c>, <c>working</c>, <c>warning</c> and <c>error</c>.</param>
internal sealed record ReplicationVerdict(string Level, string Title, string? Detail)
{
    public const string Warning = "warning";

    private const string Working = "working";
    private const string Error = "error";

    private static readonly TimeSpan UsualLag = TimeSpan.FromMinutes(1);

    public static ReplicationVerdict Of(DestinationStatus status, DateTimeOffset now)
    {
        // The status comes from the source's records, which know nothing of files that the destination has lost.
        var repair =
            $"If the destination has lost files or was re-created, run 'bleepstore replication resync {status.Bucket}'.";
        var sent =
            status.Exclusions.Length == 0
                ? "Every current file that the rules match has been sent."
                : "Every current file that the rules match has been sent. Some deletes are not replicated, so the destination can have more files.";
        return status switch
        {
            { State: "failing" } => new(
                Error,
                "Failing",
                $"{status.Reason ?? "Failed changes are retried automatically."} {repair}"
            ),
            { State: "outage" } => new(Error, "Destination unavailable", $"{status.Reason} {repair}"),
            { State: "paused" } => new(Warning, "Paused", status.Reason),
            { State: "scanning" } => new(Working, "Backfilling", status.Reason),
            { IsDisabled: true } => new(Warning, "Every rule is off", "New changes are neither sent nor counted."),
            { RecoveryPoint: null } => new(Warning, "Recovery point unknown", status.Reason),
            { State: not "active" } or { Reason: not null } or { Unverified: not null } => new(
                Warning,
                "Needs attention",
                status.Reason ?? status.Unverified
            ),
            { Differing: > 0 } => new(
                Warning,
                DescribeDiffering(status),
                "The destination will not catch up by itself."
            ),
            { Pending: > 0 } when now - status.RecoveryPoint > UsualLag => new(
                Warning,
                "Behind",
                "A change has waited for over a minute. The destination may be slow, or may not respond."
            ),
            { Pending: > 0 } or { Rechecks: > 0 } => new(
                Working,
                "Replicating",
                "Changes made after the recovery point are being sent."
            ),
            { IsUpToDate: false } => new(
                Working,
                "Checking existing files",
                "Files that are older than the rules may be missing."
            ),
            { LeftOut: > 0 } => new(Warning, "Some versions were left out", sent),
            _ => new("good", "Up to date", $"{sent} {repair}"),
        };
    }

    private static string DescribeDiffering(DestinationStatus status)
    {
        var least = status.IsSurveying || status.HasMoreDiffering ? "At least " : "";
        return $"{least}{Plural.Count(status.Differing, "key")} {(status.Differing == 1 ? "differs" : "differ")}";
    }
}

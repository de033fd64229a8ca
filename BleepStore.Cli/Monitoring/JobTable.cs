using System.Globalization;
using BleepStore.Admin.Status;
using BleepStore.Cli.Disks;
using BleepStore.Cli.Printing;
using BleepStore.Common;

namespace BleepStore.Cli.Monitoring;

/// <summary>Formats the background jobs for <c>bleepstore status</c>.</summary>
internal static class JobTable
{
    private const int MaxDescribed = 3;

    private static readonly string[] Troubled = ["stalled", "failing", "retrying"];

    /// <summary>Counts the jobs in each state, and describes the worst few that are in trouble.</summary>
    public static IEnumerable<string> Summarize(JobView[] jobs) =>
        [
            string.Join(
                ", ",
                jobs.CountBy(job => job.State, StringComparer.Ordinal)
                    .OrderByDescending(state => state.Value)
                    .Select(state => $"{state.Value} {state.Key}")
            ),
            .. Troubled.SelectMany(state => jobs.Where(job => job.State == state)).Take(MaxDescribed).Select(Describe),
        ];

    /// <summary>Lists every job.</summary>
    public static string Format(JobView[] jobs)
    {
        string[][] rows =
        [
            ["JOB", "STATE", "LAST SUCCESS", "FAILURES", "FAILED ITEMS", "LAST ERROR"],
            .. jobs.Select(
                string[] (job) =>
                    [
                        job.Name,
                        job.State,
                        job.LastSuccess is { } success ? DiskTable.Time(success) : "-",
                        job.ConsecutiveFailures.ToString(CultureInfo.InvariantCulture),
                        job.FailedItems.ToString(CultureInfo.InvariantCulture),
                        job.LastFailure is { } failure ? $"{DiskTable.Time(failure)}: {job.LastError}" : "-",
                    ]
            ),
        ];
        return string.Join(Environment.NewLine, TextTable.Align(rows).Select(TerminalText.Escape));
    }

    private static string Describe(JobView job)
    {
        var success = job.LastSuccess is { } time ? $"last success {DiskTable.Time(time)}" : "no success yet";
        var name = job.Server is null ? job.Name : $"{job.Name} on {job.Server}";
        return job.State == "stalled"
            ? $"{name} has stalled: {success}."
            : $"{name} is {job.State}: {Plural.Count(job.ConsecutiveFailures, "consecutive failure")}, "
                + $"{(job.FailedItems > 0 ? $"{Plural.Count(job.FailedItems, "failed item")}, " : "")}{success}. Last error: {job.LastError}";
    }
}

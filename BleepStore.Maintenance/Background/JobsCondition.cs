using BleepStore.Common;
using BleepStore.Maintenance.Presence;

namespace BleepStore.Maintenance.Background;

/// <summary>Degrades the health while a background job keeps failing or hangs. Only its findings give their errors, which are private.</summary>
internal sealed class JobsCondition(StoreJobs jobs) : IHealthCondition
{
    private const int MaxNames = 5;

    public string Name => "jobs";

    public IEnumerable<StatusFinding> ListFindings() =>
        ListDegraded().Select(job => StatusKinds.JobFailing.Create(Describe(job)) with { Subject = job.Name });

    public string? FindProblem()
    {
        var names = ListDegraded().Select(job => job.Name).ToList();
        return names.Count == 0
            ? null
            : $"Background work keeps failing or has stalled: {string.Join(", ", names.Take(MaxNames))}"
                + $"{(names.Count > MaxNames ? $" and {names.Count - MaxNames} more" : "")}. Run 'bleepstore status --jobs' for details.";
    }

    private static string Describe(JobStatus job) =>
        job.Health == JobHealth.Stalled
            ? $"The background job {job.Name} has stalled."
            : $"The background job {job.Name} keeps failing: {job.LastError}";

    // The settings check reports why a job is unattended.
    private IEnumerable<JobStatus> ListDegraded() =>
        jobs.List().Where(job => job is { IsDegraded: true, IsUnattended: false });
}

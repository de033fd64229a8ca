using BleepStore.Common;
using BleepStore.Maintenance.Presence;

namespace BleepStore.Admin.Status;

/// <summary>A <see cref="JobStatus"/> in the admin API.</summary>
/// <param name="State">The name of a <see cref="JobHealth"/> in lowercase.</param>
/// <param name="Server">The server that ran the job, or null for this one.</param>
internal sealed record JobView(
    string Name,
    string State,
    DateTimeOffset? LastSuccess,
    int ConsecutiveFailures,
    long TotalFailures,
    long FailedItems,
    string? LastError,
    DateTimeOffset? LastFailure,
    string? Server = null
)
{
    public static JobView[] List(StoreJobs jobs) =>
        [
            .. jobs.List()
                .Select(job => new JobView(
                    job.Name,
                    job.Health.ToString().ToLowerInvariant(),
                    job.LastSuccess,
                    job.ConsecutiveFailures,
                    job.Failures,
                    job.FailedItems,
                    job.LastError,
                    job.LastFailure,
                    job.Server
                )),
        ];
}

using BleepStore.Admin.Status;
using BleepStore.Maintenance.Presence;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.Admin.Routes;

/// <summary>The <c>/admin/jobs</c> route. It reads only memory, so it also responds while the database or the storage hangs.</summary>
internal sealed class JobRoutes(StoreJobs jobs) : IAdminRoutes
{
    public static readonly AdminRoute<JobsView> ListJobs = new("GET /admin/jobs", "List the background jobs.")
    {
        Role = ServerRole.Viewer,
    };

    public IEnumerable<BoundRoute> Routes =>
        [new(ListJobs, (_, _) => ValueTask.FromResult(AdminResponse.Ok(new JobsView(JobView.List(jobs)))))];

    /// <summary>This server's and the leader's background jobs, ordered by name.</summary>
    internal sealed record JobsView(JobView[] Jobs);
}

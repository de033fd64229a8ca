using BleepStore.Metadata.Commands;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Content.Writing;

namespace BleepStore.Admin.Routes;

/// <summary>Handles <c>GET /admin/tasks/{id}</c>, which reports the outcome of an asynchronous write.</summary>
internal sealed class TaskRoutes(WriteQueue writes) : IAdminRoutes
{
    public static readonly AdminRoute<TaskView> GetTask = new(
        "GET /admin/tasks/{task}",
        "Get the state of an asynchronous write."
    )
    {
        Role = ServerRole.Viewer,
    };

    public IEnumerable<BoundRoute> Routes => [new(GetTask, ShowAsync)];

    private async ValueTask<AdminResponse> ShowAsync(AdminRequest request, CancellationToken cancellationToken) =>
        await writes.FindAsync(request.Argument, cancellationToken) is { } outcome
            ? AdminResponse.Ok(
                new TaskView(
                    request.Argument,
                    outcome.Status switch
                    {
                        WriteStatus.Done => "done",
                        WriteStatus.Waiting => "waiting",
                        _ => "refused",
                    },
                    outcome.Status is WriteStatus.Done or WriteStatus.Waiting ? null : outcome.Status.ToString(),
                    outcome.VersionId
                )
            )
            : AdminResponse.NotFound("The task does not exist or finished more than 15 minutes ago.");

    internal sealed record TaskView(string Id, string State, string? Reason, string? VersionId);
}

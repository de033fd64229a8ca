using BleepStore.Admin.Status;
using BleepStore.Common;

namespace BleepStore.Admin.Routes;

/// <summary>The <c>/admin/overview</c> route, and <c>/admin/findings</c> for a console that has lost its secret key in a reload.</summary>
internal sealed class OverviewRoutes(OverviewReader reader) : IAdminRoutes
{
    public const string Path = "/admin/overview";

    public IEnumerable<AdminRoute> Routes =>
        [
            new("GET", Path, async (request, token) =>
                AdminResponse.Ok(await reader.ReadAsync(request.Flag("verify"), token))
            ),
            new("GET", "/admin/findings", ListFindingsAsync) { AcceptsRootSession = true },
        ];

    private async ValueTask<AdminResponse> ListFindingsAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var overview = await reader.ReadAsync(verifies: false, cancellationToken);
        return AdminResponse.Ok(new FindingsView(overview.Findings!, overview.Servers!.Length));
    }

    /// <summary>The findings of the overview, worst first.</summary>
    internal sealed record FindingsView(StatusFinding[] Findings, int ServerCount);
}

using BleepStore.Admin.Status;
using BleepStore.Common;
using BleepStore.S3.Authentication.Signatures;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>The <c>/admin/overview</c> route, and <c>/admin/findings</c> for a console that has lost its secret key in a reload.</summary>
internal sealed class OverviewRoutes(OverviewReader reader) : IAdminRoutes
{
    public static readonly AdminRoute<OverviewView> GetOverview = new(
        "GET /admin/overview",
        "Get the health, findings and capacity of the store."
    )
    {
        Role = ServerRole.Viewer,
        Query =
        [
            Flag("verify", "Check the disks first."),
            Flag("test", "Test the drives of all nodes first, even if they are idle."),
        ],
    };

    public static readonly AdminRoute<FindingsView> ListFindings = new(
        "GET /admin/findings",
        "List what needs attention."
    )
    {
        Role = ServerRole.Viewer,
        AcceptsRootSession = true,
    };

    public IEnumerable<BoundRoute> Routes =>
        [
            new(GetOverview, async (request, token) =>
                AdminResponse.Ok(await reader.ReadAsync(request.Flag("verify"), request.Flag("test"), token))
            ),
            new(ListFindings, ListFindingsAsync),
        ];

    private async ValueTask<AdminResponse> ListFindingsAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var overview = await reader.ReadAsync(verifies: false, cancellationToken);
        return AdminResponse.Ok(new FindingsView(overview.Findings, overview.Servers.Length));
    }

    /// <summary>The findings of the overview, worst first.</summary>
    internal sealed record FindingsView(StatusFinding[] Findings, int ServerCount);
}

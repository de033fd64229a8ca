namespace BleepStore.Admin.Routes;

/// <summary>The <c>/admin/overview</c> route.</summary>
internal sealed class OverviewRoutes(OverviewReader reader) : IAdminRoutes
{
    public const string Path = "/admin/overview";

    public IEnumerable<AdminRoute> Routes =>
        [
            new("GET", Path, async (request, token) =>
                AdminResponse.Ok(await reader.ReadAsync(request.Flag("verify"), token))
            ),
        ];
}

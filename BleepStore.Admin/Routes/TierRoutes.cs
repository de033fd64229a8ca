using BleepStore.Admin.Observability;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.Admin.Routes;

/// <summary>The <c>/admin/tiers</c> route.</summary>
internal sealed class TierRoutes(TierReporter reporter) : IAdminRoutes
{
    public static readonly AdminRoute<TiersView> ListTiers = new("GET /admin/tiers", "Get the status of each tier.")
    {
        Role = ServerRole.Viewer,
    };

    public IEnumerable<BoundRoute> Routes =>
        [new(ListTiers, async (_, token) => AdminResponse.Ok(new TiersView(await reporter.ListAsync(token))))];

    /// <summary>The tiers, in the order of the configuration.</summary>
    internal sealed record TiersView(TierView[] Tiers);
}

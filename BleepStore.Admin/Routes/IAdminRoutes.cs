namespace BleepStore.Admin.Routes;

/// <summary>A group of admin routes that belong together.</summary>
internal interface IAdminRoutes
{
    IEnumerable<BoundRoute> Routes { get; }
}

/// <summary>A route's definition and its handler.</summary>
internal sealed record BoundRoute(AdminRoute Definition, AdminHandler Handler);

/// <summary>Handles requests for one admin route.</summary>
internal delegate ValueTask<AdminResponse> AdminHandler(AdminRequest request, CancellationToken cancellationToken);

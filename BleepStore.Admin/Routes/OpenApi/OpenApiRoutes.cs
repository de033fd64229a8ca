using System.Text.Json;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.Admin.Routes.OpenApi;

/// <summary>Serves the OpenAPI document of the admin API.</summary>
internal sealed class OpenApiRoutes(IServiceProvider services) : IAdminRoutes
{
    public static readonly AdminRoute<JsonElement> GetOpenApi = new(
        "GET /admin/openapi.json",
        "Get this OpenAPI document."
    )
    {
        Role = ServerRole.Viewer,
    };

    // The groups include this one, so they cannot be a parameter of its constructor.
    private readonly Lazy<JsonElement> _document = new(() =>
        JsonElement.Parse(new AdminOpenApi().Describe(services.GetServices<IAdminRoutes>()).ToJsonString())
    );

    public IEnumerable<BoundRoute> Routes =>
        [new(GetOpenApi, (_, _) => ValueTask.FromResult(AdminResponse.Ok(_document.Value)))];
}

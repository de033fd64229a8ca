using BleepStore.Admin.Routes;

namespace BleepStore.Tests.Support.Servers;

/// <summary>Makes every test of an admin route a test of its OpenAPI description too.</summary>
internal static class DefinedResponses
{
    /// <summary>Fails a successful request whose response the route's definition does not describe.</summary>
    public static readonly AdminResponseCheck Check = (route, response) =>
    {
        if (response.Body is AdminErrorDetail)
        {
            return;
        }

        route.Statuses.ShouldContain(response.Status, route.Name);
        route.IsStream.ShouldBe(response.Documents is not null || response.Write is not null, route.Name);
        if (!route.IsStream)
        {
            route.ResponseType.ShouldBe(response.Body?.GetType() ?? typeof(NoContent), route.Name);
        }
    };
}

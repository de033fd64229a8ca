using BleepStore.Admin.Routes;

namespace BleepStore.Tests.Admin.Routes;

/// <summary>A request for a dry run never makes the change, wherever it puts <c>dry_run</c>.</summary>
public sealed class DryRunTests(AdminSite site) : IClassFixture<AdminSite>
{
    private const string Quota = "/admin/buckets/photos/quota";

    [Fact]
    public async Task Every_route_rejects_a_dry_run_that_it_does_not_read()
    {
        var routes = site.Routes.Where(route => route.IsChange).ToList();
        routes.Count.ShouldBeGreaterThan(50);
        foreach (var route in routes)
        {
            var path = route.Path.Replace("{}", "photos", StringComparison.Ordinal);
            var query = route.HasParameter("dry_run") ? "?dry_run=false&dry_run=true" : "?dry_run=true";
            ShouldBeRejected(await site.SendAsync(route.Method, path + query), route.Name);

            // Without a cluster or a pool, these routes fail before they read the body.
            var isAvailable = route != ClusterRoutes.AddNode && route.BodyType != typeof(DiskRequest);
            if (isAvailable && route.BodyType?.GetProperty("DryRun") is null)
            {
                ShouldBeRejected(
                    await site.SendAsync(route.Method, path + "?name=a", """{"dry_run":true}"""),
                    route.Name
                );
            }
        }
    }

    [Theory]
    [InlineData("?dry_run", null)]
    [InlineData("?dry_run=1", null)]
    [InlineData("?dry-run=True", null)]
    [InlineData("?dryRun=All", null)]
    [InlineData("", """{"other":{},"dry\u005frun":"true"}""")]
    [InlineData("", """{"dry_run":false,"dry_run":true}""")]
    [InlineData("", "dry_run=true")]
    [InlineData("", "'{dry_run: true}'")]
    public async Task Any_spelling_of_a_dry_run_prevents_the_change(string query, string? body)
    {
        await site.SendAsync("PUT", Quota, """{"max_objects":4711}""");

        ShouldBeRejected(await site.SendAsync("DELETE", Quota + query, body), Quota);

        (await site.SendAsync("GET", Quota + query)).Text.ShouldContain("\"max_objects\": 4711");
    }

    [Theory]
    [InlineData("?dry_run=false&unknown=true", null)]
    [InlineData("?dry_run=False", "")]
    [InlineData("?dry_run=0", "not JSON")]
    [InlineData("", """{"dry_run":false,"note":"dry_run=true"}""")]
    [InlineData("", "dry_run=false")]
    public async Task A_false_dry_run_makes_the_change(string query, string? body)
    {
        await site.SendAsync("PUT", Quota, """{"max_objects":4711}""");

        (await site.SendAsync("DELETE", Quota + query, body)).Status.ShouldBe(204);

        (await site.SendAsync("GET", Quota)).Text.ShouldContain("\"max_objects\": null");
    }

    [Theory]
    [InlineData("/admin/buckets/rewind?dry_run=true", """{"bucket":"photos","to":"1h"}""", "in the JSON body")]
    [InlineData("/admin/storage/claim-all", """{"dry_run":true}""", "in the query")]
    [InlineData("/admin/users?dry_run=true", """{"name":"ann"}""", "does not support")]
    public async Task The_error_says_where_a_dry_run_belongs(string target, string body, string advice) =>
        (await site.SendAsync("POST", target, body)).Text.ShouldContain(advice);

    [Theory]
    [InlineData("/admin/storage/claim-all", """{"dry_run":true}""", 200)]
    [InlineData("/admin/buckets/rewind", """{"bucket":"missing","to":"1h","dry_run":true}""", 404)]
    [InlineData("/admin/buckets/rewind", """{"bucket":"missing","to":"1h","dry_run":false}""", 400)]
    public async Task A_dry_run_in_both_places_reaches_the_route_if_they_agree(string path, string body, int status) =>
        (await site.SendAsync("POST", path + "?dry_run=true", body)).Status.ShouldBe(status);

    private static void ShouldBeRejected((int Status, string Text) response, string route)
    {
        response.Text.ShouldContain("Nothing was changed.", customMessage: route);
        response.Status.ShouldBe(400, route);
    }
}

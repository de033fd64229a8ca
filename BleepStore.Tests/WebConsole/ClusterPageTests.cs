using System.Text.Json;
using BleepStore.Admin.Routes;
using BleepStore.Tests.Cluster;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>The Cluster tab of the server page.</summary>
[Part(Parts.Cluster)]
public sealed class ClusterPageTests(ConsoleFixture fixture) : ConsoleTest(fixture)
{
    [Fact]
    public async Task The_page_shows_problems_and_the_state_of_each_node()
    {
        await SignInAsync("#/server/cluster");
        await Page.GetByText("Not a cluster").WaitForAsync();

        var status = JsonSerializer.Serialize(
            ClusterAssessmentTests.Assess("ok refilling unreachable"),
            AdminJson.Default.ClusterStatus
        );
        await Page.RouteAsync("**/admin/cluster/status*", route =>
            route.FulfillAsync(new() { ContentType = "application/json", Body = status })
        );
        await Page.GetByRole(AriaRole.Link, new() { Name = "Status" }).ClickAsync();
        await Page.GetByRole(AriaRole.Region, new() { Name = "Health" }).WaitForAsync();
        await Page.GetByRole(AriaRole.Link, new() { Name = "Cluster" }).ClickAsync();

        await Page.GetByRole(AriaRole.Region, new() { Name = "Problems" })
            .GetByText("Node c is unreachable.")
            .WaitForAsync();
        (await Page.GetByRole(AriaRole.Region, new() { Name = "Node b" }).InnerTextAsync()).ShouldMatch(
            @"(?s)Safe to stop\s+No.*Replicas\s+12 missing"
        );
        (await FindBarriersAsync("cluster")).ShouldBeEmpty();

        status = JsonSerializer.Serialize(
            ClusterAssessmentTests.AssessWithDatabase("ok ok"),
            AdminJson.Default.ClusterStatus
        );
        await Page.GetByRole(AriaRole.Region, new() { Name = "Cluster" })
            .GetByText("Database reachable")
            .WaitForAsync();
        (await Page.GetByRole(AriaRole.Region, new() { Name = "Node b" }).InnerTextAsync()).ShouldMatch(
            @"Role\s+Member"
        );
    }
}

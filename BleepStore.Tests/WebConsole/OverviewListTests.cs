using System.Collections.Concurrent;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.WebConsole;

/// <summary>The details in the lists of buckets and users.</summary>
[Part(Parts.Clients)]
public sealed class OverviewListTests(ConsoleFixture fixture) : ConsoleTest(fixture)
{
    [Fact]
    public async Task The_bucket_list_loads_details_for_visible_rows_and_can_be_sorted_and_searched()
    {
        await using var server = await TestServer.StartAsync();
        var root = new QueryClient(server);
        foreach (var number in Enumerable.Range(100, 120))
            await root.S3Async("PUT", $"/bucket-{number}");
        await root.S3Async("PUT", "/bucket-210/key", "12345");
        await root.S3Async(
            "PUT",
            "/bucket-210?versioning",
            "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
        );
        await root.S3Async("DELETE", "/bucket-210?publicAccessBlock");
        await root.S3Async(
            "PUT",
            "/bucket-210?policy",
            """{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::bucket-210/*"}]}"""
        );
        var requests = new ConcurrentQueue<string>();
        Page.Request += (_, request) => requests.Enqueue(request.Url);
        Console = server.AdminEndpoint!;

        await SignInAsync("#/buckets", server.AccessKey, server.SecretKey);
        await Row("bucket-100").GetByText("Private").WaitForAsync();
        requests.ShouldNotContain(url => url.Contains("bucket-210", StringComparison.Ordinal));

        await Button("Size").ClickAsync();
        await Button("Size", exact: false).ClickAsync();
        var first = Page.Locator("[aria-rowindex='2']").Filter(new() { HasText = "bucket-210" });
        (await first.InnerTextAsync()).ShouldMatch(@"bucket-210\s+1\s+5\sB\s+On\s+Public");

        await Page.GetByLabel("Find buckets").FillAsync("T-15");
        await Page.GetByText("10 buckets").WaitForAsync();
        (await FindBarriersAsync("buckets")).ShouldBeEmpty();
    }

    [Fact]
    public async Task The_user_list_shows_the_groups_policies_and_keys_that_the_viewer_may_read()
    {
        await using var server = await TestServer.StartAsync();
        var root = new QueryClient(server);
        var (key, secret) = await root.CreateUserWithKeyAsync("ann");
        (await root.IamAsync("CreateGroup", ("GroupName", "staff"))).Ok();
        (await root.IamAsync("AddUserToGroup", ("GroupName", "staff"), ("UserName", "ann"))).Ok();
        var policy = QueryClient.Allow("iam:ListUsers", "iam:ListGroupsForUser");
        (
            await root.IamAsync(
                "PutUserPolicy",
                ("UserName", "ann"),
                ("PolicyName", "directory"),
                ("PolicyDocument", policy)
            )
        ).Ok();
        Console = server.AdminEndpoint!;

        await SignInAsync("#/users/", server.AccessKey, server.SecretKey);
        (await Row("staff").InnerTextAsync()).ShouldMatch(@"ann\s+staff\s+directory\s+1 active");

        await Page.EvaluateAsync("sessionStorage.clear()");
        await Page.GotoAsync("about:blank");
        await SignInAsync("#/users/", key, secret);
        (await Row("staff").InnerTextAsync()).ShouldMatch(@"ann\s+staff\s+–\s+–");
    }
}

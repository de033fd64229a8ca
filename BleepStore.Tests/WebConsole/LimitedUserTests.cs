using BleepStore.Tests.Admin.Accounts;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>Tests how the console shows users whose access has ended or is limited.</summary>
[Part(Parts.Clients)]
public sealed class LimitedUserTests(ConsoleFixture bed) : ConsoleTest(bed)
{
    private const string Ended =
        "{'Effect':'Deny','Action':'*','Resource':'*','Condition':{'DateGreaterThan':{'aws:CurrentTime':'2020-01-01T00:00:00Z'}}}";

    [Fact]
    public async Task A_bucket_key_past_its_expiry_is_marked()
    {
        await using var server = await TestServer.StartAsync();
        var ann = await new TestIam(server).CreateUserAsync(Ended);
        Console = server.AdminEndpoint!;

        await SignInAsync("#/users/", server.AccessKey, server.SecretKey);
        await Row(ann.Name).GetByText("1 off").WaitForAsync();
        await Page.GetByRole(AriaRole.Link, new() { Name = $"{ann.Name} Expired" }).ClickAsync();
        await Page.GetByText("Access ended").WaitForAsync();

        await SignOutAsync();
        await SignInAsync("#/buckets", ann.AccessKey, ann.Secret);
        await Page.GetByText("No buckets that you can list").WaitForAsync();
    }

    [Fact]
    public async Task An_administrator_of_some_names_can_create_a_user_and_add_it_to_a_group()
    {
        await using var server = await TestServer.StartAsync();
        var lead = await new TestIam(server).CreateUserAsync(
            "{'Effect':'Allow','Action':'iam:List*','Resource':'*'},"
                + "{'Effect':'Allow','Action':'iam:*','Resource':['arn:aws:iam::*:user/team-*','arn:aws:iam::*:group/team-*']}"
        );
        Console = server.AdminEndpoint!;

        await SignInAsync("#/users/", lead.AccessKey, lead.Secret);
        await Button("New user").First.ClickAsync();
        await Dialog.GetByLabel("Name").FillAsync("team-ann");
        await Button("Create user").ClickAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Done" }).ClickAsync();

        await Button("Add: Groups").WaitForAsync();
    }

    [Fact]
    public async Task A_server_role_opens_the_replication_status_of_a_bucket()
    {
        await using var server = await TestServer.StartAsync();
        var iam = new TestIam(server);
        var bucket = await iam.CreateBucketAsync();
        var ann = await iam.CreateUserAsync("{'Effect':'Allow','Action':'sts:TagSession','Resource':'*'}");
        (await iam.Root.IamAsync("AttachUserPolicy", ("UserName", ann.Name), ("PolicyArn", TeamSite.Viewer))).Ok();
        Console = server.AdminEndpoint!;

        await SignInAsync($"#/buckets/{bucket}/objects/", ann.AccessKey, ann.Secret);
        await Link("Replication").ClickAsync();

        await Page.GetByText("No replication rules").WaitForAsync();
    }
}

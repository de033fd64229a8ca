using System.Text.Json.Nodes;
using BleepStore.Tests.S3.Identities.Oidc;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Admin.Accounts;

/// <summary>What is turned off or denied stops working, and a deletion that is refused changes nothing.</summary>
public sealed class TrueRevocationTests(TeamSite site) : IClassFixture<TeamSite>
{
    [Fact]
    public async Task Turning_off_an_account_stops_its_users_and_the_sessions_of_its_roles()
    {
        var tenant = new QueryClient(site.Server, "tenant", "tenant-secret");
        var (key, secret) = await tenant.CreateUserWithKeyAsync("app");
        var role = (
            await tenant.IamAsync(
                "CreateRole",
                ("RoleName", "guest"),
                ("AssumeRolePolicyDocument", QueryClient.Trust("*"))
            )
        ).Ok()["Arn"]!;
        var guest = site.Iam.ClientOf(
            await site.Root.StsAsync("AssumeRole", ("RoleArn", role), ("RoleSessionName", "test"))
        );
        QueryClient[] callers = [tenant, new(site.Server, key, secret), guest];

        foreach (var (active, status) in new[] { ("false", 403), ("true", 200) })
        {
            (await SetActiveAsync("tenant", active)).ShouldBe(204);
            foreach (var caller in callers)
            {
                (await caller.StsAsync("GetCallerIdentity")).Status.ShouldBe(status);
            }
        }
    }

    [Fact]
    public async Task The_root_account_cannot_be_turned_off() =>
        (await SetActiveAsync(await site.Iam.GetAccountAsync(), "false")).ShouldBe(409);

    [Fact]
    public async Task The_owner_of_an_OpenID_Connect_key_can_deny_it_but_not_grant_it_anything()
    {
        await using var provider = await TestProvider.StartAsync();
        await using var server = await TestServer.StartAsync(options => options.Set("auth.oidc.key_roles", "staff"));
        var iam = new TestIam(server);
        var registered = await iam.Root.IamAsync(
            "CreateOpenIDConnectProvider",
            ("Url", provider.Url),
            ("ClientIDList.member.1", TestProvider.ClientId)
        );
        var role = await iam.CreateRoleAsync(
            $"{{'Effect':'Allow','Principal':{{'Federated':'{registered.Ok()["OpenIDConnectProviderArn"]}'}},'Action':'sts:AssumeRoleWithWebIdentity'}}",
            "{'Effect':'Allow','Action':'s3:ListAllMyBuckets','Resource':'*'}",
            "staff"
        );
        var session = await iam.Root.StsAsync(
            "AssumeRoleWithWebIdentity",
            ("RoleArn", role),
            ("RoleSessionName", "ann"),
            ("WebIdentityToken", provider.Token())
        );
        var created = (await iam.ClientOf(session).IamAsync("CreateAccessKey")).Ok();
        var key = new QueryClient(server, created["AccessKeyId"]!, created["SecretAccessKey"]!);

        await PutAsync("Allow");
        (await key.S3Async("GET", "/")).Status.ShouldBe(200);
        (await key.S3Async("PUT", "/mine")).Status.ShouldBe(403);
        await PutAsync("Deny");
        (await key.S3Async("GET", "/")).Status.ShouldBe(403);

        async Task PutAsync(string effect) =>
            (
                await iam.Root.IamAsync(
                    "PutUserPolicy",
                    ("UserName", created["UserName"]!),
                    ("PolicyName", "p"),
                    ("PolicyDocument", QueryClient.Policy(effect, "*"))
                )
            ).Ok();
    }

    [Theory]
    [InlineData("iam:DeleteUser")]
    [InlineData("iam:DeleteAccessKey")]
    [InlineData("iam:DeleteUserPolicy")]
    public async Task The_console_plans_no_deletion_that_has_a_denied_step(string action)
    {
        var ann = await site.CreateUserAsync(role: null);
        var helpdesk = await site.CreateUserAsync(
            role: null,
            $"{TeamSite.Everything},{{'Effect':'Deny','Action':'{action}','Resource':'*'}}"
        );

        var plan = await PlanAsync(helpdesk, "user", ann.Name);

        plan["steps"].ShouldBeNull();
        plan["obstacle"]!.ToString().ShouldContain(action);
    }

    [Fact]
    public async Task The_console_deletes_a_users_keys_first_and_no_holder_without_the_role()
    {
        var ann = await site.CreateUserAsync(TeamSite.Viewer);

        var plan = await PlanAsync(site.RootUser, "user", ann.Name);

        plan["steps"]!
            .AsArray()
            .Select(step => step!["action"]!.ToString())
            .ShouldBe(["DeleteAccessKey", "DeleteUserPolicy", "DetachUserPolicy", "DeleteUser"]);
        (await PlanAsync(await site.CreateUserAsync(role: null), "user", ann.Name))["obstacle"]!
            .ToString()
            .ShouldContain("BleepStoreViewer");
    }

    [Fact]
    public async Task A_group_with_members_keeps_its_Deny_when_its_deletion_is_refused()
    {
        var ann = await site.CreateUserAsync(role: null);
        var group = ("GroupName", TestIam.NewName("blocked"));
        (await site.Root.IamAsync("CreateGroup", group)).Ok();
        (await site.Root.IamAsync("AddUserToGroup", group, ("UserName", ann.Name))).Ok();
        (
            await site.Root.IamAsync(
                "PutGroupPolicy",
                group,
                ("PolicyName", "p"),
                ("PolicyDocument", QueryClient.Policy("Deny", "s3:*"))
            )
        ).Ok();

        (await site.AdminAsync(site.RootUser, "DELETE", $"/admin/groups/{group.Item2}?force=true")).Status.ShouldBe(
            409
        );

        (await PlanAsync(site.RootUser, "group", group.Item2))["obstacle"]!.ToString().ShouldContain("denies access");
        (await ann.Client.S3Async("GET", "/")).Status.ShouldBe(403);
    }

    [Theory]
    [InlineData("s3:CreateBucket", "team-*", "", "CreateBucket")]
    [InlineData("s3:PutObject", "BUCKET/*.txt", "?bucket=BUCKET&prefix=", "PutObject")]
    public async Task The_console_offers_what_is_allowed_for_some_names(
        string action,
        string resource,
        string query,
        string operation
    )
    {
        var bucket = await site.Iam.CreateBucketAsync();
        var ann = await site.CreateUserAsync(
            role: null,
            $"{{'Effect':'Allow','Action':'{action}','Resource':'~{resource.Replace("BUCKET", bucket)}'}}"
        );

        var (_, text) = await site.AdminAsync(ann, "GET", "/console/rights" + query.Replace("BUCKET", bucket));

        JsonNode.Parse(text)!["operations"]!.AsArray().Select(name => name!.ToString()).ShouldContain(operation);
    }

    private async Task<int> SetActiveAsync(string account, string active) =>
        (
            await site.AdminAsync(
                site.RootUser,
                "PUT",
                $"/admin/accounts/{account}/status",
                $$"""{"active":{{active}}}"""
            )
        ).Status;

    private async Task<JsonNode> PlanAsync(TestIamUser caller, string kind, string name) =>
        JsonNode.Parse(
            (
                await site.AdminAsync(caller, "GET", $"/console/identity-rights?deletion=true&kind={kind}&name={name}")
            ).Text
        )!;
}

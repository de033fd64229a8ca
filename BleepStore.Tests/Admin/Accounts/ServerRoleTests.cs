using System.Text.Json.Nodes;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Tests.Minio;
using BleepStore.Tests.S3.Identities.Oidc;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Http;
using static BleepStore.Tests.Admin.Accounts.TeamSite;

namespace BleepStore.Tests.Admin.Accounts;

/// <summary>What each server role may do, and how people get one.</summary>
public sealed class ServerRoleTests(TeamSite site) : IClassFixture<TeamSite>
{
    private const string OnlyS3 = "{'Effect':'Allow','Action':'s3:*','Resource':'*'}";

    [Theory]
    [InlineData(null, 0)]
    [InlineData(Viewer, 1)]
    [InlineData(Administrator, 2)]
    public async Task Each_route_admits_exactly_the_callers_who_have_its_role(string? policy, int level)
    {
        var user = await site.CreateUserAsync(policy);

        foreach (var route in site.Routes)
        {
            var isAdmitted = await StatusOfAsync(user, route) != 403;

            isAdmitted.ShouldBe(level >= (int)route.Role, route.Name);
        }
    }

    [Fact]
    public void No_role_reaches_identities_or_secrets_and_a_viewer_changes_nothing()
    {
        var open = site.Routes.Where(route => route.Role != ServerRole.Root).ToList();

        open.ShouldAllBe(route => route.Role != ServerRole.None);
        open.Where(route => route.IsChange).ShouldAllBe(route => route.Role == ServerRole.Administrator);
        string.Join('\n', open.Select(route => route.Name))
            .ShouldNotMatch(
                "users|groups|credentials|accounts|root-key|config/|site/|claim|rewind|import|snapshot|restart-check"
            );
    }

    [Theory]
    [InlineData("{'Effect':'Deny','Action':'admin:OperateServer','Resource':'*'}", "viewer")]
    [InlineData("{'Effect':'Deny','Action':'admin:*','Resource':'*'}", "none")]
    [InlineData(
        "{'Effect':'Deny','Action':'*','Resource':'*','Condition':{'Bool':{'aws:SecureTransport':'false'}}}",
        "none"
    )]
    [InlineData(
        "{'Effect':'Deny','Action':'*','Resource':'*','Condition':{'Bool':{'aws:SecureTransport':'true'}}}",
        "administrator"
    )]
    public async Task A_Deny_narrows_a_role(string statement, string expected) =>
        (await site.RoleOfAsync(await site.CreateUserAsync(Administrator, statement))).ShouldBe(expected);

    [Fact]
    public async Task A_session_has_its_owners_role_within_its_policy()
    {
        var ann = (await site.CreateUserAsync(Administrator)).Client;

        (await site.RoleOfAsync(await ann.StsAsync("GetSessionToken"))).ShouldBe("administrator");
        (await site.RoleOfAsync(await ann.StsAsync("AssumeRole", ("Policy", TestIam.Policy(OnlyS3))))).ShouldBe("none");
    }

    [Fact]
    public async Task A_role_grants_no_S3_or_IAM_permission_and_the_audit_log_names_its_holder()
    {
        var ann = await site.CreateUserAsync(
            Administrator,
            "{'Effect':'Allow','Action':'sts:TagSession','Resource':'*'}"
        );
        var mc = new SignedClient(site.Server.Endpoint, ann.AccessKey, ann.Secret);

        (await ann.Client.S3Async("PUT", "/by-ann")).Status.ShouldBe(403);
        (await ann.Client.IamAsync("ListUsers")).Status.ShouldBe(403);
        (await mc.IsAllowedAsync("GET", "/minio/admin/v3/groups")).ShouldBeFalse();
        (await mc.IsAllowedAsync("GET", "/minio/admin/v3/info")).ShouldBeTrue();
        (await site.AdminAsync(ann, "DELETE", "/admin/scrub")).Status.ShouldBe(200);
        site.Server.Log.Lines.ShouldContain(line =>
            line.Contains("DELETE /admin/scrub") && line.Contains("user/" + ann.Name)
        );
    }

    [Fact]
    public async Task An_administrator_cannot_choose_the_target_of_a_backup()
    {
        var ann = await site.CreateUserAsync(Administrator);
        using var elsewhere = new TemporaryDirectory();
        var body = new JsonObject { ["target"] = elsewhere.Path };

        (await site.AdminAsync(ann, "POST", "/admin/backup", body.ToJsonString())).Status.ShouldBe(403);
    }

    [Theory]
    [InlineData("keep", "1")]
    [InlineData("rate", "'1MiB'")]
    [InlineData("with_root_key", "true")]
    [InlineData("password", "\"\"")]
    [InlineData("allow_unmounted", "true")]
    [InlineData("endpoint_url", "'http://127.0.0.1:1'")]
    public async Task An_administrator_cannot_choose_the_options_of_a_backup(string field, string value)
    {
        var ann = await site.CreateUserAsync(Administrator);
        var body = new JsonObject { ["target"] = site.BackupTarget, [field] = TestIam.Node(value) };

        (await site.AdminAsync(ann, "POST", "/admin/backup", body.ToJsonString())).Status.ShouldBe(403);
    }

    [Fact]
    public async Task An_administrator_with_an_AWS_profile_starts_a_backup_to_the_configured_target()
    {
        var ann = await site.CreateUserAsync(Administrator);
        var body = new JsonObject
        {
            ["target"] = site.BackupTarget,
            ["rate"] = "0",
            ["access_key"] = "from-a-profile",
            ["secret_key"] = "from-a-profile",
        };

        (await site.AdminAsync(ann, "POST", "/admin/backup", body.ToJsonString())).Status.ShouldBe(202);
        (await site.AdminAsync(ann, "DELETE", "/admin/backup")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task Another_account_cannot_have_a_role()
    {
        await new QueryClient(site.Server, "tenant", "tenant-secret").CreateUserWithKeyAsync("bob");

        var (status, text) = await site.AdminAsync(
            site.RootUser,
            "PUT",
            "/admin/users/bob/attachments?account=tenant&arn=BleepStoreViewer"
        );

        status.ShouldBe(409);
        text.ShouldContain("root account");
    }

    [Fact]
    public async Task A_grant_lists_the_existing_keys()
    {
        var ann = await site.CreateUserAsync(role: null);

        var response = await SendAsync(
            site.RootUser,
            "PUT",
            $"/admin/users/{ann.Name}/attachments?arn=BleepStoreViewer"
        );

        response.Warning.ShouldContain(ann.AccessKey);
        response.Warning.ShouldContain("object names of every account");
    }

    [Fact]
    public async Task A_grant_through_a_trust_policy_lists_the_keys_of_the_users_that_it_names()
    {
        var ann = await site.CreateUserAsync(role: null);
        var bob = await site.CreateUserAsync(role: null);
        var users = $"arn:aws:iam::{await site.Iam.GetAccountAsync()}:user/";
        var role = ("RoleName", (await CreateRoleAsync(users + ann.Name)).Split('/')[^1]);
        var trust = ("PolicyDocument", QueryClient.Trust(users + bob.Name));

        var attached = await site.Root.IamAsync("AttachRolePolicy", role, ("PolicyArn", Viewer));
        var updated = await site.Root.IamAsync("UpdateAssumeRolePolicy", role, trust);

        attached.Warning.ShouldContain(ann.AccessKey);
        attached.Warning.ShouldNotContain(bob.AccessKey);
        updated.Warning.ShouldContain(bob.AccessKey);
    }

    [Theory]
    [InlineData("*")]
    [InlineData("arn:aws:iam::ACCOUNT:root")]
    public async Task A_role_that_names_nobody_admits_only_holders_and_its_earlier_sessions_gain_nothing(
        string principal
    )
    {
        var arn = await CreateRoleAsync(principal.Replace("ACCOUNT", await site.Iam.GetAccountAsync()));
        var stranger = await site.CreateUserAsync(Viewer);
        var earlier = await AssumeAsync(stranger.Client, arn);

        await site.AttachAsync("Role", arn.Split('/')[^1], Administrator);

        (await site.RoleOfAsync(earlier)).ShouldBe("none");
        (await AssumeAsync(stranger.Client, arn)).ShouldRefuse(403, "AccessDenied");
        var holder = await site.CreateUserAsync(Administrator);
        (await site.RoleOfAsync(await AssumeAsync(holder.Client, arn))).ShouldBe("administrator");
    }

    [Fact]
    public async Task A_chain_of_named_principals_reaches_a_role_and_each_link_is_a_holder()
    {
        var ann = await site.CreateUserAsync(role: null);
        var stranger = (await site.CreateUserAsync(role: null)).Client;
        var first = await CreateRoleAsync($"arn:aws:iam::{await site.Iam.GetAccountAsync()}:user/{ann.Name}");
        var second = await CreateRoleAsync(first);
        var earlier = site.Iam.ClientOf(await AssumeAsync(ann.Client, first));
        await site.AttachAsync("Role", second.Split('/')[^1], Administrator);

        var link = site.Iam.ClientOf(await AssumeAsync(ann.Client, first));

        (await site.RoleOfAsync(await AssumeAsync(link, second))).ShouldBe("administrator");
        (await AssumeAsync(earlier, second)).Status.ShouldBe(403);
        (await stranger.IamAsync("CreateAccessKey", ("UserName", ann.Name))).Status.ShouldBe(403);
        (
            await stranger.IamAsync(
                "UpdateAssumeRolePolicy",
                ("RoleName", first.Split('/')[^1]),
                ("PolicyDocument", QueryClient.Trust("*"))
            )
        ).Status.ShouldBe(403);
    }

    [Fact]
    public async Task A_named_provider_leads_to_a_role_and_only_a_holder_changes_it()
    {
        await using var provider = await TestProvider.StartAsync();
        (string, string)[] registration = [("Url", provider.Url), ("ClientIDList.member.1", TestProvider.ClientId)];
        var arn = (await site.Root.IamAsync("CreateOpenIDConnectProvider", registration)).Ok()[
            "OpenIDConnectProviderArn"
        ]!;
        var role = await site.Iam.CreateRoleAsync(
            $"{{'Effect':'Allow','Principal':{{'Federated':'{arn}'}},'Action':'sts:AssumeRoleWithWebIdentity'}}"
        );
        await site.AttachAsync("Role", role.Split('/')[^1], Viewer);
        var stranger = (await site.CreateUserAsync(role: null)).Client;

        var session = await site.Root.StsAsync(
            "AssumeRoleWithWebIdentity",
            ("RoleArn", role),
            ("RoleSessionName", "ann"),
            ("WebIdentityToken", provider.Token())
        );

        (await site.RoleOfAsync(session)).ShouldBe("viewer");
        (
            await stranger.IamAsync(
                "AddClientIDToOpenIDConnectProvider",
                ("OpenIDConnectProviderArn", arn),
                ("ClientID", "mine")
            )
        ).Status.ShouldBe(403);
        (await site.Root.IamAsync("DeleteOpenIDConnectProvider", ("OpenIDConnectProviderArn", arn))).Ok();
        (await stranger.IamAsync("CreateOpenIDConnectProvider", registration)).Status.ShouldBe(403);
    }

    [Theory]
    [InlineData(null, "consoleAdmin", "none")]
    [InlineData(Viewer, "consoleAdmin", "none")]
    [InlineData(Viewer, "diagnostics", "viewer")]
    [InlineData(Administrator, "consoleAdmin", "administrator")]
    public async Task A_policy_of_MinIO_brings_and_takes_the_role_that_the_caller_has(
        string? own,
        string policy,
        string expected
    )
    {
        var caller = await site.CreateUserAsync(own);
        var ann = await site.CreateUserAsync(role: null, OnlyS3);
        var mc = new SignedClient(site.Server.Endpoint, caller.AccessKey, caller.Secret);
        var target = $"/minio/admin/v3/set-user-or-group-policy?userOrGroup={ann.Name}&policyName=";

        (await mc.SendAsync("PUT", target + policy)).Status.ShouldBe(200);
        (await site.RoleOfAsync(ann)).ShouldBe(expected);
        (await mc.SendAsync("PUT", target + "readonly")).Status.ShouldBe(200);
        (await site.RoleOfAsync(ann)).ShouldBe("none");
    }

    [Fact]
    public async Task An_import_grants_the_role_of_a_built_in_policy_and_reports_lost_permissions()
    {
        await using var server = await Support.Servers.TestServer.StartAsync();
        var archive = new TestIamArchive()
            .Policy(
                "consoleAdmin",
                "{'Effect':'Allow','Action':['admin:*']},{'Effect':'Allow','Action':['kms:*']},{'Effect':'Allow','Action':['s3:*'],'Resource':['~*']}"
            )
            .Policy("tracing", "{'Effect':'Allow','Action':['admin:ServerTrace','admin:ListUsers']}")
            .User("boss", "consoleAdmin")
            .User("oncall", "tracing");

        var (_, _, errors) = await archive.ImportAsync(server);

        errors.ShouldContain("policy tracing: admin:ServerTrace is not kept");
        errors.ShouldNotContain("admin:ListUsers");
        (await ClientOf("boss").IsAllowedAsync("DELETE", "/admin/fsck")).ShouldBeTrue();
        (await ClientOf("oncall").IsAllowedAsync("GET", "/admin/jobs")).ShouldBeFalse();

        SignedClient ClientOf(string user) => new(server.AdminEndpoint!, user, TestIamArchive.SecretOf(user));
    }

    private static Task<QueryResult> AssumeAsync(QueryClient caller, string arn) =>
        caller.StsAsync("AssumeRole", ("RoleArn", arn), ("RoleSessionName", "test"));

    private Task<string> CreateRoleAsync(string principal) =>
        site.Iam.CreateRoleAsync($"{{'Effect':'Allow','Principal':{{'AWS':'{principal}'}},'Action':'sts:AssumeRole'}}");

    // A misplaced dry run is rejected after the role is checked, so no route changes anything.
    private async Task<int> StatusOfAsync(TestIamUser user, BleepStore.Admin.Routes.AdminRoute route) =>
        (
            await SendAsync(
                user,
                route.Method,
                route.Path.Replace("{}", "missing") + (route.IsChange ? "?dry_run=true" : "")
            )
        ).Status;

    /// <summary>Reads only the headers, because a stream does not end.</summary>
    private async Task<(int Status, string Warning)> SendAsync(TestIamUser user, string method, string target)
    {
        var request = new TestRequest(method, target, site.Server.AdminEndpoint!.Authority);
        new TestSigner(user.AccessKey, user.Secret, site.Server.Region).SignHeader(
            request,
            TimeProvider.System.GetUtcNow()
        );
        using var message = new HttpRequestMessage(new HttpMethod(method), target);
        foreach (var (name, value) in request.Headers)
        {
            message.Headers.TryAddWithoutValidation(name, value);
        }

        using var http = site.Server.CreateAdminClient();
        using var response = await http.SendAsync(
            message,
            HttpCompletionOption.ResponseHeadersRead,
            TestContext.Current.CancellationToken
        );
        var warnings = response.Headers.TryGetValues("x-bleepstore-warning", out var values) ? values : [];
        return ((int)response.StatusCode, string.Concat(warnings));
    }
}

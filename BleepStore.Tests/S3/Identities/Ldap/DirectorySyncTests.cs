using System.Text.Json.Nodes;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Ldap;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.S3.Identities.Ldap.LdapSite;
using static BleepStore.Tests.S3.Identities.Ldap.OpenLdapServer;

namespace BleepStore.Tests.S3.Identities.Ldap;

/// <summary>Access follows the directory account, as seen with a real OpenLDAP server.</summary>
[Part(Parts.Services)]
public sealed class DirectorySyncTests
{
    [Theory]
    [InlineData("pwdAccountLockedTime", "000001010000Z", "disabled")]
    [InlineData("shadowExpire", "10000", "expired")]
    [InlineData("pwdEndTime", "20200101000000Z", "expired")]
    [InlineData("employeeType", "former", "excluded")]
    public async Task Keys_and_sessions_stop_with_the_account_and_return_with_it(
        string attribute,
        string value,
        string state
    )
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var site = await LdapSite.StartAsync(ldap.Configure);
        var clients = await CreateEveryCredentialAsync(site);

        await ldap.SetAsync(Ann, attribute, value);
        await site.SyncAsync();
        (await Task.WhenAll(clients.Select(client => CanWriteAsync(client)))).ShouldAllBe(can => !can);
        (await site.TrySignInAsync("ann")).ShouldRefuse(403, "AccessDenied");
        (await site.RunAsync(0, "ldap", "list", "--table")).ShouldContain(state);

        await ldap.SetAsync(Ann, attribute);
        await site.SyncAsync();
        (await Task.WhenAll(clients.Select(client => CanWriteAsync(client)))).ShouldAllBe(can => can);
    }

    [Fact]
    public async Task A_renamed_person_keeps_everything_and_a_new_person_with_the_name_gets_nothing()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var site = await LdapSite.StartAsync(ldap.Configure);
        await site.AllowAsync("--user", "bob");
        var key = site.ClientOf(await site.Root.IamAsync("CreateAccessKey", ("UserName", "bob")));

        await ldap.RenameAsync(Bob, "uid=robert");
        await site.SyncAsync();
        (await CanWriteAsync(key)).ShouldBeTrue();
        (await (await site.SignInAsync("robert", PasswordOf("bob"))).StsAsync("GetCallerIdentity"))[
            "Arn"
        ]!.ShouldEndWith(":user/bob");

        await ldap.DeleteAsync("uid=robert," + People);
        await ldap.ChangeAsync(User(Bob, "bob"));
        await site.SyncAsync();
        (await CanWriteAsync(key)).ShouldBeFalse();
        (await site.TrySignInAsync("bob")).ShouldRefuse(400, "InvalidParameterValue");

        await site.CreatePolicyAsync(
            "home",
            """{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"arn:aws:s3:::data/${aws:username}/*"}]}"""
        );
        await site.RunAsync(0, "ldap", "attach", "home", "--user", Bob);
        (await CanWriteAsync(await site.SignInAsync("bob"), "bob/file")).ShouldBeFalse();
        (await site.Root.IamAsync("ListAccessKeys", ("UserName", "bob"))).All("AccessKeyId").Count.ShouldBe(1);
    }

    [Fact]
    public async Task Group_changes_apply_and_a_truncated_list_suspends_only_its_user()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var site = await LdapSite.StartAsync(ldap.Configure);
        await site.AllowAsync("--group", Editors);
        var (ann, zoe) = (await site.SignInAsync("ann"), await site.SignInAsync("Zoë"));
        await site.CreatePolicyAsync("nothing", QueryClient.Policy("Deny", "s3:*"));
        await ldap.ChangeAsync(Group("on leave", Ann));
        await site.RunAsync(0, "ldap", "attach", "nothing", "--group", "on leave");

        await site.SyncAsync();
        (await CanWriteAsync(ann), await CanWriteAsync(zoe)).ShouldBe((false, true));

        await ldap.DeleteAsync("cn=on leave," + Groups);
        await ldap.SetAsync(Editors, "member", Ann);
        await site.SyncAsync();
        (await CanWriteAsync(ann), await CanWriteAsync(zoe)).ShouldBe((true, false));

        await ldap.SetAsync(Editors, "member", Ann, Zoe);
        await ldap.ChangeAsync(Group("a", Ann), Group("b", Ann), Group("c", Ann), Group("d", Ann));
        (await Should.ThrowAsync<LdapException>(site.SyncAsync)).Message.ShouldContain("size limit");
        (await CanWriteAsync(ann), await CanWriteAsync(zoe)).ShouldBe((false, true));
        (await site.TrySignInAsync("ann")).ShouldRefuse(403, "AccessDenied");
    }

    [Fact]
    public async Task Keys_work_through_an_outage_until_the_stated_time()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var site = await LdapSite.StartAsync(ldap.Configure, options =>
            options.Set("auth.ldap.max_outage", "20m")
        );
        var clients = await CreateEveryCredentialAsync(site);
        site.Time.Advance(TimeSpan.FromMinutes(15));
        await site.SyncAsync();

        await ldap.StopAsync();
        site.Time.Advance(TimeSpan.FromMinutes(19));
        await Should.ThrowAsync<LdapException>(site.SyncAsync);
        (await site.TrySignInAsync("ann")).ShouldRefuse(503, "ServiceUnavailable");
        (await Task.WhenAll(clients.Select(client => CanWriteAsync(client)))).ShouldAllBe(can => can);

        site.Time.Advance(TimeSpan.FromMinutes(2));
        (await Task.WhenAll(clients.Select(client => CanWriteAsync(client)))).ShouldAllBe(can => !can);
        (await CanWriteAsync(site.Root)).ShouldBeTrue();

        await ldap.ResumeAsync();
        await site.SyncAsync();
        (await Task.WhenAll(clients.Select(client => CanWriteAsync(client)))).ShouldAllBe(can => can);
    }

    [Fact]
    public async Task A_wrong_base_DN_or_a_removed_configuration_stops_access_but_deletes_nothing()
    {
        using var data = new TemporaryDirectory();
        await using var ldap = await OpenLdapServer.StartAsync();
        QueryResult key;
        await using (var site = await LdapSite.StartAsync(ldap.Configure, UseData))
        {
            await site.AllowAsync("--group", Editors);
            await site.SignInAsync("ann");
            key = await site.Root.IamAsync("CreateAccessKey", ("UserName", "ann"));
        }

        await using (var site = await LdapSite.StartAsync(UseData))
        {
            (await CanWriteAsync(site.ClientOf(key))).ShouldBeFalse();
            (await site.TrySignInAsync("ann"))["Message"]!.ShouldContain("auth.ldap");
        }

        await using (
            var site = await LdapSite.StartAsync(ldap.Configure, UseData, options =>
                options.Set("auth.ldap.user_base_dn", "ou=typo,dc=example,dc=com")
            )
        )
        {
            (await CanWriteAsync(site.ClientOf(key))).ShouldBeTrue();
            (await Should.ThrowAsync<LdapException>(site.SyncAsync)).Message.ShouldContain("auth.ldap.user_base_dn");
            (await CanWriteAsync(site.ClientOf(key))).ShouldBeFalse();
        }

        await using (var site = await LdapSite.StartAsync(ldap.Configure, UseData))
        {
            await site.SyncAsync();
            (await CanWriteAsync(site.ClientOf(key))).ShouldBeTrue();
        }

        void UseData(TestServerOptions options) => options.DataDirectory = data.Path;
    }

    [Fact]
    public async Task Mappings_in_the_configuration_are_applied_stay_with_their_person_and_are_removed_even_during_an_outage()
    {
        using var data = new TemporaryDirectory();
        await using var ldap = await OpenLdapServer.StartAsync();
        QueryResult session;
        await using (
            var site = await LdapSite.StartAsync(ldap.Configure, UseData, options =>
                options
                    .Set("auth.ldap.mappings.0.group", Editors)
                    .Set("auth.ldap.mappings.0.attached_policies", "AmazonS3FullAccess,later")
                    .Set("auth.ldap.mappings.1.user", Bob)
                    .Set("auth.ldap.mappings.1.attached_policies", "AmazonS3FullAccess")
            )
        )
        {
            (await Should.ThrowAsync<LdapException>(site.SyncAsync)).Message.ShouldContain(
                "The policy later does not exist"
            );
            await site.RunAsync(1, "ldap", "status");
            session = await site.TrySignInAsync("ann");
            (await CanWriteAsync(site.ClientOf(session)), await CanWriteAsync(await site.SignInAsync("bob"))).ShouldBe(
                (false, true)
            );

            await site.CreatePolicyAsync("later", QueryClient.Allow("s3:GetObject"));
            (await CanWriteAsync(site.ClientOf(session))).ShouldBeTrue();
            await site.RunAsync(0, "ldap", "status");
            (await site.RunAsync(1, "ldap", "detach", "later", "--group", Editors)).ShouldContain("auth.ldap.mappings");

            await ldap.DeleteAsync(Bob);
            await ldap.DeleteAsync(Editors);
            await ldap.ChangeAsync(User(Bob, "bob"), Group("editors", Ann));
            await site.SyncAsync();
            (await site.TrySignInAsync("bob")).ShouldRefuse(400, "InvalidParameterValue");
            (await CanWriteAsync(site.ClientOf(session))).ShouldBeTrue();
        }

        await ldap.StopAsync();
        await using (var site = await LdapSite.StartAsync(ldap.Configure, UseData))
        {
            (await CanWriteAsync(site.ClientOf(session))).ShouldBeTrue();
            await Should.ThrowAsync<LdapException>(site.SyncAsync);
            (await CanWriteAsync(site.ClientOf(session))).ShouldBeFalse();
        }

        void UseData(TestServerOptions options) => options.DataDirectory = data.Path;
    }

    [Fact]
    public async Task The_job_ends_access_by_itself_and_reports_an_outage()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var server = await TestServer.StartAsync(options =>
            ldap.Configure(
                options
                    .Set("auth.ldap.sync_interval", "1s")
                    .Set("auth.ldap.mappings.0.user", "bob")
                    .Set("auth.ldap.mappings.0.attached_policies", "AmazonS3FullAccess")
            )
        );
        var jobs = server.Services.GetRequiredService<JobRunner>();
        await TestTimeout.UntilAsync(() =>
            jobs.List().Any(job => job is { Name: "directory_sync", LastSuccess: not null })
        );
        var session = (await TrySignInAsync(server, "bob", PasswordOf("bob"))).Ok();
        var bob = new QueryClient(
            server,
            session["AccessKeyId"]!,
            session["SecretAccessKey"]!,
            session["SessionToken"]
        );
        (await bob.S3Async("GET", "/")).Status.ShouldBe(200);

        await ldap.DeleteAsync(Bob);
        await TestTimeout.UntilAsync(async () => (await bob.S3Async("GET", "/")).Status == 403);
        await ldap.StopAsync();
        await TestTimeout.UntilAsync(() =>
            jobs.List().Any(job => job.LastError?.Contains(ldap.TlsUrl, StringComparison.Ordinal) == true)
        );
    }

    [Fact]
    public async Task The_status_is_not_healthy_while_the_job_fails_although_the_directory_responds()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var site = await LdapSite.StartAsync(ldap.Configure);

        await Should.ThrowAsync<IOException>(site.Server.RunJobAsync("directory_sync"));
        site.Time.Advance(JobState.FailingTime);
        await Should.ThrowAsync<IOException>(site.Server.RunJobAsync("directory_sync"));

        (await site.RunAsync(1, "ldap", "status")).ShouldContain("Left to the test");
    }

    [Fact]
    public async Task A_directory_user_survives_the_JSON_form_of_backups_and_exports()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var site = await LdapSite.StartAsync(ldap.Configure, options =>
            options
                .Set("auth.ldap.mappings.0.user", "bob")
                .Set("auth.ldap.mappings.0.attached_policies", "AmazonS3FullAccess")
        );
        await site.SyncAsync();
        var bob = await site
            .Server.Services.GetRequiredService<IMetadataStore>()
            .FindIdentityAsync(site.Server.AccessKey, IdentityKind.User, "bob", TestContext.Current.CancellationToken);
        var type = BleepStore.Metadata.RecordEncoding.RecordJsonContext.Default.IdentityRecord;

        var read = System
            .Text.Json.JsonSerializer.Deserialize(System.Text.Json.JsonSerializer.Serialize(bob!, type), type)!
            .Directory!;

        (read.Id, read.Dn, read.Name, read.VerifiedAt).ShouldBe(
            (bob!.Directory!.Id, Bob, "bob", site.Time.GetUtcNow())
        );
        (read.DeclaredAs.Single(), read.DeclaredPolicies.Single()).ShouldBe(
            ("bob", "arn:aws:iam::aws:policy/AmazonS3FullAccess")
        );
        JsonNode.Parse(await site.RunAsync(0, "user", "show", "bob"))!["dn"]!.ToString().ShouldBe(Bob);
    }

    /// <summary>Returns Ann's session, her key, and a session and role sessions that come from them.</summary>
    private static async Task<QueryClient[]> CreateEveryCredentialAsync(LdapSite site)
    {
        await site.AllowAsync("--group", Editors);
        var session = await site.SignInAsync("ann");
        var key = site.ClientOf(await site.Root.IamAsync("CreateAccessKey", ("UserName", "ann")));
        var trust = QueryClient.Trust((await session.StsAsync("GetCallerIdentity"))["Arn"]!);
        var role = (
            await site.Root.IamAsync("CreateRole", ("RoleName", "writer"), ("AssumeRolePolicyDocument", trust))
        ).Ok()["Arn"]!;
        (
            await site.Root.IamAsync(
                "AttachRolePolicy",
                ("RoleName", "writer"),
                ("PolicyArn", "arn:aws:iam::aws:policy/AmazonS3FullAccess")
            )
        ).Ok();
        QueryClient[] all =
        [
            session,
            key,
            site.ClientOf(await key.StsAsync("GetSessionToken")),
            site.ClientOf(await session.StsAsync("AssumeRole", ("RoleArn", role), ("RoleSessionName", "one"))),
            site.ClientOf(await key.StsAsync("AssumeRole", ("RoleArn", role), ("RoleSessionName", "two"))),
        ];
        (await Task.WhenAll(all.Select(client => CanWriteAsync(client)))).ShouldAllBe(can => can);
        return all;
    }
}

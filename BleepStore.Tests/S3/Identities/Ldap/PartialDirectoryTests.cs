using BleepStore.S3.Authentication.Ldap;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using static BleepStore.Tests.S3.Identities.Ldap.LdapSite;
using static BleepStore.Tests.S3.Identities.Ldap.OpenLdapServer;

namespace BleepStore.Tests.S3.Identities.Ldap;

/// <summary>What the successful searches prove applies, and a failed search gives nobody more access.</summary>
[Part(Parts.Services)]
public sealed class PartialDirectoryTests
{
    private const string Projects = "ou=projects,dc=example,dc=com";
    private const string Apollo = "cn=apollo," + Projects;

    [Fact]
    public async Task A_deleted_unit_ends_the_grants_of_its_groups_and_no_others()
    {
        await using var ldap = await StartWithProjectsAsync(Bob);
        await using var site = await LdapSite.StartAsync(ldap.Configure, UseProjects);
        await site.AllowAsync("--group", Editors);
        await site.AllowAsync("--group", Apollo);
        var bob = await site.SignInAsync("bob");

        await ldap.DeleteAsync(Apollo);
        await ldap.DeleteAsync(Projects);
        (await Should.ThrowAsync<LdapException>(site.SyncAsync)).Message.ShouldContain("auth.ldap.group_base_dn");

        (await CanWriteAsync(bob), await CanWriteAsync(await site.SignInAsync("ann"))).ShouldBe((false, true));
    }

    [Fact]
    public async Task A_failed_search_keeps_its_memberships_until_the_outage_limit_and_cancels_no_revocation()
    {
        await using var ldap = await StartWithProjectsAsync(Bob);
        await using var site = await LdapSite.StartAsync(ldap.Configure, UseProjects, options =>
            options.Set("auth.ldap.user_base_dn", $"{Projects};{People}").Set("auth.ldap.max_outage", "10m")
        );
        await ldap.ChangeAsync(User("uid=cy," + People, "cy"));
        await site.AllowAsync("--group", Editors);
        await site.AllowAsync("--group", Apollo);
        await site.AllowAsync("--user", "cy");
        QueryClient[] users =
        [
            await site.SignInAsync("ann"),
            await site.SignInAsync("bob"),
            await site.SignInAsync("cy"),
            await site.SignInAsync("Zoë"),
        ];

        await ldap.SetAsync(Editors, "member", Zoe);
        await ldap.DeleteAsync("uid=cy," + People);
        await ldap.RestartAsync($"access to dn.subtree={Projects} by * disclose");
        site.Time.Advance(TimeSpan.FromMinutes(6));
        await Should.ThrowAsync<LdapException>(site.SyncAsync);
        (await Task.WhenAll(users.Select(user => CanWriteAsync(user)))).ShouldBe([false, true, false, true]);
        (await CanWriteAsync(await site.SignInAsync("Zoë"))).ShouldBeTrue();

        site.Time.Advance(TimeSpan.FromMinutes(6));
        await Should.ThrowAsync<LdapException>(site.SyncAsync);
        (await Task.WhenAll(users.Select(user => CanWriteAsync(user)))).ShouldBe([false, false, false, true]);
    }

    [Theory]
    [InlineData("none")]
    [InlineData("disclose")]
    public async Task A_hidden_Deny_still_binds_its_members_and_stops_the_sign_ins_that_it_could_bind(string access)
    {
        await using var ldap = await StartWithProjectsAsync(Ann, Zoe);
        await using var site = await LdapSite.StartAsync(ldap.Configure, UseProjects);
        await site.AllowAsync("--group", Editors);
        await site.CreatePolicyAsync("nothing", QueryClient.Policy("Deny", "s3:*"));
        await site.RunAsync(0, "ldap", "attach", "nothing", "--group", Apollo);
        var ann = await site.SignInAsync("ann");

        await ldap.RestartAsync($"access to dn.subtree={Projects} by * {access}");
        await Should.ThrowAsync<LdapException>(site.SyncAsync);
        (await CanWriteAsync(ann), await CanWriteAsync(await site.SignInAsync("ann"))).ShouldBe((false, false));
        (await site.TrySignInAsync("Zoë")).ShouldRefuse(503, "ServiceUnavailable");
        await site.Server.Log.WaitForAsync("has a Deny");

        await ldap.RestartAsync("");
        await ldap.DeleteAsync(Apollo);
        await site.SyncAsync();
        (await CanWriteAsync(ann), await CanWriteAsync(await site.SignInAsync("Zoë"))).ShouldBe((true, true));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_sign_in_ends_a_Deny_only_if_its_group_has_not_moved_out_of_sight(bool hasMoved)
    {
        const string Blocked = "cn=blocked," + Groups;
        await using var ldap = await StartWithProjectsAsync(Bob);
        await ldap.ChangeAsync(Group("blocked", Ann, Bob));
        await using var site = await LdapSite.StartAsync(ldap.Configure, UseProjects);
        await site.AllowAsync("--group", Editors);
        await site.CreatePolicyAsync("nothing", QueryClient.Policy("Deny", "s3:*"));
        await site.RunAsync(0, "ldap", "attach", "nothing", "--group", Blocked);
        (await CanWriteAsync(await site.SignInAsync("ann"))).ShouldBeFalse();
        await site.SyncAsync();

        await ldap.RestartAsync($"access to dn.subtree={Projects} by * none");
        await ldap.ChangeAsync(
            hasMoved
                ? Entry(
                    Blocked,
                    "changetype: modrdn",
                    "newrdn: cn=blocked",
                    "deleteoldrdn: 1",
                    "newsuperior: " + Projects
                )
                : Entry(Blocked, "changetype: modify", "delete: member", Line("member", Ann))
        );

        (await CanWriteAsync(await site.SignInAsync("ann"))).ShouldBe(!hasMoved);
    }

    [Fact]
    public async Task A_limit_on_unindexed_searches_does_not_keep_a_removed_user()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var site = await LdapSite.StartAsync(ldap.Configure);
        await site.AllowAsync("--group", Editors);
        var ann = await site.SignInAsync("ann");
        var zoe = await site.SignInAsync("Zoë");

        await ldap.DeleteAsync(Ann);
        await ldap.RestartAsync("limits users size.unchecked=1");
        (await Should.ThrowAsync<LdapException>(site.SyncAsync)).Message.ShouldContain("AdminLimitExceeded");

        (await CanWriteAsync(ann), await CanWriteAsync(zoe)).ShouldBe((false, true));
    }

    [Fact]
    public async Task A_replica_without_the_base_DN_is_skipped_even_if_the_other_is_down()
    {
        await using var empty = await OpenLdapServer.StartAsync();
        await using var ldap = await OpenLdapServer.StartAsync();
        await empty.RestartAsync($"access to dn.subtree={People} by * none");
        await using var site = await LdapSite.StartAsync(ldap.Configure, options =>
            options
                .Set("auth.ldap.servers", $"{empty.Url},{ldap.Url}")
                .Set("auth.ldap.start_tls", "false")
                .Remove("auth.ldap.ca_file")
        );
        await site.AllowAsync("--group", Editors);
        var ann = await site.SignInAsync("ann");
        await site.SyncAsync();
        (await site.RunAsync(1, "ldap", "status")).ShouldContain("auth.ldap.user_base_dn");

        await ldap.StopAsync();
        await Should.ThrowAsync<LdapException>(site.SyncAsync);

        (await CanWriteAsync(ann)).ShouldBeTrue();
        (await site.TrySignInAsync("ann")).ShouldRefuse(503, "ServiceUnavailable");
    }

    [Fact]
    public async Task What_a_global_catalog_omits_is_read_from_a_domain_controller_or_reported()
    {
        using var data = new TemporaryDirectory();
        await using var catalog = await StartDomainAsync();
        await using var controller = await StartDomainAsync();
        await catalog.RestartAsync(
            $"access to attrs=accountExpires by * none\naccess to dn.base=cn=leave,{Groups} attrs=member by * none"
        );
        await using (var site = await LdapSite.StartAsync(catalog.Configure, UseData))
        {
            await site.AllowAsync("--group", Editors);
            (await CanWriteAsync(await site.SignInAsync("ann"))).ShouldBeTrue();
            (await Should.ThrowAsync<LdapException>(site.SyncAsync)).Message.ShouldContain("accountExpires");

            await site.CreatePolicyAsync("nothing", QueryClient.Policy("Deny", "s3:*"));
            await site.RunAsync(0, "ldap", "attach", "nothing", "--group", "leave");
            (await site.TrySignInAsync("ann")).ShouldRefuse(503, "ServiceUnavailable");
            (await Should.ThrowAsync<LdapException>(site.SyncAsync)).Message.ShouldContain("not a universal group");
        }

        await using (
            var site = await LdapSite.StartAsync(catalog.Configure, UseData, options =>
                options
                    .Set("auth.ldap.servers", catalog.Url)
                    .Set("auth.ldap.start_tls", "false")
                    .Remove("auth.ldap.ca_file")
                    .Set("auth.ldap.domain_controllers", controller.Url)
            )
        )
        {
            var ann = await site.SignInAsync("ann");
            (await CanWriteAsync(ann)).ShouldBeFalse();
            await controller.SetAsync("cn=leave," + Groups, "member", Lookup);
            await site.SyncAsync();
            (await CanWriteAsync(ann)).ShouldBeTrue();

            await controller.SetAsync(Ann, "accountExpires", "132000000000000000");
            await site.SyncAsync();
            (await CanWriteAsync(ann)).ShouldBeFalse();

            await site.RunAsync(0, "ldap", "detach", "nothing", "--group", "leave");
            await controller.StopAsync();
            (await Should.ThrowAsync<LdapException>(site.SyncAsync)).Message.ShouldContain(controller.Url);
            (await CanWriteAsync(ann)).ShouldBeFalse();
            (await site.TrySignInAsync("ann")).ShouldRefuse(503, "ServiceUnavailable");
        }

        void UseData(TestServerOptions options) => options.DataDirectory = data.Path;
    }

    private static void UseProjects(TestServerOptions options) =>
        options.Set("auth.ldap.group_base_dn", $"{Projects};{Groups}");

    private static async Task<OpenLdapServer> StartWithProjectsAsync(params string[] members)
    {
        var ldap = await OpenLdapServer.StartAsync();
        await ldap.ChangeAsync(
            Entry(Projects, "objectClass: organizationalUnit", "ou: projects"),
            Entry(
                Apollo,
                ["objectClass: groupOfNames", "cn: apollo", .. members.Select(member => Line("member", member))]
            )
        );
        return ldap;
    }

    // Editors is a universal group, and leave a global one. Ann is in both.
    private static async Task<OpenLdapServer> StartDomainAsync()
    {
        var ldap = await OpenLdapServer.StartAsync();
        await ldap.ChangeAsync(
            Group("leave", Ann),
            Extend(Ann, "objectGUID: ann", "sAMAccountName: ann", "userAccountControl: 512", "accountExpires: 0"),
            Extend(Editors, "objectGUID: editors", "groupType: -2147483640"),
            Extend("cn=leave," + Groups, "objectGUID: leave", "groupType: -2147483646")
        );
        return ldap;
    }
}

using BleepStore.Configuration;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Ldap;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.S3.Identities.Ldap.LdapSite;
using static BleepStore.Tests.S3.Identities.Ldap.OpenLdapServer;

namespace BleepStore.Tests.S3.Identities.Ldap;

/// <summary>How IDs, login names and DNs select a directory entry.</summary>
[Part(Parts.Services)]
public sealed class DirectoryNameTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_user_and_a_group_are_recognized_by_any_ID_that_they_have_had()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await ldap.ChangeAsync(Extend(Ann, "nsUniqueId: 1"), Extend(Editors, "nsUniqueId: 2"));
        await ldap.RestartAsync("access to attrs=entryUUID by * none");
        await using var site = await LdapSite.StartAsync(ldap.Configure);
        await site.AllowAsync("--group", Editors);
        var session = await site.SignInAsync("ann");

        await ldap.RestartAsync("");
        await ldap.SetAsync(Ann, "ipaUniqueID", "3");
        await ldap.SetAsync(Editors, "ipaUniqueID", "4");
        await ExpectSameUserAsync();

        // A migration re-creates the entries, and keeps only FreeIPA's ID.
        await ldap.DeleteAsync(Ann);
        await ldap.DeleteAsync(Editors);
        await ldap.ChangeAsync(
            User(Ann, "ann"),
            Group("editors", Ann),
            Extend(Ann, "ipaUniqueID: 3"),
            Extend(Editors, "ipaUniqueID: 4")
        );
        await ExpectSameUserAsync();

        async Task ExpectSameUserAsync()
        {
            (await (await site.SignInAsync("ann")).StsAsync("GetCallerIdentity"))["Arn"]!.ShouldEndWith(":user/ann");
            await site.SyncAsync();
            (await CanWriteAsync(session)).ShouldBeTrue();
        }
    }

    [Fact]
    public async Task A_user_that_was_stored_under_its_login_name_keeps_its_record_and_a_successor_does_not_get_it()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var site = await LdapSite.StartAsync(ldap.Configure, options =>
            options.Set("auth.ldap.id_attribute", "uid")
        );
        var stored = IdentityEditor.NewRecord(site.Server.AccessKey, IdentityKind.User, "bob") with
        {
            Directory = new DirectoryLink("uid:626f62", Bob, "bob"),
        };
        await site
            .Server.Services.GetRequiredService<IMetadataStore>()
            .ExecuteAsync(new CreateIdentity { Time = site.Time.GetUtcNow(), Identity = stored }, Token);
        await site.AllowAsync("--user", "bob");
        var bob = await site.SignInAsync("bob");
        (await bob.StsAsync("GetCallerIdentity"))["Arn"]!.ShouldEndWith(":user/bob");

        await ldap.DeleteAsync(Bob);
        await ldap.ChangeAsync(User(Bob, "bob"));

        (await site.TrySignInAsync("bob")).ShouldRefuse(400, "InvalidParameterValue");
        await site.SyncAsync();
        (await CanWriteAsync(bob)).ShouldBeFalse();
    }

    [Fact]
    public async Task A_uid_that_is_declared_stable_identifies_a_user_as_it_does_in_Authentik()
    {
        const string dn = "cn=carol," + People;
        await using var ldap = await OpenLdapServer.StartAsync();
        await ldap.ChangeAsync(
            Entry(dn, "objectClass: inetOrgPerson", "cn: carol", "sn: Example", "uid: 5f1e", "userPassword: secret")
        );
        await ldap.RestartAsync("access to attrs=entryUUID by * none");
        await using var site = await LdapSite.StartAsync(ldap.Configure, DeclareStable, options =>
            options.Set("auth.ldap.user_filter", "(cn=%s)")
        );

        // Release 0.3 stored the ID in this form.
        var stored = IdentityEditor.NewRecord(site.Server.AccessKey, IdentityKind.User, "carol") with
        {
            Directory = new DirectoryLink("uid:35663165", dn, "carol"),
        };
        await site
            .Server.Services.GetRequiredService<IMetadataStore>()
            .ExecuteAsync(new CreateIdentity { Time = site.Time.GetUtcNow(), Identity = stored }, Token);
        await site.AllowAsync("--user", "carol");
        var session = await site.SignInAsync("carol", "secret");
        (await session.StsAsync("GetCallerIdentity"))["Arn"]!.ShouldEndWith(":user/carol");

        await ldap.RenameAsync(dn, "cn=caroline");
        await site.SyncAsync();
        (await CanWriteAsync(session)).ShouldBeTrue();

        var asLogin = await Should.ThrowAsync<ConfigurationException>(() =>
            LdapSite.StartAsync(ldap.Configure, DeclareStable)
        );
        asLogin.Message.ShouldContain("compares with the login name");

        static void DeclareStable(TestServerOptions options) =>
            options.Set("auth.ldap.id_attribute", "uid").Set("auth.ldap.id_attribute_is_stable", "true");
    }

    [Fact]
    public async Task Groups_are_searched_with_every_login_name_except_one_that_another_user_has()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await ldap.SetAsync(Ann, "uid", "ann", "asmith");
        await ldap.SetAsync(Ann, "mail", "ann@example.com", "bob");
        await using var site = await LdapSite.StartAsync(ldap.Configure, options =>
            options.Set("auth.ldap.user_filter", "(|(uid=%s)(mail=%s))").Set("auth.ldap.group_filter", "(memberUid=%s)")
        );
        foreach (
            var (name, member) in new[] { ("second", "asmith"), ("mailed", "ann@example.com"), ("foreign", "bob") }
        )
        {
            await ldap.ChangeAsync(
                Entry(
                    $"cn={name},{Groups}",
                    "objectClass: posixGroup",
                    "cn: " + name,
                    "gidNumber: 1",
                    "memberUid: " + member
                )
            );
        }

        var found = await site.RunAsync(0, "ldap", "lookup", "--user", "ann");

        found.ShouldContain("cn=second");
        found.ShouldContain("cn=mailed");
        found.ShouldNotContain("cn=foreign");
    }

    [Theory]
    [InlineData("limits users size=1", true)]
    [InlineData("limits users size.unchecked=2", false)]
    public async Task A_search_limit_does_not_give_a_user_the_groups_of_a_name_that_another_user_has(
        string limit,
        bool isComplete
    )
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await ldap.SetAsync(Ann, "mail", "bob");
        await ldap.DeleteAsync(Editors);
        await ldap.ChangeAsync(
            Entry($"cn=foreign,{Groups}", "objectClass: posixGroup", "cn: foreign", "gidNumber: 1", "memberUid: bob")
        );
        await using var site = await LdapSite.StartAsync(ldap.Configure, options =>
            options.Set("auth.ldap.user_filter", "(|(uid=%s)(mail=%s))").Set("auth.ldap.group_filter", "(memberUid=%s)")
        );
        await site.AllowAsync("--group", "foreign");
        await site.RunAsync(0, "ldap", "attach", "AmazonS3ReadOnlyAccess", "--user", "ann");
        var ann = await site.SignInAsync("ann");

        await ldap.RestartAsync(limit);
        var error = await Record.ExceptionAsync(site.SyncAsync);

        (await CanWriteAsync(ann)).ShouldBeFalse();
        (error is null).ShouldBe(isComplete, error?.Message);
    }

    [Fact]
    public async Task A_configured_mapping_leaves_a_renamed_group_for_the_one_that_has_the_DN()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var site = await LdapSite.StartAsync(ldap.Configure, options =>
            options
                .Set("auth.ldap.mappings.0.group", Editors)
                .Set("auth.ldap.mappings.0.attached_policies", "AmazonS3FullAccess")
        );
        await site.SyncAsync();
        var ann = await site.SignInAsync("ann");

        await ldap.RenameAsync(Editors, "cn=former");
        (await Should.ThrowAsync<LdapException>(site.SyncAsync)).Message.ShouldContain("no single group");
        (await CanWriteAsync(ann)).ShouldBeFalse();

        await ldap.ChangeAsync(Group("editors", Bob));
        await site.SyncAsync();
        (await CanWriteAsync(ann), await CanWriteAsync(await site.SignInAsync("bob"))).ShouldBe((false, true));
    }

    [Theory]
    [InlineData(GroupFilter, "editors", "empty")]
    [InlineData("(member=%d)", "editors", "empty")]
    [InlineData("(memberUid=%s)", "empty", "editors")]
    public async Task Only_a_group_that_the_filter_could_find_takes_a_policy(
        string filter,
        string accepted,
        string rejected
    )
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await ldap.ChangeAsync(Entry("cn=empty," + Groups, "objectClass: posixGroup", "cn: empty", "gidNumber: 1"));
        await using var site = await LdapSite.StartAsync(ldap.Configure, options =>
            options.Set("auth.ldap.group_base_dn", "dc=example,dc=com").Set("auth.ldap.group_filter", filter)
        );

        await site.AllowAsync("--group", accepted);
        foreach (var subject in (string[])[rejected, "ann", Ann, Groups])
        {
            (await site.RunAsync(1, "ldap", "attach", "AmazonS3FullAccess", "--group", subject)).ShouldContain(
                "no single group"
            );
        }
    }
}

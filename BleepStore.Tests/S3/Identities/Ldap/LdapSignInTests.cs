using System.Globalization;
using System.Net;
using System.Net.Sockets;
using BleepStore.S3.Authentication.Ldap;
using BleepStore.Tests.Minio;
using BleepStore.Tests.S3.QueryApi;
using static BleepStore.Tests.S3.Identities.Ldap.LdapSite;
using static BleepStore.Tests.S3.Identities.Ldap.OpenLdapServer;

namespace BleepStore.Tests.S3.Identities.Ldap;

/// <summary>AssumeRoleWithLDAPIdentity against a real OpenLDAP server.</summary>
[Part(Parts.Services)]
public sealed class LdapSignInTests
{
    [Fact]
    [Part(Parts.Smoke)]
    public async Task A_user_gets_the_policies_of_its_groups_under_the_name_that_the_directory_has()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var site = await LdapSite.StartAsync(ldap.Configure);
        await site.CreatePolicyAsync(
            "home",
            """{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"arn:aws:s3:::data/${aws:username}/*"}]}"""
        );
        await site.RunAsync(0, "ldap", "attach", "home", "--group", "CN=Editors, OU=groups, DC=example, DC=com");

        var ann = await site.SignInAsync("ANN", PasswordOf("ann"));
        var zoe = await site.SignInAsync("Zoë");

        (await ann.StsAsync("GetCallerIdentity")).Ok()["Arn"]!.ShouldEndWith(":user/ann");
        (await zoe.StsAsync("GetCallerIdentity")).Ok()["Arn"]!.ShouldMatch(":user/Zo--[0-9a-f]{8}$");
        (await CanWriteAsync(ann, "ann/file"), await CanWriteAsync(ann, "bob/file")).ShouldBe((true, false));
        (
            await CanWriteAsync(
                await site.SignInAsync("ann", null, ("Policy", QueryClient.Allow("s3:GetObject"))),
                "ann/file"
            )
        ).ShouldBeFalse();
        (await site.TrySignInAsync("ann", null, ("DurationSeconds", "43201"))).ShouldRefuse(400, "ValidationError");
        (await site.TrySignInAsync("bob")).ShouldRefuse(400, "InvalidParameterValue");
        (await site.Root.IamAsync("GetUser", ("UserName", "bob"))).ShouldRefuse(404, "NoSuchEntity");
        (await site.RunAsync(0, "ldap", "lookup", "--user", Zoe)).ShouldContain(Editors);

        await site.RunAsync(0, "ldap", "detach", "home", "--group", "editors");
        (await CanWriteAsync(ann, "ann/file")).ShouldBeFalse();
        await site.RunAsync(1, "ldap", "detach", "home", "--group", "editors");
        (await site.RunAsync(1, "ldap", "attach", "home", "--group", Ann)).ShouldContain("group_base_dn");
        (await site.RunAsync(1, "ldap", "attach", "home", "--user", "not=a,DN")).ShouldContain("user_base_dn");
    }

    [Fact]
    public async Task Every_wrong_name_or_password_gets_the_same_error()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var site = await LdapSite.StartAsync(ldap.Configure);
        await site.AllowAsync("--group", Editors);
        await ldap.ChangeAsync(
            User("cn=ann," + Bob, "ann").Replace("sn:", "employeeType: former\nsn:", StringComparison.Ordinal)
        );
        await ldap.ChangeAsync(User("cn=twin," + People, "twin"), User("uid=twin," + People, "twin"));
        var expected = await site.TrySignInAsync("ann", "wrong-guess");

        expected.ShouldRefuse(403, "AccessDenied");
        foreach (
            var (login, password) in new[]
            {
                ("ann", ""),
                ("ann", "\0"),
                ("ann", new string('x', 2000)),
                ("nobody", "x"),
                ("", "x"),
                ("twin", PasswordOf("twin")),
                ("a*", PasswordOf("ann")),
                ("ann)(uid=*", PasswordOf("ann")),
                (@"\61nn", PasswordOf("ann")),
                ("ann\0", PasswordOf("ann")),
                ("%d", PasswordOf("ann")),
                (new string('a', 5000), "x"),
            }
        )
        {
            var result = await site.TrySignInAsync(login, password);
            (result.Status, result["Message"]).ShouldBe((403, expected["Message"]), login);
        }

        (await site.TrySignInAsync("ann")).Ok();
        await site.Server.Log.WaitForAsync("User=ann");
        site.Server.Log.Lines.ShouldNotContain(line =>
            line.Contains("wrong-guess", StringComparison.Ordinal)
            || line.Contains("ssword&", StringComparison.Ordinal)
            || line.Contains(LookupPassword, StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task Guessing_is_limited_for_each_person_and_for_each_address()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await ldap.SetAsync(Ann, "mail", "ann@example.com");
        await using var site = await LdapSite.StartAsync(ldap.Configure, options =>
            options.Set("auth.ldap.user_filter", "(|(uid=%s)(mail=%s))")
        );
        await site.AllowAsync("--group", Editors);
        for (var guess = 0; guess < PasswordLimiter.MaxPerName; guess++)
            (await site.TrySignInAsync("ann", "wrong")).ShouldRefuse(403, "AccessDenied");

        (await site.TrySignInAsync("Ann", PasswordOf("ann"))).ShouldRefuse(429, "Throttling");
        (await site.TrySignInAsync("ann@example.com", PasswordOf("ann"))).ShouldRefuse(403, "AccessDenied");

        site.Time.Advance(PasswordLimiter.Window);
        (await (await site.SignInAsync("ann@example.com", PasswordOf("ann"))).StsAsync("GetCallerIdentity"))[
            "Arn"
        ]!.ShouldEndWith(":user/ann");
        for (var guess = 0; guess < PasswordLimiter.MaxPerAddress; guess++)
        {
            (
                await site.TrySignInAsync(string.Create(CultureInfo.InvariantCulture, $"user{guess}"), "")
            ).Status.ShouldBe(403);
        }

        (await site.TrySignInAsync("ann")).ShouldRefuse(429, "Throttling");
    }

    [Fact]
    public async Task A_local_user_is_never_adopted_and_IAM_cannot_edit_what_the_directory_controls()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var site = await LdapSite.StartAsync(ldap.Configure);
        await site.Root.CreateUserWithKeyAsync("ann");
        await site.AllowAsync("--group", "editors");

        var sessions = await Task.WhenAll(Enumerable.Range(0, 6).Select(_ => site.SignInAsync("ann")));

        var name = (await site.Root.IamAsync("ListUsers")).All("UserName").Except(["ann"]).ShouldHaveSingleItem();
        (await sessions[0].StsAsync("GetCallerIdentity"))["Arn"]!.ShouldEndWith(":user/" + name);
        (await site.Root.IamAsync("UpdateUser", ("UserName", name), ("NewUserName", "other"))).ShouldRefuse(
            400,
            "UnmodifiableEntity"
        );
        (await site.Root.IamAsync("AddUserToGroup", ("UserName", "ann"), ("GroupName", "editors"))).ShouldRefuse(
            400,
            "UnmodifiableEntity"
        );

        await site.RunAsync(0, "user", "disable", name);
        await site.SyncAsync();
        (await CanWriteAsync(sessions[0])).ShouldBeFalse();
        (await site.TrySignInAsync("ann")).ShouldRefuse(403, "AccessDenied");
    }

    [Fact]
    public async Task StartTLS_is_the_default_and_a_failed_server_is_skipped()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var stopped = await OpenLdapServer.StartAsync();
        await stopped.StopAsync();
        await using var site = await LdapSite.StartAsync(ldap.Configure, options =>
            options.Set("auth.ldap.servers", $"{stopped.Url},{ldap.Url}")
        );
        await site.AllowAsync("--user", "ann");

        (await CanWriteAsync(await site.SignInAsync("ann"))).ShouldBeTrue();
        (await site.RunAsync(1, "ldap", "status")).ShouldContain("The connection failed");

        await using var distrustful = await LdapSite.StartAsync(ldap.Configure, options =>
            options.Set("auth.ldap.servers", ldap.Url).Set("auth.ldap.ca_file", stopped.CaFile)
        );
        (await distrustful.TrySignInAsync("ann")).ShouldRefuse(503, "ServiceUnavailable");
        await distrustful.Server.Log.WaitForAsync("is not trusted");
    }

    [Theory]
    [InlineData("bind_password", "revoked", "rejected auth.ldap.bind_dn")]
    [InlineData("ca_file", "", "is not trusted")]
    [InlineData("group_base_dn", "ou=gone,dc=example,dc=com", "auth.ldap.group_base_dn")]
    public async Task A_wrong_setting_is_named(string key, string value, string expected)
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var site = await LdapSite.StartAsync(ldap.Configure, options =>
            options.Set("auth.ldap." + key, value)
        );

        (await site.RunAsync(1, "ldap", "status")).ShouldContain(expected);
        (await site.TrySignInAsync("ann")).ShouldRefuse(503, "ServiceUnavailable");
    }

    [Fact]
    public async Task A_server_that_never_responds_times_out()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        await using var site = await LdapSite.StartAsync(ldap.Configure, options =>
            options.Set("auth.ldap.servers", $"ldap://{silent.LocalEndpoint}").Set("auth.ldap.timeout", "200ms")
        );

        (await site.TrySignInAsync("ann")).ShouldRefuse(503, "ServiceUnavailable");
        await site.Server.Log.WaitForAsync("auth.ldap.timeout");
    }

    [Theory]
    [InlineData("minio", 200)]
    [InlineData("aws", 405)]
    public async Task Only_MinIO_mode_accepts_the_query_string_and_no_mode_logs_it(string mode, int status)
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await ldap.SetAsync(Ann, "userPassword", "in-the-query");
        await using var site = await LdapSite.StartAsync(ldap.Configure, options =>
            options.Set("server.compatibility", mode)
        );
        await site.AllowAsync("--user", Ann);

        var response = await site.Server.SendUnsignedAsync(
            "POST",
            "/?Action=AssumeRoleWithLDAPIdentity&LDAPUsername=ann&LDAPPassword=in-the-query&Version=2011-06-15",
            ("Content-Length", "0")
        );

        response.Status.ShouldBe(status);
        await site.Server.StopAsync(TestContext.Current.CancellationToken);
        site.Server.Log.Lines.ShouldNotContain(line => line.Contains("in-the-query", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("(&(uid=%s)(sn=Ex*m*e))", true)]
    [InlineData("(& (uid=%s)\n (sn=*) (!(mail=*)) (sn=\\45xample) (sn~=Example))", true)]
    [InlineData("(&(uid=%s)(ou:dn:caseIgnoreMatch:=people)(createTimestamp>=20200101000000Z))", true)]
    [InlineData("(&(uid=%s)(|(sn:caseExactMatch:=example)(sn=*x)(createTimestamp<=20200101000000Z)))", false)]
    public async Task OpenLDAP_understands_every_kind_of_filter(string filter, bool matches)
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var site = await LdapSite.StartAsync(ldap.Configure, options =>
            options.Set("auth.ldap.user_filter", filter)
        );

        (await site.RunAsync(matches ? 0 : 1, "ldap", "lookup", "--user", "ann")).ShouldContain(
            matches ? Ann : "no single user"
        );
    }
}

using System.Text;
using System.Text.Json.Nodes;
using System.Xml.Linq;
using BleepStore.Tests.S3.Identities.Ldap;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Servers;
using static BleepStore.Tests.S3.Identities.Ldap.OpenLdapServer;

namespace BleepStore.Tests.Minio;

/// <summary>MinIO's LDAP variables, <c>mc idp ldap</c>, and the import of a real MinIO server that uses the same directory.</summary>
[Part(Parts.Clients)]
public sealed class MinioLdapTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task Imported_users_and_keys_have_the_same_permissions_as_on_minio()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await ldap.ChangeAsync(User("uid=gone," + People, "gone"), Group("restricted", Zoe));
        await using var minio = await MinioServer.StartAsync(VariablesOf(ldap));
        using var mc = await McProgram.FindAsync(minio.Endpoint, MinioServer.AccessKey, MinioServer.SecretKey);
        await File.WriteAllTextAsync(
            Path.Join(mc.Directory, "home.json"),
            TestIamArchive.Document(
                "{'Effect':'Allow','Action':['s3:*'],'Resource':['~data/${ldap:username}/*','~data/shared/*']}"
            ),
            Token
        );
        await File.WriteAllTextAsync(
            Path.Join(mc.Directory, "deny.json"),
            TestIamArchive.Document("{'Effect':'Deny','Action':['s3:PutObject'],'Resource':['~*']}"),
            Token
        );
        string[] commands =
        [
            "admin policy create s home home.json",
            "admin policy create s deny deny.json",
            $"idp ldap policy attach s home --group {Editors}",
            $"idp ldap policy attach s deny --group cn=restricted,{Groups}",
            $"idp ldap policy attach s readonly --user {Bob}",
            $"idp ldap policy attach s readwrite --user uid=gone,{People}",
            "idp ldap accesskey create s ann --access-key ann-key --secret-key ann-secret",
            "idp ldap accesskey create s Zoë --access-key zoe-key --secret-key zoe-secret",
            "admin cluster iam export s --output export.zip",
        ];
        foreach (var command in commands)
            await mc.RunAsync(command);
        await ldap.DeleteAsync("uid=gone," + People);
        await using var site = await StartAsync(ldap);
        var archive = Path.Join(mc.Directory, "export.zip");

        var output = await site.RunAsync(1, "import", "iam", archive);

        output.ShouldContain($"user uid=gone,{People}: Not imported");
        output.ShouldContain("Policy variables differ");
        output.ShouldContain(", 2 not preserved");
        var expected = await ProbeAsync(
            minio.Endpoint,
            new SignedClient(minio.Endpoint, MinioServer.AccessKey, MinioServer.SecretKey)
        );
        expected.ShouldContain("ann: PUT ann/file");
        expected.ShouldContain("zoe-key: GET shared/file");
        expected.ShouldNotContain("zoe-key: PUT shared/file");
        (
            await ProbeAsync(
                site.Server.Endpoint,
                new SignedClient(site.Server.Endpoint, site.Server.AccessKey, site.Server.SecretKey)
            )
        ).ShouldBe(expected);
        (await site.RunAsync(1, "import", "iam", archive, "--delete")).ShouldContain("0 created, 0 updated, 0 deleted");

        await ldap.DeleteAsync(Bob);
        await ldap.ChangeAsync(User(Bob, "bob"));
        (await site.RunAsync(1, "import", "iam", archive)).ShouldContain("belonged to another directory entry");
        (await site.TrySignInAsync("bob")).ShouldRefuse(400, "InvalidParameterValue");
        await ldap.StopAsync();
        (await site.RunAsync(1, "import", "iam", archive, "--delete")).ShouldContain("Nothing was imported");
    }

    [Fact]
    public async Task Mc_manages_policies_and_keys()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var site = await StartAsync(ldap);
        using var mc = await McProgram.FindAsync(site.Server.Endpoint, site.Server.AccessKey, site.Server.SecretKey);

        await mc.RunAsync($"idp ldap policy attach s readwrite --group {Editors}");
        await mc.RunAsync("idp ldap accesskey create s ann --access-key ann-key --secret-key ann-secret");

        var key = new QueryClient(site.Server, "ann-key", "ann-secret");
        (await LdapSite.CanWriteAsync(key)).ShouldBeTrue();
        (await mc.RunAsync($"idp ldap policy entities s --user {Ann}")).ShouldContain(Editors);
        var listing = JsonNode.Parse(await mc.RunAsync("idp ldap accesskey ls s --json"))!.ToJsonString();
        listing.ShouldContain(Ann);
        listing.ShouldContain("ann-key");
        (await mc.TryAsync("idp ldap add s server_addr=localhost:636")).StandardError.ShouldContain("auth.ldap");

        // A key must not be a way around the limits on self-service keys.
        using var withKey = await McProgram.FindAsync(site.Server.Endpoint, "ann-key", "ann-secret");
        (await withKey.TryAsync("idp ldap accesskey create s")).StandardError.ShouldContain("directory session");

        var session = (await site.TrySignInAsync("ann")).Ok();
        using var own = await McProgram.FindAsync(
            site.Server.Endpoint,
            session["AccessKeyId"]!,
            $"{session["SecretAccessKey"]}:{session["SessionToken"]}"
        );
        await own.RunAsync(
            $"idp ldap accesskey create s {session["AccessKeyId"]} --access-key own-key --secret-key own-secret"
        );
        (await own.RunAsync("idp ldap accesskey ls s")).ShouldContain("own-key");
        (await own.TryAsync("idp ldap accesskey edit s own-key --expiry-duration 9000h")).StandardError.ShouldContain(
            "must expire by"
        );
        (await own.TryAsync("idp ldap accesskey create s bob")).StandardError.ShouldContain("Access Denied");
        (await site.Root.IamAsync("ListAccessKeys", ("UserName", "ann"))).All("Expiration").Count.ShouldBe(1);

        await mc.RunAsync($"idp ldap policy detach s readwrite --group {Editors}");
        (await LdapSite.CanWriteAsync(key)).ShouldBeFalse();
    }

    [Fact]
    public async Task Mc_admin_takes_a_DN_in_any_spelling_and_rejects_kms_commands()
    {
        const string Dn = @"CN=müller\,\20zoë,OU=People,dc=example,dc=com";
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var site = await StartAsync(ldap);
        using var mc = await McProgram.FindAsync(site.Server.Endpoint, site.Server.AccessKey, site.Server.SecretKey);

        await mc.RunAsync($"admin policy attach s readwrite --user {Dn}");
        await mc.RunAsync($"admin user svcacct add s {Dn} --access-key zoe-key --secret-key zoe-secret");
        var key = new QueryClient(site.Server, "zoe-key", "zoe-secret");
        (await LdapSite.CanWriteAsync(key)).ShouldBeTrue();

        await ldap.StopAsync();
        (await mc.RunAsync($"idp ldap accesskey ls s {Dn}")).ShouldContain("zoe-key");
        (await mc.RunAsync($"idp ldap policy entities s --user {Dn}")).ShouldContain("readwrite");
        (await mc.RunAsync($"admin user info s {Dn}")).ShouldContain("readwrite");
        await mc.RunAsync($"admin user disable s {Dn}");
        (await LdapSite.CanWriteAsync(key)).ShouldBeFalse();
        await mc.RunAsync($"admin policy detach s readwrite --user {Dn}");
        (await mc.TryAsync("admin kms key status s")).StandardError.ShouldContain("mc admin kms is not supported");
    }

    private static Dictionary<string, string> VariablesOf(OpenLdapServer ldap) =>
        new(StringComparer.Ordinal)
        {
            ["MINIO_IDENTITY_LDAP_SERVER_ADDR"] = ldap.Url["ldap://".Length..],
            ["MINIO_IDENTITY_LDAP_SERVER_INSECURE"] = "on",
            ["MINIO_IDENTITY_LDAP_LOOKUP_BIND_DN"] = Lookup,
            ["MINIO_IDENTITY_LDAP_LOOKUP_BIND_PASSWORD"] = LookupPassword,
            ["MINIO_IDENTITY_LDAP_USER_DN_SEARCH_BASE_DN"] = People,
            ["MINIO_IDENTITY_LDAP_USER_DN_SEARCH_FILTER"] = UserFilter,
            ["MINIO_IDENTITY_LDAP_GROUP_SEARCH_BASE_DN"] = Groups,
            ["MINIO_IDENTITY_LDAP_GROUP_SEARCH_FILTER"] = GroupFilter,
        };

    private static Task<LdapSite> StartAsync(OpenLdapServer ldap) =>
        LdapSite.StartAsync(
            (TestServerOptions options) =>
            {
                options.Set("server.compatibility", "minio").Set("auth.ldap.timeout", "100s");
                foreach (var (name, value) in VariablesOf(ldap))
                    options.Variables[name] = value;
            }
        );

    /// <summary>Lists the requests that each user's session and each key is allowed.</summary>
    private static async Task<List<string>> ProbeAsync(Uri endpoint, SignedClient root)
    {
        var clients = new List<(string Name, SignedClient Client)>
        {
            ("ann-key", new SignedClient(endpoint, "ann-key", "ann-secret")),
            ("zoe-key", new SignedClient(endpoint, "zoe-key", "zoe-secret")),
        };
        foreach (var login in (string[])["ann", "bob", "Zoë"])
        {
            var (status, body, _) = await new SignedClient(endpoint, "", "").SendAsync(
                "POST",
                $"/?Action=AssumeRoleWithLDAPIdentity&Version=2011-06-15&LDAPUsername={Uri.EscapeDataString(login)}&LDAPPassword={Uri.EscapeDataString(PasswordOf(login))}"
            );
            var text = Encoding.UTF8.GetString(body);
            var session = new QueryResult(status, XElement.Parse(text), text).Ok();
            clients.Add(
                (
                    login,
                    new SignedClient(
                        endpoint,
                        session["AccessKeyId"]!,
                        session["SecretAccessKey"]!,
                        session["SessionToken"]
                    )
                )
            );
        }

        await root.SendAsync("PUT", "/data");
        var allowed = new List<string>();
        foreach (var key in (string[])["ann/file", "bob/file", "shared/file"])
        {
            (await root.SendAsync("PUT", "/data/" + key, [1])).Status.ShouldBe(200);
            foreach (
                var (name, client, method) in clients.SelectMany(client =>
                    ((string[])["GET", "PUT"]).Select(method => (client.Name, client.Client, method))
                )
            )
            {
                if (await client.IsAllowedAsync(method, "/data/" + key))
                    allowed.Add($"{name}: {method} {key}");
            }
        }

        return allowed;
    }
}

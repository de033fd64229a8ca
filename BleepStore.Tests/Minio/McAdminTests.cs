using System.Text;
using System.Text.Json.Nodes;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Minio;

/// <summary>The real <c>mc admin</c> against a server in the MinIO compatibility mode.</summary>
[Part(Parts.Clients)]
public sealed class McAdminTests
{
    [Fact]
    public async Task A_setup_script_creates_users_groups_policies_and_access_keys()
    {
        await using var server = await TestServer.StartAsync(options => options.Set("server.compatibility", "minio"));
        using var mc = await McProgram.FindAsync(server.Endpoint, server.AccessKey, server.SecretKey);
        await server.Client.PutBucketAsync("data", TestContext.Current.CancellationToken);

        // The policy is long enough to need several fragments in an encrypted payload.
        var padding = string.Concat(
            Enumerable.Range(0, 550).Select(index => FormattableString.Invariant($",'~data/padding/{index}'"))
        );
        var policy = TestIamArchive.Document(
            $"{{'Effect':'Allow','Action':['s3:ListBucket','s3:GetObject'],'Resource':['~data/*'{padding}]}}"
        );
        await File.WriteAllTextAsync(
            Path.Join(mc.Directory, "list.json"),
            policy,
            TestContext.Current.CancellationToken
        );
        await File.WriteAllTextAsync(
            Path.Join(mc.Directory, "utf16.json"),
            policy,
            Encoding.Unicode,
            TestContext.Current.CancellationToken
        );
        var (user, key) = (
            new SignedClient(server.Endpoint, "app", "app-secret"),
            new SignedClient(server.Endpoint, "app-key", "key-secret")
        );

        (await mc.RunAsync("admin info s")).ShouldContain("BleepStore");
        await mc.RunAsync("admin user add s app app-secret");
        await mc.RunAsync("admin policy create s list utf16.json");
        await mc.RunAsync("admin policy attach s list --user app");
        await mc.RunAsync("admin policy attach s list --user app");
        (await user.IsAllowedAsync("GET", "/data"), await user.IsAllowedAsync("PUT", "/data/a")).ShouldBe(
            (true, false)
        );
        JsonNode
            .DeepEquals(
                JsonNode.Parse(await mc.RunAsync("admin policy info s list"))!["Policy"],
                JsonNode.Parse(policy)
            )
            .ShouldBeTrue();

        await mc.RunAsync("admin group add s team app");
        await mc.RunAsync("admin policy attach s readwrite --group team");
        await mc.RunAsync(
            "admin accesskey create s app --access-key app-key --secret-key key-secret --policy list.json"
        );
        await mc.RunAsync("admin accesskey edit s app-key --name backup");
        (
            await user.IsAllowedAsync("PUT", "/data/a"),
            await key.IsAllowedAsync("PUT", "/data/a"),
            await key.IsAllowedAsync("GET", "/data/a")
        ).ShouldBe((true, false, true));
        (await mc.RunAsync("admin accesskey info s app-key --json")).ShouldContain("padding/549");
        (await mc.RunAsync("admin user ls s --json")).ShouldContain("""{"name":"team","policies":["readwrite"]}""");

        await mc.RunAsync("quota set s/data --size 1KiB");
        (await mc.RunAsync("quota info s/data")).ShouldContain("hard quota of 1.0 KiB");
        (await user.SendAsync("PUT", "/data/large", new byte[2048])).Status.ShouldNotBe(200);
        await mc.RunAsync("quota clear s/data");
        (await user.SendAsync("PUT", "/data/large", new byte[2048])).Status.ShouldBe(200);

        await mc.RunAsync("admin group disable s team");
        (await user.IsAllowedAsync("GET", "/data/a")).ShouldBeFalse();
        (await mc.TryAsync("admin policy rm s list")).StandardError.ShouldContain("in use");
        await mc.RunAsync("admin user rm s app");
        (await user.IsAllowedAsync("GET", "/data"), await key.IsAllowedAsync("GET", "/data")).ShouldBe((false, false));
        await mc.RunAsync("admin group rm s team");
        await mc.RunAsync("admin policy rm s list");
        (await mc.TryAsync("admin config get s api")).StandardError.ShouldContain("not supported");
        await server.Log.WaitForAsync("action=\"add-user\" resource=\"app\"");
        await server.Log.WaitForAsync("resource=\"team\" details=\"kind=group&policies=readwrite\" outcome=success");
    }
}

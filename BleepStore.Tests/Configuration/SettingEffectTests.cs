using BleepStore.Events.Delivery;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.S3.Requests;
using BleepStore.Tests.Minio;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace BleepStore.Tests.Configuration;

/// <summary>A running server honors its protective settings.</summary>
public sealed class SettingEffectTests
{
    private const string Everyone = "uri=\"http://acs.amazonaws.com/groups/global/AllUsers\"";

    [Theory]
    [InlineData("root", true, false)]
    [InlineData("*", true, true)]
    [InlineData("tenant", false, true)]
    [InlineData("nobody", false, false)]
    public async Task Every_list_of_accounts_understands_the_same_names(string name, bool isRoot, bool isTenant)
    {
        await using var server = await TestServer.StartAsync(options =>
            options
                .AddUser("tenant", "tenant-secret")
                .Set("encryption.kms.keys.0.id", "key")
                .Set("encryption.kms.keys.0.material", Convert.ToBase64String(new byte[32]))
                .Set("encryption.kms.keys.0.accounts", name)
                .Set("queue.targets.0.name", "hook")
                .Set("queue.targets.0.type", "webhook")
                .Set("queue.targets.0.url", $"http://127.0.0.1:{TestPorts.Allocate()}/")
                .Set("queue.targets.0.allow_private", "true")
                .Set("queue.targets.0.accounts", name)
                .Set("limits.accounts.0.id", name)
                .Set("limits.accounts.0.listings_per_second", "1")
        );

        (await UseAsync(server.AccessKey, server.SecretKey)).ShouldBe((isRoot, isRoot, isRoot));
        (await UseAsync("tenant", "tenant-secret")).ShouldBe((isTenant, isTenant, isTenant));
        if (!isRoot && !isTenant)
        {
            await server.Log.WaitForAsync("limits.accounts.0.id (test) names");
        }

        async Task<(bool Key, bool Target, bool Limit)> UseAsync(string account, string secret)
        {
            var signer = new TestSigner(account, secret, server.Region);
            await server.SendAsync("PUT", $"/{account}", signer: signer);
            var upload = await server.SendAsync(
                "PUT",
                $"/{account}/key",
                "data",
                signer,
                ("x-amz-server-side-encryption", "aws:kms")
            );
            var limits = server.Services.GetRequiredService<RateLimits>();
            var isLimited = Enumerable
                .Range(0, 1000)
                .Any(_ => limits.Check(new Tenant(account), isListing: true) is not null);
            return (
                upload.Status == 200,
                server.Services.GetRequiredService<TargetAccess>().Allows("hook", account),
                isLimited
            );
        }
    }

    [Theory]
    [InlineData("aws", "ignore", 403)]
    [InlineData("minio", "ignore", 403)]
    [InlineData("aws", "auto", 200)]
    [InlineData("aws", "honor", 200)]
    public async Task An_upload_with_a_public_ACL_succeeds_and_is_private_if_the_server_ignores_it(
        string mode,
        string acls,
        int read
    )
    {
        await using var server = await TestServer.StartAsync(options =>
            options.Set("server.compatibility", mode).Set("server.public_acls", acls)
        );
        (await server.SendAsync("PUT", "/files", headers: ("x-amz-acl", "public-read"))).Status.ShouldBe(200);
        (await server.SendUnsignedAsync("GET", "/files")).Status.ShouldBe(read);

        await server.SendAsync("PUT", "/files?acl", headers: ("x-amz-acl", "public-read"));
        (await server.SendUnsignedAsync("GET", "/files")).Status.ShouldBe(read);

        foreach (var header in new[] { ("x-amz-acl", "public-read"), ("x-amz-grant-read", Everyone) })
        {
            (await server.SendAsync("PUT", "/files/key", "data", headers: header)).Status.ShouldBe(200);
            (await server.SendUnsignedAsync("GET", "/files/key")).Status.ShouldBe(read);
            var acl = await server.SendAsync("GET", "/files/key?acl");
            acl.Text.Contains("AllUsers", StringComparison.Ordinal).ShouldBe(read == 200);
        }
    }

    [Theory]
    [InlineData("ignore", "x-amz-acl", "public-read", 200)]
    [InlineData("ignore", "x-amz-grant-read", Everyone, 200)]
    [InlineData("ignore", "x-amz-grant-read", Everyone + ",id=bleepstore", 403)]
    [InlineData("honor", "x-amz-acl", "public-read", 403)]
    public async Task Only_an_ignored_ACL_needs_no_permission(string acls, string header, string value, int status)
    {
        await using var server = await TestServer.StartAsync(options =>
            options
                .Set("server.public_acls", acls)
                .AddUser("writer", "writer-secret", account: "root")
                .Set(
                    "auth.users.0.policies.0",
                    """{"Statement":[{"Effect":"Allow","Action":"s3:PutObject","Resource":"*"}]}"""
                )
        );
        await server.SendAsync("PUT", "/files");
        var writer = new TestSigner("writer", "writer-secret", server.Region);

        (await server.SendAsync("PUT", "/files/key", "data", writer, (header, value))).Status.ShouldBe(status);
    }

    [Theory]
    [InlineData("hook", null, "false", 400)]
    [InlineData("hook", null, "true", 400)]
    [InlineData("future", null, "true", 400)]
    [InlineData("queue", null, "false", 400)]
    [InlineData("hook", "root", "true", 400)]
    [InlineData("hook", "*", "false", 200)]
    public async Task Only_the_root_account_and_the_listed_accounts_can_add_a_rule_for_an_event_target(
        string target,
        string? accounts,
        string skipsValidation,
        int status
    )
    {
        await using var server = await TestServer.StartAsync(options =>
            WithHook(options, accounts)
                .Set("queue.enabled", "true")
                .Set("queue.redis.url", $"redis://127.0.0.1:{TestPorts.Allocate()}")
        );
        var tenant = new TestSigner("tenant", "tenant-secret", server.Region);
        var skip = ("x-amz-skip-destination-validation", skipsValidation);
        await server.SendAsync("PUT", "/theirs", signer: tenant);
        await server.SendAsync("PUT", "/own");

        (await server.SendAsync("PUT", "/theirs?notification", Notify(target), tenant, skip)).Status.ShouldBe(status);
        (await server.SendAsync("PUT", "/own?notification", Notify(target), headers: skip)).Status.ShouldBe(200);
    }

    [Fact]
    public async Task A_stored_rule_of_another_account_keeps_its_events_without_a_list()
    {
        using var directory = new TemporaryDirectory();
        await using (
            var before = await TestServer.StartAsync(options => WithHook(options, "*").DataDirectory = directory.Path)
        )
        {
            var signer = new TestSigner("tenant", "tenant-secret", before.Region);
            await before.SendAsync("PUT", "/theirs", signer: signer);
            (await before.SendAsync("PUT", "/theirs?notification", Notify("hook"), signer)).Status.ShouldBe(200);
        }

        await using var server = await TestServer.StartAsync(options =>
            WithHook(options, accounts: null).DataDirectory = directory.Path
        );
        var tenant = new TestSigner("tenant", "tenant-secret", server.Region);

        server.Services.GetRequiredService<TargetAccess>().Allows("hook", "tenant").ShouldBeTrue();
        (await server.SendAsync("PUT", "/theirs?notification", Notify("hook"), tenant)).Status.ShouldBe(200);
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("server: {cors_default_origins: []}", false)]
    public async Task An_empty_list_of_origins_allows_none_in_MinIO_mode(string yaml, bool isAllowed)
    {
        using var file = new TemporaryFile(yaml);
        await using var server = await TestServer.StartAsync(options =>
            options.Set("server.compatibility", "minio").Set("auth.secret_key", "own-secret-key").ConfigFile = file.Path
        );
        await server.SendAsync("PUT", "/files");

        var response = await server.SendAsync("GET", "/files", headers: ("Origin", "https://page.example"));

        (response.Header("Access-Control-Allow-Origin") is not null).ShouldBe(isAllowed);
    }

    [Fact]
    public async Task An_explicit_access_log_does_not_depend_on_the_log_level()
    {
        await using var server = await TestServer.StartAsync(options =>
        {
            options.Set("logging.level", "warn").Set("logging.access_log", "true");
            options.ConfigureServices = services =>
                services.AddLogging(logging => logging.SetMinimumLevel(LogLevel.Warning));
        });

        await server.SendAsync("PUT", "/files");

        await server.Log.WaitForAsync("operation=CreateBucket");
    }

    private static string Notify(string target) =>
        $"<NotificationConfiguration><QueueConfiguration><Queue>arn:bleepstore:sqs::{target}</Queue>"
        + "<Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>";

    private static TestServerOptions WithHook(TestServerOptions options, string? accounts)
    {
        options
            .AddUser("tenant", "tenant-secret")
            .Set("queue.targets.0.name", "hook")
            .Set("queue.targets.0.type", "webhook")
            .Set("queue.targets.0.url", $"http://127.0.0.1:{TestPorts.Allocate()}/")
            .Set("queue.targets.0.allow_private", "true");
        return accounts is null ? options : options.Set("queue.targets.0.accounts", accounts);
    }
}

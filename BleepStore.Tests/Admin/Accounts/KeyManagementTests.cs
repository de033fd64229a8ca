using System.Text.Json.Nodes;
using BleepStore.Api.CommandLine;
using BleepStore.Metadata;
using BleepStore.S3.Authentication.Identities;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Accounts;

/// <summary>The labels, expiry and last use of keys, and keys that own a bucket.</summary>
public sealed class KeyManagementTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_key_has_a_label_and_stops_at_its_expiry()
    {
        var time = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        await using var server = await TestServer.StartAsync(options => options.Time = time);
        await RunAsync(server, "user create ann");

        var key = ClientOf(server, await RunAsync(server, "user key create ann --label backups --expires 5m"));

        (await RunAsync(server, "user key list ann"))["keys"]![0]!["label"]!.ToString().ShouldBe("backups");
        (await key.StsAsync("GetCallerIdentity")).Ok();
        time.Advance(TimeSpan.FromMinutes(6));
        (await key.StsAsync("GetCallerIdentity")).Status.ShouldBe(403);
    }

    [Fact]
    public async Task The_use_of_a_session_counts_for_its_key_and_is_saved_once_an_hour()
    {
        var time = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        await using var server = await TestServer.StartAsync(options => options.Time = time);
        var iam = new TestIam(server);
        var ann = await iam.CreateUserAsync(TeamSite.Everything);
        var metadata = server.Services.GetRequiredService<IMetadataStore>();
        var usage = server.Services.GetRequiredService<KeyUsage>();
        var key = (await metadata.FindCredentialAsync(ann.AccessKey, Token))!;
        (await usage.FindAsync(key, Token)).ShouldBe(new KeyActivity(UnusedSince: key.CreatedAt));
        var session = iam.ClientOf(await ann.Client.StsAsync("GetSessionToken"));
        var first = time.GetUtcNow();
        await usage.SaveAsync(Token);

        time.Advance(TimeSpan.FromSeconds(30));
        (await session.StsAsync("GetCallerIdentity")).Ok();

        (await RunAsync(server, "user list"))["users"]![0]!["last_used"]!
            .GetValue<DateTimeOffset>()
            .ShouldBe(time.GetUtcNow());
        await usage.SaveAsync(Token);
        (await new KeyUsage(metadata, time).FindAsync(key, Token)).LastUsed.ShouldBe(first);
    }

    [Fact]
    public async Task A_use_survives_a_restart()
    {
        using var directory = new TemporaryDirectory();
        string accessKey;
        await using (var first = await TestServer.StartAsync(Configure))
        {
            var ann = await new TestIam(first).CreateUserAsync(TeamSite.Everything);
            (await ann.Client.StsAsync("GetCallerIdentity")).Ok();
            accessKey = ann.AccessKey;
        }

        await using var second = await TestServer.StartAsync(Configure);

        (await new QueryClient(second).IamAsync("GetAccessKeyLastUsed", ("AccessKeyId", accessKey)))["LastUsedDate"]
            .ShouldNotBeNull();

        void Configure(TestServerOptions options)
        {
            options.IsDurable = true;
            options.DataDirectory = directory.Path;
        }
    }

    [Fact]
    public async Task A_key_that_is_older_than_the_tracking_is_not_called_never_used()
    {
        await using var server = await TestServer.StartAsync();
        var ann = await new TestIam(server).CreateUserAsync(TeamSite.Everything);
        var metadata = server.Services.GetRequiredService<IMetadataStore>();
        var later = new FakeTimeProvider(TimeProvider.System.GetUtcNow().AddDays(1));

        var activity = await new KeyUsage(metadata, later).FindAsync(
            (await metadata.FindCredentialAsync(ann.AccessKey, Token))!,
            Token
        );

        activity.ShouldBe(new KeyActivity(UnusedSince: later.GetUtcNow()));
    }

    [Fact]
    public async Task An_owners_key_adds_only_lifecycle_rules_CORS_and_tags()
    {
        await using var server = await TestServer.StartAsync();

        var key = ClientOf(server, await RunAsync(server, "bucket create photos --key owner --json"));

        foreach (var setting in (string[])["lifecycle", "cors", "tagging"])
        {
            (await key.S3Async("DELETE", $"/photos?{setting}")).Status.ShouldBe(204, setting);
        }

        (await key.S3Async("PUT", "/photos/a", "a")).Status.ShouldBe(200);
        (await key.S3Async("DELETE", "/photos?policy")).Status.ShouldBe(403);
        (await key.S3Async("DELETE", "/photos")).Status.ShouldBe(403);
    }

    private static QueryClient ClientOf(TestServer server, JsonNode key) =>
        new(server, key["access_key"]!.ToString(), key["secret_key"]!.ToString());

    private static async Task<JsonNode> RunAsync(TestServer server, string command)
    {
        await using var output = new StringWriter();
        await using var errors = new StringWriter();
        var variables = new Dictionary<string, string>
        {
            ["BLEEPSTORE__SERVER__PORT"] = $"{server.Endpoint.Port}",
            ["BLEEPSTORE__SERVER__ADMIN_PORT"] = $"{server.AdminEndpoint!.Port}",
        };
        (await CommandLineApp.RunAsync(command.Split(' '), variables, output, errors)).ShouldBe(0, errors.ToString());
        return JsonNode.Parse(output.ToString())!;
    }
}

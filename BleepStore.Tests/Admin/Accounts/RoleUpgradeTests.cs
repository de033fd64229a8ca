using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Minio;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Accounts;

/// <summary>What an older server would not enforce is refused while one runs.</summary>
[Part(Parts.Services)]
public sealed class RoleUpgradeTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Beside_an_older_server_there_are_no_roles_no_disabled_accounts_and_no_unused_keys()
    {
        using var directory = new TemporaryDirectory();
        var postgres = await SharedServers.GetPostgresAsync();
        await using var server = await TestServer.StartAsync(options =>
            options
                .Set("metadata.engine", "postgres")
                .Set("metadata.postgres.connection_string", postgres.ConnectionString)
                .Set("metadata.postgres.schema", SharedEngines.NewName("roles"))
                .Set("encryption.root_key_file", directory.Join("root.key"))
                .AddUser("tenant", "tenant-secret")
        );
        var root = new QueryClient(server);
        var (key, secret) = await root.CreateUserWithKeyAsync("ann");
        var ann = new SignedClient(server.AdminEndpoint!, key, secret);
        (await root.IamAsync("AttachUserPolicy", ("UserName", "ann"), ("PolicyArn", TeamSite.Viewer))).Ok();
        (await ann.IsAllowedAsync("GET", "/admin/jobs")).ShouldBeTrue();
        var metadata = server.Services.GetRequiredService<IMetadataStore>();
        var usage = server.Services.GetRequiredService<KeyUsage>();
        await usage.SaveAsync(Token);

        var old = new ServerRecord
        {
            Boot = 0,
            Name = "old",
            Beat = 1,
            FeatureLevel = ServerFeatures.OldestPeer,
            Lease = TimeSpan.FromSeconds(60),
        };
        await metadata.ExecuteAsync(
            new StartBoot
            {
                Time = TimeProvider.System.GetUtcNow(),
                Node = 0,
                RootHighestBoot = 0,
                Server = old,
            },
            Token
        );

        var grant = await root.IamAsync("AttachUserPolicy", ("UserName", "ann"), ("PolicyArn", TeamSite.Administrator));
        grant.Text.ShouldContain("Finish the upgrade");
        (await ann.IsAllowedAsync("GET", "/admin/jobs")).ShouldBeFalse();
        var admin = new SignedClient(server.AdminEndpoint!, server.AccessKey, server.SecretKey);
        (
            await admin.SendAsync("PUT", "/admin/accounts/tenant/status", """{"active":false}"""u8.ToArray())
        ).Status.ShouldBe(409);
        (await usage.FindAsync((await metadata.FindCredentialAsync("tenant", Token))!, Token)).ShouldBe(
            new KeyActivity()
        );
    }
}

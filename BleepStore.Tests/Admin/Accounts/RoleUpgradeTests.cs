using BleepStore.Maintenance.Background;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Ldap;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Minio;
using BleepStore.Tests.Provisioning.Declarations;
using BleepStore.Tests.S3.Identities.Ldap;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Accounts;

/// <summary>What an older server would not enforce is refused while one runs.</summary>
[Part(Parts.Services)]
public sealed class RoleUpgradeTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly string _schema = SharedEngines.NewName("roles");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Beside_an_older_server_there_are_no_roles_no_disabled_accounts_and_no_unused_keys()
    {
        await using var server = await StartAsync(options => options.AddUser("tenant", "tenant-secret"));
        var root = new QueryClient(server);
        var (key, secret) = await root.CreateUserWithKeyAsync("ann");
        var ann = new SignedClient(server.AdminEndpoint!, key, secret);
        (await root.IamAsync("AttachUserPolicy", ("UserName", "ann"), ("PolicyArn", TeamSite.Viewer))).Ok();
        (await ann.IsAllowedAsync("GET", "/admin/jobs")).ShouldBeTrue();
        var metadata = server.Services.GetRequiredService<IMetadataStore>();
        var usage = server.Services.GetRequiredService<KeyUsage>();
        await usage.SaveAsync(Token);

        await JoinOlderServerAsync(server);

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

    [Fact]
    public async Task Beside_an_older_server_a_declaration_grants_no_role()
    {
        const string Yaml =
            "auth: {groups: [{name: ops, attached_policies: [BleepStoreViewer, AmazonS3ReadOnlyAccess]}]}";
        var file = _directory.Join("team.yaml");
        await File.WriteAllTextAsync(file, Yaml, Token);
        await using var first = await StartAsync(_ => { });
        var root = new QueryClient(first);
        await JoinOlderServerAsync(first);

        var applied = await DeclaredSite.RunAsync(first, "config", "apply", file, "--dry-run");
        await using var second = await StartAsync(options => options.ConfigFile = file);

        applied.ExitCode.ShouldNotBe(0);
        applied.Errors.ShouldContain("Finish the upgrade");
        second.Log.Lines.ShouldContain(line => line.Contains("cannot get BleepStoreViewer"));
        var attached = await root.IamAsync("ListAttachedGroupPolicies", ("GroupName", "ops"));
        attached.All("PolicyName").ShouldBe(["AmazonS3ReadOnlyAccess"]);
    }

    [Fact]
    public async Task Beside_an_older_server_an_LDAP_mapping_grants_no_role()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var server = await StartAsync(options =>
        {
            options.Jobs = LdapSite.CreateJobsWithoutSync(TimeProvider.System);
            options.Set("auth.ldap.mappings.0.group", OpenLdapServer.Editors);
            options.Set("auth.ldap.mappings.0.attached_policies", "BleepStoreViewer");
            ldap.Configure(options);
        });
        await JoinOlderServerAsync(server);
        var sync = server.Services.GetRequiredService<DirectorySync>();

        var problem = await Should.ThrowAsync<LdapException>(() => sync.RunPassAsync(Token));

        problem.Message.ShouldContain("Finish the upgrade");
        var records = server.Services.GetRequiredService<DirectoryIdentities>();
        var group = (await records.ListAsync(IdentityKind.Group, Token)).ShouldHaveSingleItem();
        DirectoryIdentities.PoliciesOf(group).ShouldBeEmpty();
    }

    private static async Task JoinOlderServerAsync(TestServer server)
    {
        var metadata = server.Services.GetRequiredService<IMetadataStore>();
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
    }

    private async Task<TestServer> StartAsync(Action<TestServerOptions> configure)
    {
        var postgres = await SharedServers.GetPostgresAsync();
        return await TestServer.StartAsync(options =>
        {
            options
                .Set("server.admin_token", DeclaredSite.AdminToken)
                .Set("metadata.engine", "postgres")
                .Set("metadata.postgres.connection_string", postgres.ConnectionString)
                .Set("metadata.postgres.schema", _schema)
                .Set("encryption.root_key_file", _directory.Join("root.key"));
            configure(options);
        });
    }
}

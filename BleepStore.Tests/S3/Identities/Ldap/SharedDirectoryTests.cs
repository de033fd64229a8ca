using BleepStore.Maintenance.Background;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.S3.Identities.Ldap.OpenLdapServer;

namespace BleepStore.Tests.S3.Identities.Ldap;

/// <summary>Directory users on two servers that share a PostgreSQL database and an OpenLDAP server.</summary>
[Part(Parts.Services)]
public sealed class SharedDirectoryTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly string _schema = SharedEngines.NewName("ldap");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_sign_in_on_one_server_works_on_both_and_a_revocation_ends_it_on_both()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var first = await StartAsync(ldap);
        await using var second = await StartAsync(ldap);
        TestServer[] servers = [first, second];
        await SyncAsync(first);

        var ann = await Task.WhenAll(servers.Select(server => SignInAsync(server, "ann")));
        var zoe = await SignInAsync(second, "Zoë");
        var key = (await new QueryClient(first).IamAsync("CreateAccessKey", ("UserName", "ann"))).Ok();
        (await new QueryClient(second).IamAsync("ListUsers")).All("UserName").Count.ShouldBe(2);
        await ExpectAsync(200, [.. ann, key, zoe]);

        await ldap.SetAsync(Ann, "pwdAccountLockedTime", "000001010000Z");
        await ldap.SetAsync(Editors, "member", Ann);
        await SyncAsync(first);
        await ExpectAsync(403, [.. ann, key, zoe]);
        (await LdapSite.TrySignInAsync(second, "ann", PasswordOf("ann"))).ShouldRefuse(403, "AccessDenied");

        await ldap.SetAsync(Ann, "pwdAccountLockedTime");
        await SignInAsync(second, "ann");
        await ExpectAsync(200, [.. ann, key]);

        await ldap.DeleteAsync(Ann);
        await SyncAsync(second);
        await ExpectAsync(403, [.. ann, key]);

        async Task ExpectAsync(int status, QueryResult[] credentials)
        {
            var clients = servers.SelectMany(server =>
                credentials.Select(issued => new QueryClient(
                    server,
                    issued["AccessKeyId"]!,
                    issued["SecretAccessKey"]!,
                    issued["SessionToken"]
                ))
            );
            foreach (var client in clients)
                (await client.S3Async("GET", "/")).Status.ShouldBe(status);
        }
    }

    private static async Task<QueryResult> SignInAsync(TestServer server, string login) =>
        (await LdapSite.TrySignInAsync(server, login, PasswordOf(login))).Ok();

    private static Task SyncAsync(TestServer server) =>
        server.Services.GetRequiredService<DirectorySync>().RunPassAsync(TestContext.Current.CancellationToken);

    private async Task<TestServer> StartAsync(OpenLdapServer ldap)
    {
        var postgres = await SharedServers.GetPostgresAsync();
        return await TestServer.StartAsync(options =>
        {
            options.Jobs = LdapSite.CreateJobsWithoutSync(TimeProvider.System);
            ldap.Configure(
                options
                    .Set("metadata.engine", "postgres")
                    .Set("metadata.postgres.connection_string", postgres.ConnectionString)
                    .Set("metadata.postgres.schema", _schema)
                    .Set("encryption.root_key_file", _directory.Join("root.key"))
                    .Set("auth.ldap.mappings.0.group", Editors)
                    .Set("auth.ldap.mappings.0.attached_policies", "AmazonS3FullAccess")
            );
        });
    }
}

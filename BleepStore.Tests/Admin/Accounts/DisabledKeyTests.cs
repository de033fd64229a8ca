using System.Text;
using System.Text.Json;
using BleepStore.Metadata.RecordEncoding;
using BleepStore.Metadata.Records;
using BleepStore.Minio.Admin;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Requests;
using BleepStore.Tests.Minio;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Accounts;

/// <summary>Who can enable a disabled access key, and which keys a removal from the configuration disables.</summary>
public sealed class DisabledKeyTests : IDisposable
{
    private const string Secret = "secret-of-a-key";
    private const string SelfService =
        """{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"iam:*AccessKey","Resource":"arn:aws:iam::*:user/${aws:username}"}]}""";

    private readonly TemporaryDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_key_can_be_enabled_only_with_the_authority_that_disabled_it()
    {
        await using var server = await StartAsync(WithAnn);
        await AddKeyAsync(server, "spare", "ann");
        string[] ranks = ["ann", "tenant", "operator"];
        foreach (var (disabler, enabler) in ranks.SelectMany(_ => ranks, (first, second) => (first, second)))
        {
            (await SetStatusAsync(server, disabler, "spare", active: false)).ShouldBe(200);

            // Disabling the key again does not lower the authority that it needs.
            (await SetStatusAsync(server, "ann", "spare", active: false)).ShouldBe(200);
            var isAllowed = ranks.IndexOf(enabler) >= ranks.IndexOf(disabler);
            (await SetStatusAsync(server, enabler, "spare", active: true)).ShouldBe(
                isAllowed ? 200 : 403,
                $"{disabler}, {enabler}"
            );
            (await WorksAsync(server, "spare")).ShouldBe(isAllowed);
            await SetStatusAsync(server, "operator", "spare", active: true);
        }
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task MinIO_self_service_cannot_enable_or_recreate_a_key_that_an_administrator_disabled()
    {
        await using var server = await StartAsync(options => WithAnn(options.Set("server.compatibility", "minio")));
        await AddKeyAsync(server, "spare", "ann");
        var ann = new SignedClient(server.Endpoint, "ann", Secret);
        var encrypt = await server
            .Services.GetRequiredService<PayloadCipher>()
            .CreateEncryptorAsync(new(new Tenant("account"), "user"), Secret, Token);
        var enable = encrypt("""{"newStatus":"on"}"""u8.ToArray());

        await SetStatusAsync(server, "ann", "spare", active: false);
        (await ann.SendAsync("POST", "/minio/admin/v3/update-service-account?accessKey=spare", enable)).Status.ShouldBe(
            204
        );
        (await WorksAsync(server, "spare")).ShouldBeTrue();

        await SetStatusAsync(server, "tenant", "spare", active: false);
        (await ann.SendAsync("POST", "/minio/admin/v3/update-service-account?accessKey=spare", enable)).Status.ShouldBe(
            403
        );
        (await ann.SendAsync("DELETE", "/minio/admin/v3/delete-service-account?accessKey=spare")).Status.ShouldBe(403);
        (
            await new QueryClient(server, "ann", Secret).IamAsync(
                "DeleteAccessKey",
                ("UserName", "ann"),
                ("AccessKeyId", "spare")
            )
        ).Status.ShouldBe(403);
        (await WorksAsync(server, "spare")).ShouldBeFalse();

        await SetStatusAsync(server, "operator", "spare", active: false);
        var tenant = new SignedClient(server.Endpoint, "tenant", Secret);
        (await tenant.SendAsync("DELETE", "/minio/admin/v3/remove-user?accessKey=ann")).Status.ShouldBe(403);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_configured_key_stays_disabled_after_a_restart_until_its_secret_changes()
    {
        await using (var server = await StartAsync(WithAnn))
        {
            await SetStatusAsync(server, "operator", "ann", active: false);
        }

        await using (var server = await StartAsync(WithAnn))
        {
            (await WorksAsync(server, "ann")).ShouldBeFalse();
        }

        // Removing the entry and then rolling the configuration back does not enable the key either.
        await (await StartAsync(options => options.AddUser("tenant", Secret))).DisposeAsync();
        await using (var server = await StartAsync(WithAnn))
        {
            (await WorksAsync(server, "ann")).ShouldBeFalse();
        }

        await using var changed = await StartAsync(options =>
            options.AddUser("tenant", Secret).AddUser("ann", "new-secret", account: "tenant")
        );
        (await new QueryClient(changed, "ann", "new-secret").StsAsync("GetCallerIdentity")).Ok();
    }

    [Theory]
    [InlineData("user")]
    [InlineData("disabled user")]
    [InlineData("key moved to another user")]
    [InlineData("account")]
    public async Task Removing_an_entry_from_the_configuration_disables_all_keys_of_its_owner_once(string removed)
    {
        var owner = removed == "account" ? null : "ann";
        QueryResult session;
        await using (var server = await StartAsync(WithAnn))
        {
            await AddKeyAsync(server, "spare", owner);
            await AddKeyAsync(server, "bystander", "bob");
            session = (await new QueryClient(server, "spare", Secret).StsAsync("GetSessionToken")).Ok();
            await SetStatusAsync(server, "operator", "ann", active: removed != "disabled user");
        }

        await using (var server = await StartAsync(Without))
        {
            (await WorksAsync(server, "spare")).ShouldBeFalse();
            (await WorksAsync(server, "bystander")).ShouldBe(removed != "account");
            (
                await new QueryClient(
                    server,
                    session["AccessKeyId"]!,
                    session["SecretAccessKey"]!,
                    session["SessionToken"]
                ).StsAsync("GetCallerIdentity")
            ).Status.ShouldBe(403);
            await server.Log.WaitForAsync("Disabled access key spare");
            await AddKeyAsync(server, "later", owner);
        }

        await using (var server = await StartAsync(Without))
        {
            (await WorksAsync(server, "later")).ShouldBeTrue();
        }

        await using var restored = await StartAsync(WithAnn);
        (
            await WorksAsync(restored, "ann"),
            await WorksAsync(restored, "tenant"),
            await WorksAsync(restored, "spare")
        ).ShouldBe((removed != "disabled user", true, false));

        void Without(TestServerOptions options) =>
            _ = removed switch
            {
                "account" => options,
                "key moved to another user" => options
                    .AddUser("tenant", Secret)
                    .AddUser("ann", Secret, id: "eve", account: "tenant"),
                _ => options.AddUser("tenant", Secret),
            };
    }

    [Fact]
    public async Task Changing_the_configured_key_of_a_user_keeps_the_other_keys()
    {
        await using (var server = await StartAsync(WithAnn))
        {
            await AddKeyAsync(server, "spare", "ann");
        }

        await using var rotated = await StartAsync(options =>
            options.AddUser("tenant", Secret).AddUser("ann-2", Secret, id: "ann", account: "tenant")
        );
        (await WorksAsync(rotated, "ann"), await WorksAsync(rotated, "spare")).ShouldBe((false, true));
    }

    [Fact]
    public void A_metadata_export_keeps_who_disabled_a_key()
    {
        var key = new CredentialRecord
        {
            AccessKey = "a",
            WrappedSecret = default,
            AccountId = "b",
            PrincipalId = "c",
            DisplayName = "d",
        };
        var type = RecordJsonContext.Default.CredentialRecord;

        JsonSerializer.Serialize(key, type).ShouldNotContain("disabled", Case.Insensitive);
        JsonSerializer
            .Deserialize(JsonSerializer.Serialize(key.WithStatus(active: false, KeyAuthority.Operator), type), type)!
            .DisabledBy.ShouldBe(KeyAuthority.Operator);
    }

    private static void WithAnn(TestServerOptions options) =>
        options
            .AddUser("tenant", Secret)
            .AddUser("ann", Secret, account: "tenant")
            .Set("auth.users.1.policies.0", SelfService);

    private static async Task AddKeyAsync(TestServer server, string accessKey, string? user) =>
        (
            await server
                .Services.GetRequiredService<CredentialStore>()
                .CreateAsync(new NewCredential(accessKey, Secret, "tenant", user ?? "tenant"), Token)
        ).Conflict.ShouldBeNull();

    private static async Task<bool> WorksAsync(TestServer server, string accessKey) =>
        (await new QueryClient(server, accessKey, Secret).StsAsync("GetCallerIdentity")).Status == 200;

    private static async Task<int> SetStatusAsync(TestServer server, string caller, string accessKey, bool active) =>
        caller == "operator"
            ? (
                await new SignedClient(server.AdminEndpoint!, server.AccessKey, server.SecretKey).SendAsync(
                    "PUT",
                    $"/admin/credentials/{accessKey}/status",
                    Encoding.UTF8.GetBytes(active ? """{"active":true}""" : """{"active":false}""")
                )
            ).Status
            : (
                await new QueryClient(server, caller, Secret).IamAsync(
                    "UpdateAccessKey",
                    ("UserName", "ann"),
                    ("AccessKeyId", accessKey),
                    ("Status", active ? "Active" : "Inactive")
                )
            ).Status;

    private Task<TestServer> StartAsync(Action<TestServerOptions> configure) =>
        TestServer.StartAsync(options =>
        {
            options.Set("auth.access_key", "root").Set("auth.secret_key", "root-secret").DataDirectory =
                _directory.Path;
            configure(options);
        });
}

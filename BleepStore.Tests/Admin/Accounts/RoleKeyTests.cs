using System.Text;
using BleepStore.Minio.Admin;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.S3.Requests;
using BleepStore.Tests.Minio;
using BleepStore.Tests.S3.Identities.Oidc;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Admin.Accounts;

/// <summary>The keys that an OpenID Connect user creates while signed in with a server role.</summary>
public sealed class RoleKeyTests : IAsyncLifetime
{
    private TestProvider _provider = null!;
    private TestServer _server = null!;
    private TestIam _iam = null!;
    private string _role = null!;

    public async ValueTask InitializeAsync()
    {
        _provider = await TestProvider.StartAsync();
        _server = await TestServer.StartAsync(options =>
            options.Set("server.compatibility", "minio").Set("auth.oidc.key_roles", "staff")
        );
        _iam = new TestIam(_server);
        var registered = await _iam.Root.IamAsync(
            "CreateOpenIDConnectProvider",
            ("Url", _provider.Url),
            ("ClientIDList.member.1", TestProvider.ClientId)
        );
        _role = await _iam.CreateRoleAsync(
            $"{{'Effect':'Allow','Principal':{{'Federated':'{registered.Ok()["OpenIDConnectProviderArn"]}'}},'Action':'sts:AssumeRoleWithWebIdentity'}}",
            name: "staff"
        );
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        await _provider.DisposeAsync();
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task An_ordinary_key_of_the_user_who_stores_them_cannot_replace_their_secret()
    {
        var first = await CreateKeyAsync(await SignInAsync());
        var stranger = await _iam.CreateUserAsync(TeamSite.Everything);
        var ordinary = (await stranger.Client.IamAsync("CreateAccessKey", ("UserName", first["UserName"]!))).Ok();
        await ChangeRoleAsync("AttachRolePolicy");
        var key = await CreateKeyAsync(await SignInAsync());
        var mc = new SignedClient(_server.Endpoint, ordinary["AccessKeyId"]!, ordinary["SecretAccessKey"]!);
        var encrypt = await new PayloadCipher().CreateEncryptorAsync(
            new Client(new Tenant("account"), "user"),
            mc.SecretKey,
            TestContext.Current.CancellationToken
        );

        var response = await mc.SendAsync(
            "POST",
            $"/minio/admin/v3/update-service-account?accessKey={key["AccessKeyId"]}",
            encrypt(Encoding.UTF8.GetBytes(TestIam.Json("{'newSecretKey':'replacement'}")))
        );

        Encoding.UTF8.GetString(response.Body).ShouldContain("affects a holder");
    }

    [Fact]
    public async Task A_person_who_has_lost_the_role_still_rotates_their_keys()
    {
        await ChangeRoleAsync("AttachRolePolicy");
        var old = await CreateKeyAsync(await SignInAsync());
        await ChangeRoleAsync("DetachRolePolicy");
        var session = await SignInAsync();

        var created = await session.IamAsync("CreateAccessKey");
        var deleted = await session.IamAsync("DeleteAccessKey", ("AccessKeyId", old["AccessKeyId"]!));

        (created.Status, deleted.Status).ShouldBe((200, 200));
    }

    [Fact]
    public async Task A_person_sees_the_last_use_of_their_keys()
    {
        var session = await SignInAsync();
        var key = await CreateKeyAsync(session);
        var program = new QueryClient(_server, key["AccessKeyId"]!, key["SecretAccessKey"]!);
        (await program.StsAsync("GetCallerIdentity")).Ok();

        var listed = await session.IamAsync("ListAccessKeys");

        listed["LastUsedDate"].ShouldNotBeNull();
    }

    private static async Task<QueryResult> CreateKeyAsync(QueryClient session) =>
        (await session.IamAsync("CreateAccessKey")).Ok();

    private async Task ChangeRoleAsync(string action) =>
        (await _iam.Root.IamAsync(action, ("RoleName", "staff"), ("PolicyArn", TeamSite.Administrator))).Ok();

    private async Task<QueryClient> SignInAsync() =>
        _iam.ClientOf(
            await _iam.Root.StsAsync(
                "AssumeRoleWithWebIdentity",
                ("RoleArn", _role),
                ("RoleSessionName", "ann"),
                ("WebIdentityToken", _provider.Token())
            )
        );
}

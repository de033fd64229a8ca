using System.Text;
using BleepStore.Minio.Admin;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.S3.Requests;
using BleepStore.Tests.Provisioning.Declarations;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Minio;

/// <summary>Who can make which MinIO admin call, and how invalid calls are rejected.</summary>
public sealed class AdminAuthorizationTests(AdminAuthorizationTests.Fixture fixture)
    : IClassFixture<AdminAuthorizationTests.Fixture>
{
    private const string Prefix = "/minio/admin/v3/";

    private static readonly Client Anyone = new(new Tenant("account"), "user");

    [Theory]
    [InlineData("", "GET", "groups", 403)]
    [InlineData("ann", "GET", "groups", 403)]
    [InlineData("ann", "GET", "info", 403)]
    [InlineData("ann", "GET", "user-info?accessKey=ann", 200)]
    [InlineData("ann", "GET", "user-info?accessKey=boss", 403)]
    [InlineData("ann", "PUT", "add-user?accessKey=boss", 403)]
    [InlineData("ann", "PUT", "set-user-or-group-policy?policyName=consoleAdmin&userOrGroup=ann", 403)]
    [InlineData("ann", "PUT", "set-user-status?accessKey=boss&status=disabled", 403)]
    [InlineData("ann", "DELETE", "delete-service-account?accessKey=boss-limited", 403)]
    [InlineData("ann", "DELETE", "delete-service-account?accessKey=ann-spare", 204)]
    [InlineData("ann-app", "PUT", "add-user?accessKey=ann", 403)]
    [InlineData("ann-limited", "POST", "update-service-account?accessKey=ann-limited", 403)]
    [InlineData("ann-expiring", "POST", "update-service-account?accessKey=ann-expiring", 403)]
    [InlineData("locked", "PUT", "add-user?accessKey=locked", 403)]
    [InlineData("power", "GET", "groups", 403)]
    [InlineData("boss", "GET", "groups", 200)]
    [InlineData("boss", "GET", "info", 200)]
    [InlineData("boss", "DELETE", "delete-service-account?accessKey=root-app", 403)]
    [InlineData("boss", "DELETE", "delete-service-account?accessKey=ann", 404)]
    [InlineData("boss", "DELETE", "remove-user?accessKey=boss", 400)]
    [InlineData("boss", "PUT", "add-user?accessKey=plain-body", 400)]
    [InlineData("boss", "PUT", "add-canned-policy?name=empty", 400)]
    [InlineData("boss", "GET", "user-info", 400)]
    [InlineData("boss", "POST", "heal/", 501)]
    [InlineData("boss-limited", "GET", "groups", 403)]
    [InlineData("root-limited", "GET", "groups", 403)]
    [InlineData("root-expiring", "GET", "groups", 200)]
    [InlineData("root-expiring", "POST", "update-service-account?accessKey=root-expiring", 403)]
    [InlineData("root-expiring", "POST", "update-service-account?accessKey=root-app", 403)]
    [InlineData("boss-expiring", "POST", "update-service-account?accessKey=boss-expiring", 403)]
    [InlineData("root-app", "GET", "groups", 200)]
    [InlineData("root-app", "DELETE", "delete-service-account?accessKey=bleepstore", 404)]
    [InlineData("tenant", "GET", "groups", 200)]
    [InlineData("tenant", "GET", "info", 403)]
    [InlineData("tenant", "GET", "tier", 403)]
    [InlineData("tenant", "GET", "tier-stats", 403)]
    [InlineData("tenant", "GET", "tier/COLD", 403)]
    [InlineData("ann", "GET", "tier", 403)]
    [InlineData("boss", "GET", "tier", 200)]
    [InlineData("tenant", "PUT", "set-bucket-quota?bucket=any", 403)]
    [InlineData("tenant", "GET", "user-info?accessKey=ann", 404)]
    [InlineData("tenant", "DELETE", "delete-service-account?accessKey=ann-app", 404)]
    public async Task A_call_needs_the_matching_permission(string accessKey, string method, string call, int status) =>
        (await fixture.Client(accessKey).SendAsync(method, Prefix + call)).Status.ShouldBe(status);

    [Theory]
    [Part(Parts.Slow)]
    [InlineData("ann", "add-service-account", """{"accessKey":"ann-new"}""", 200)]
    [InlineData("ann", "add-service-account", """{"targetUser":"boss"}""", 403)]
    [InlineData("ann-limited", "add-service-account", "{}", 403)]
    [InlineData("root-expiring", "add-service-account", "{}", 403)]
    [InlineData("boss", "add-service-account", """{"targetUser":"bleepstore"}""", 403)]
    [InlineData("boss", "add-user?accessKey=bleepstore", """{"secretKey":"replacement"}""", 409)]
    [InlineData("tenant", "add-user?accessKey=ann", """{"secretKey":"replacement"}""", 409)]
    public async Task Credentials_cannot_be_created_for_a_more_powerful_identity(
        string accessKey,
        string call,
        string body,
        int status
    )
    {
        var cipher = new PayloadCipher();
        var client = fixture.Client(accessKey);
        var encrypt = await cipher.CreateEncryptorAsync(
            Anyone,
            client.SecretKey,
            TestContext.Current.CancellationToken
        );

        (await client.SendAsync("PUT", Prefix + call, encrypt(Encoding.UTF8.GetBytes(body)))).Status.ShouldBe(status);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_user_cannot_change_the_keys_that_config_apply_made()
    {
        await using var site = new DeclaredSite { Configure = options => options.Set("server.compatibility", "minio") };
        await site.StartAsync();
        await site.ApplyAsync(
            "auth: {users: ["
                + DeclaredSite.User("ann", "id: ann")
                + ", "
                + DeclaredSite.User("ann-ci", "id: ann")
                + "]}"
        );
        var ann = new SignedClient(site.Server.Endpoint, "ann", DeclaredSite.Secret);
        var cipher = new PayloadCipher();
        var encrypt = await cipher.CreateEncryptorAsync(Anyone, ann.SecretKey, TestContext.Current.CancellationToken);
        var password = encrypt(Encoding.UTF8.GetBytes("""{"secretKey":"replacement"}"""));

        (await ann.SendAsync("PUT", Prefix + "add-user?accessKey=ann", password)).Status.ShouldBe(409);
        (await ann.SendAsync("POST", Prefix + "update-service-account?accessKey=ann-ci")).Status.ShouldBe(403);
        (await ann.SendAsync("DELETE", Prefix + "delete-service-account?accessKey=ann-ci")).Status.ShouldBe(403);
        (await site.As("ann-ci").StsAsync("GetCallerIdentity")).Ok();
    }

    [Fact]
    public async Task An_expiring_key_can_create_IAM_keys_only_for_other_identities()
    {
        var client = new QueryClient(fixture.Server, "root-expiring", TestIamArchive.SecretOf("root-expiring"));

        (await client.IamAsync("CreateAccessKey")).Code.ShouldBe("AccessDenied");
        (await client.IamAsync("CreateAccessKey", ("UserName", "power"))).Ok();
    }

    [Fact]
    public async Task A_session_of_the_root_user_cannot_make_admin_calls()
    {
        var issued = (await new QueryClient(fixture.Server).StsAsync("GetSessionToken")).Ok();
        var session = new SignedClient(
            fixture.Server.Endpoint,
            issued["AccessKeyId"]!,
            issued["SecretAccessKey"]!,
            issued["SessionToken"]
        );

        (await session.SendAsync("GET", Prefix + "groups")).Status.ShouldBe(403);
    }

    [Fact]
    public async Task A_truncated_payload_is_rejected()
    {
        var cipher = new PayloadCipher();
        var payload = (await cipher.CreateEncryptorAsync(Anyone, "secret", TestContext.Current.CancellationToken))(
            new byte[16 * 1024 + 1]
        );

        await Should.ThrowAsync<MinioAdminException>(() =>
            cipher.DecryptAsync(Anyone, "secret", payload[..^17], TestContext.Current.CancellationToken)
        );
        await Should.ThrowAsync<MinioAdminException>(() =>
            cipher.DecryptAsync(Anyone, "secret", payload[..^5], TestContext.Current.CancellationToken)
        );
    }

    /// <summary>A server with an administrator, ordinary users, their service accounts and a second account.</summary>
    public sealed class Fixture : IAsyncLifetime
    {
        private const string S3 = "{'Effect':'Allow','Action':['s3:*'],'Resource':['~*']}";

        public TestServer Server { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            Server = await TestServer.StartAsync(options =>
                options.Set("server.compatibility", "minio").AddUser("tenant", "tenant-secret")
            );
            var archive = new TestIamArchive()
                .Policy("admin", "{'Effect':'Allow','Action':['admin:*']}")
                .Policy("s3", S3)
                .Policy("no-password", "{'Effect':'Deny','Action':['admin:CreateUser']}")
                .User("boss", "admin")
                .User("ann", "s3")
                .User("locked", "no-password")
                .User("power")
                .ServiceAccount("ann-app", "ann")
                .ServiceAccount("ann-spare", "ann")
                .ServiceAccount("ann-limited", "ann", S3)
                .ServiceAccount("ann-expiring", "ann", expiration: TimeProvider.System.GetUtcNow().AddDays(1))
                .ServiceAccount("boss-expiring", "boss", expiration: TimeProvider.System.GetUtcNow().AddDays(1))
                .ServiceAccount(
                    "root-expiring",
                    Server.AccessKey,
                    expiration: TimeProvider.System.GetUtcNow().AddDays(1)
                )
                .ServiceAccount("boss-limited", "boss", S3)
                .ServiceAccount("root-app", Server.AccessKey)
                .ServiceAccount("root-limited", Server.AccessKey, S3);
            (await archive.ImportAsync(Server)).Errors.ShouldBeEmpty();
            var everythingButIam = TestIamArchive.Document("{'Effect':'Allow','NotAction':'iam:*','Resource':'*'}");
            (
                await new QueryClient(Server).IamAsync(
                    "PutUserPolicy",
                    ("UserName", "power"),
                    ("PolicyName", "p"),
                    ("PolicyDocument", everythingButIam)
                )
            ).Ok();
        }

        public ValueTask DisposeAsync() => Server.DisposeAsync();

        internal SignedClient Client(string accessKey) =>
            new(
                Server.Endpoint,
                accessKey,
                accessKey == "tenant" ? "tenant-secret" : TestIamArchive.SecretOf(accessKey)
            );
    }
}

using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Admin.Accounts;
using BleepStore.Api.CommandLine;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Cli;

/// <summary><c>bleepstore site compare</c>.</summary>
public sealed class SiteCompareTests
{
    private const string Secret = "the-secret-of-the-application";
    private const string AdminToken = "the-admin-token-of-the-test";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Sites_that_were_set_up_alike_are_equal_and_each_change_is_listed_without_secrets()
    {
        await using var a = await StartAsync();
        await using var b = await StartAsync();
        (await RunAsync(0, a, b.AdminEndpoint!)).ShouldMatch(@"^site compare: \d+ items compared, 0 differences\n$");

        using var admin = AdminOf(b);
        (await admin.DeleteAsync("/admin/credentials/app", Token)).EnsureSuccessStatusCode();
        (
            await admin.PostAsJsonAsync(
                "/admin/credentials",
                new
                {
                    access_key = "app",
                    secret_key = Secret + "-2",
                    account = "app",
                    id = "app",
                },
                Token
            )
        ).EnsureSuccessStatusCode();
        (await admin.PostAsJsonAsync("/admin/users", new { name = "bob" }, Token)).EnsureSuccessStatusCode();
        (
            await admin.PutAsync("/admin/users/ann/policies?name=read", new StringContent(Policy("s3:*")), Token)
        ).EnsureSuccessStatusCode();
        (
            await admin.PutAsJsonAsync("/admin/buckets/photos/quota", new { max_bytes = 1000 }, Token)
        ).EnsureSuccessStatusCode();
        await b.Client.PutBucketVersioningAsync(
            new()
            {
                BucketName = "photos",
                VersioningConfig = new() { Status = VersionStatus.Enabled },
            },
            Token
        );
        await b.Client.DeleteLifecycleConfigurationAsync("photos", Token);
        await a.Client.PutBucketAsync("scratch", Token);

        var output = await RunAsync(1, a, b.AdminEndpoint!);

        output
            .Split('\n')[..^2]
            .ShouldBe([
                "access key app: secret key: not the same",
                "bucket photos: lifecycle: only on this site",
                "bucket photos: quota: only on the other site",
                "bucket photos: versioning: Unversioned on this site, Enabled on the other",
                "bucket scratch: only on this site",
                "user ann: inline policy read: not the same",
                "user bob: only on the other site",
            ]);
        (await RunAsync(1, a, b.AdminEndpoint!, "--bucket", "photos")).ShouldNotContain("scratch");
        (await RunAsync(2, a, b.AdminEndpoint!, "--bucket", "typo")).ShouldContain("neither site has this bucket");
        (await admin.GetStringAsync("/admin/site/inventory?salt=0123456789abcdef", Token)).ShouldNotContain(
            "secret-of"
        );
    }

    [Fact]
    public async Task Other_root_credentials_are_only_a_note_and_an_unreadable_site_is_an_error()
    {
        using var directory = new TemporaryDirectory();
        await File.WriteAllTextAsync(directory.Join("token"), "the-token-of-site-b\n", Token);
        await using var a = await TestServer.StartAsync();
        await using var b = await TestServer.StartAsync(options =>
            options
                .Set("auth.access_key", "other-root")
                .Set("auth.secret_key", Secret)
                .Set("server.admin_token", "the-token-of-site-b")
        );

        (await RunAsync(1, a, b.AdminEndpoint!)).ShouldContain("nothing was compared. It rejected the credentials");
        (await RunAsync(1, a, b.Endpoint)).ShouldContain("nothing was compared");
        (await RunAsync(0, a, b.AdminEndpoint!, "--remote-token-file", directory.Join("token"))).ShouldContain(
            "Note: site settings: root credentials: not the same"
        );
        (await RunAsync(0, a, a.AdminEndpoint!)).ShouldContain("you compared a site with itself");
    }

    [Theory]
    [InlineData("""{"a": ["x"], "b": ["1", "2"]}""", """{"b":["2","1"],"a":"x"}""", true)]
    [InlineData("""{"a": ["x", "y"]}""", """{"a": "x\",\"y"}""", false)]
    [InlineData(
        "<L><Rule><ID>1</ID><P>a</P></Rule><Rule><P>b</P></Rule></L>",
        "<L><Rule><P>b</P></Rule><Rule><ID>2</ID><P>a</P></Rule></L>",
        true
    )]
    [InlineData(
        "<CORSConfiguration><R>a</R><R>b</R></CORSConfiguration>",
        "<CORSConfiguration><R>b</R><R>a</R></CORSConfiguration>",
        false
    )]
    [InlineData("<L><Grantee><ID>1</ID></Grantee></L>", "<L><Grantee><ID>2</ID></Grantee></L>", false)]
    public void Documents_are_equal_if_they_have_the_same_effect(string first, string second, bool areEqual) =>
        (CanonicalDocument.Of(first) == CanonicalDocument.Of(second)).ShouldBe(areEqual);

    private static string Policy(string action) =>
        $$"""{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"{{action}}","Resource":"*"}]}""";

    private static HttpClient AdminOf(TestServer server)
    {
        var admin = server.CreateAdminClient();
        admin.DefaultRequestHeaders.Authorization = new("Bearer", AdminToken);
        return admin;
    }

    private static async Task<TestServer> StartAsync()
    {
        var server = await TestServer.StartAsync(options => options.Set("server.admin_token", AdminToken));
        using var admin = AdminOf(server);
        (
            await admin.PostAsJsonAsync("/admin/credentials", new { access_key = "app", secret_key = Secret }, Token)
        ).EnsureSuccessStatusCode();
        (await admin.PostAsJsonAsync("/admin/users", new { name = "ann" }, Token)).EnsureSuccessStatusCode();
        (
            await admin.PutAsync(
                "/admin/users/ann/policies?name=read",
                new StringContent(Policy("s3:GetObject")),
                Token
            )
        ).EnsureSuccessStatusCode();
        await server.Client.PutBucketAsync("photos", Token);
        var rule = new LifecycleRule
        {
            Status = LifecycleRuleStatus.Enabled,
            Filter = new(),
            Expiration = new() { Days = 30 },
        };
        await server.Client.PutLifecycleConfigurationAsync("photos", new() { Rules = [rule] }, Token);
        return server;
    }

    private static async Task<string> RunAsync(int exitCode, TestServer here, Uri there, params string[] options)
    {
        await using var output = new StringWriter();
        string[] command = ["site", "compare", there.ToString(), "--url", here.AdminEndpoint!.ToString(), .. options];
        (await CommandLineApp.RunAsync(command, new Dictionary<string, string>(), output, output)).ShouldBe(
            exitCode,
            output.ToString()
        );
        return output.ToString();
    }
}

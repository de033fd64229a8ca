using System.Text.Json.Nodes;
using BleepStore.Tests.Admin.Status;
using BleepStore.Tests.Minio;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Cli;

/// <summary>What the keys of <c>bucket create --key</c> can and cannot do.</summary>
public sealed class BucketKeyTests
{
    private const string Everyone = "http://acs.amazonaws.com/groups/global/AllUsers";
    private const string PublicAcl = $"""
        <AccessControlPolicy><Owner><ID>bleepstore</ID></Owner><AccessControlList><Grant>
        <Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="Group"><URI>{Everyone}</URI></Grantee><Permission>READ</Permission>
        </Grant></AccessControlList></AccessControlPolicy>
        """;

    [Theory]
    [InlineData("read", "")]
    [InlineData("read", "team/")]
    [InlineData("write", "")]
    [InlineData("write", "team/")]
    public async Task A_key_allows_what_libraries_call_but_cannot_share_lock_or_purge(string access, string prefix)
    {
        await using var server = await TestServer.StartAsync(options => options.Set("server.admin_port", "0"));
        await server.SendAsync("PUT", "/app", headers: ("x-amz-bucket-object-lock-enabled", "true"));
        var stored = await server.SendAsync("PUT", "/app/team/a", "x", headers: ("x-amz-tagging", "a=b"));
        var version = $"/app/team/a?versionId={stored.Header("x-amz-version-id")}";
        await server.SendAsync("PUT", "/app/team/a", "newer");
        string[] limit = prefix.Length == 0 ? [] : ["--prefix", prefix];
        var key = await CreateKeyAsync(server, access, limit);

        await ExpectAsync(true, "HEAD", "/app");
        await ExpectAsync(true, "GET", "/app?object-lock");
        foreach (var query in new[] { "", "?prefix=", "?max-keys=0", "?list-type=2&delimiter=%2F", "?versions" })
            await ExpectAsync(prefix.Length == 0, "GET", "/app" + query);

        var writes = access == "write";
        await ExpectAsync(writes, "PUT", "/app/team/a", ("x-amz-copy-source", version));
        await ExpectAsync(writes, "PUT", "/app/team/b", ("x-amz-acl", "bucket-owner-full-control"));
        await ExpectAsync(writes, "PUT", "/app/team/a?acl", ("x-amz-acl", "private"));
        foreach (var target in new[] { "/app/team/a?", version + "&" })
        {
            await ExpectAsync(true, "GET", target + "acl");
            await ExpectAsync(true, "GET", target + "attributes", ("x-amz-object-attributes", "ETag"));
            await ExpectAsync(true, "GET", target + "tagging");
            await ExpectAsync(false, "PUT", target + "acl", ("x-amz-acl", "public-read"));
        }

        await ExpectAsync(writes, "DELETE", "/app/team/a?tagging");
        await ExpectAsync(false, "DELETE", version + "&tagging");
        await ExpectAsync(false, "DELETE", version);
        await ExpectAsync(false, "PUT", "/app/team/a", ("x-amz-acl", "public-read"));
        await ExpectAsync(false, "PUT", "/app/team/a", ("x-amz-grant-read", $"uri={Everyone}"));
        (
            await server.SendAsync("PUT", "/app/team/a", "x", key, ("x-amz-object-lock-legal-hold", "ON"))
        ).Status.ShouldBe(403);

        // A private header satisfies the policy's condition, so it must not carry other grants along.
        foreach (var target in new[] { "/app/team/a", "/app/team/a?acl" })
        {
            await server.SendAsync(
                "PUT",
                target,
                "",
                key,
                ("x-amz-acl", "private"),
                ("x-amz-grant-read", $"uri={Everyone}")
            );
            (await server.SendUnsignedAsync("GET", "/app/team/a")).Status.ShouldBe(403);
            await server.SendAsync("PUT", target, PublicAcl, key, ("x-amz-acl", "private"));
            (await server.SendUnsignedAsync("GET", "/app/team/a")).Status.ShouldBe(403);
        }

        const string Deny =
            """{"Effect":"Deny","Principal":"*","Action":"s3:ListBucket","Resource":"arn:aws:s3:::app"}""";
        await server.SendAsync("PUT", "/app?policy", MinioModeFixture.Policy(Deny));
        await ExpectAsync(false, "HEAD", "/app");

        async Task ExpectAsync(bool isAllowed, string method, string target, params (string, string)[] headers)
        {
            var response = await server.SendAsync(method, target, "", key, headers);
            response.Status.ShouldBeOneOf(isAllowed ? [200, 204] : [403], $"{method} {target}");
        }
    }

    [Fact]
    public async Task A_write_key_that_recreates_its_bucket_leaves_the_ACL_unchanged()
    {
        await using var server = await TestServer.StartAsync(options => options.Set("server.admin_port", "0"));
        var key = await CreateKeyAsync(server, "write");
        await server.SendAsync("PUT", "/app?acl", headers: ("x-amz-acl", "public-read"));

        (await server.SendAsync("PUT", "/app", "", key)).Status.ShouldBe(200);
        (await server.SendAsync("PUT", "/app", "", key, ("x-amz-acl", "private"))).Status.ShouldBe(409);
        (await server.SendAsync("PUT", "/app", "", key, ("x-amz-acl", "authenticated-read"))).Status.ShouldBe(403);
        (await server.SendUnsignedAsync("GET", "/app")).Status.ShouldBe(200);

        (await server.SendAsync("PUT", "/app")).Status.ShouldBe(200);
        (await server.SendUnsignedAsync("GET", "/app")).Status.ShouldBe(403);
    }

    [Theory]
    [InlineData("private", 200)]
    [InlineData("public-read", 403)]
    public async Task A_write_key_can_copy_only_a_private_ACL_document(string acl, int status)
    {
        await using var server = await TestServer.StartAsync(options => options.Set("server.admin_port", "0"));
        var key = await CreateKeyAsync(server, "write");
        await server.SendAsync("PUT", "/app/a", "x", headers: ("x-amz-acl", acl));
        await server.SendAsync("PUT", "/app/b", "x", key);
        var before = (await server.SendAsync("GET", "/app/b?acl")).Text;
        var document = (await server.SendAsync("GET", "/app/a?acl", "", key)).Text;

        (await server.SendAsync("PUT", "/app/b?acl", document, key)).Status.ShouldBe(status);

        // Documents that satisfy the policy's condition must not carry other grants along.
        var grant = ("x-amz-grant-read", $"uri={Everyone}");
        (await server.SendAsync("PUT", "/app/b?acl", before, key, grant)).Status.ShouldBe(400);
        var foreign = before.Replace("<ID>", "<ID>other", StringComparison.Ordinal);
        (await server.SendAsync("PUT", "/app/b?acl", foreign, key)).Status.ShouldBe(400);
        (await server.SendAsync("GET", "/app/b?acl")).Text.ShouldBe(before);
    }

    private static async Task<TestSigner> CreateKeyAsync(TestServer server, string access, params string[] limit)
    {
        var (exitCode, output) = await server.RunCommandAsync([
            "bucket",
            "create",
            "app",
            "--key",
            access,
            "--json",
            .. limit,
        ]);
        exitCode.ShouldBe(0, output);
        var created = JsonNode.Parse(output)!;
        return new TestSigner((string)created["access_key"]!, (string)created["secret_key"]!, server.Region);
    }
}

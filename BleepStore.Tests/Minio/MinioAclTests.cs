using BleepStore.Configuration;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Minio;

/// <summary>Public ACLs in new and existing stores.</summary>
public sealed class MinioAclTests(MinioModeFixture fixture) : IClassFixture<MinioModeFixture>
{
    private const string Everyone = "http://acs.amazonaws.com/groups/global/AllUsers";

    private TestServer Minio => fixture.Minio;

    [Theory]
    [InlineData("x-amz-acl", "public-read")]
    [InlineData("x-amz-acl", "public-read-write")]
    [InlineData("x-amz-acl", "authenticated-read")]
    [InlineData("x-amz-grant-read", $"uri=\"{Everyone}\"")]
    public async Task A_new_store_ignores_a_public_header_and_rejects_an_explicit_public_ACL(string name, string value)
    {
        var bucket = $"/{await fixture.CreateBucketAsync()}-open";
        (await Minio.SendAsync("PUT", bucket, headers: (name, value))).Status.ShouldBe(200);
        (await Minio.SendAsync("PUT", bucket + "/k", "x", headers: (name, value))).Status.ShouldBe(200);
        (
            await Minio.SendAsync(
                "PUT",
                bucket + "/copy",
                headers: [(name, value), ("x-amz-copy-source", bucket + "/k")]
            )
        ).Status.ShouldBe(200);
        (await Minio.SendAsync("POST", bucket + "/big?uploads", headers: (name, value))).Status.ShouldBe(200);
        foreach (var target in new[] { bucket, bucket + "/k", bucket + "/copy" })
        {
            (await Minio.SendAsync("PUT", target + "?acl", headers: (name, value))).Outcome.ShouldBe(
                "501 NotImplemented"
            );
            (await Minio.SendAsync("GET", target + "?acl")).Elements("URI").ShouldBeEmpty();
            (await Minio.SendUnsignedAsync("GET", target)).Status.ShouldBe(403);
            (await Minio.SendAsync("PUT", target + "?acl", headers: ("x-amz-acl", "private"))).Status.ShouldBe(200);
        }
    }

    [Fact]
    public async Task A_public_ACL_document_is_rejected()
    {
        var bucket = await fixture.CreateBucketAsync();
        var acl = $"""
            <AccessControlPolicy><Owner><ID>rootuser</ID></Owner><AccessControlList><Grant>
            <Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="Group"><URI>{Everyone}</URI></Grantee><Permission>READ</Permission>
            </Grant></AccessControlList></AccessControlPolicy>
            """;
        (await Minio.SendAsync("PUT", $"/{bucket}?acl", acl)).Outcome.ShouldBe("501 NotImplemented");
        (await fixture.Aws.SendAsync("PUT", $"/{bucket}?acl", acl)).Outcome.ShouldBe("200");
    }

    [Theory]
    [InlineData("", "", "200")]
    [InlineData("any", "any", "200")]
    [InlineData("any", "other", "400 InvalidArgument")]
    public async Task A_private_ACL_document_can_name_any_owner(string owner, string grantee, string outcome)
    {
        var acl = $"""
            <AccessControlPolicy><Owner><ID>{owner}</ID></Owner><AccessControlList><Grant>
            <Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="CanonicalUser"><ID>{grantee}</ID></Grantee>
            <Permission>FULL_CONTROL</Permission></Grant></AccessControlList></AccessControlPolicy>
            """;
        (await Minio.SendAsync("PUT", $"/{await fixture.CreateBucketAsync()}?acl", acl)).Outcome.ShouldBe(outcome);
    }

    [Fact]
    public async Task A_private_ACL_is_accepted_even_if_ACLs_are_disabled()
    {
        await Minio.SendAsync("PUT", "/enforced", headers: ("x-amz-object-ownership", "BucketOwnerEnforced"));
        (await Minio.SendAsync("PUT", "/enforced?acl", headers: ("x-amz-acl", "private"))).Status.ShouldBe(200);
    }

    [Fact]
    public async Task A_new_store_still_ignores_public_ACLs_after_a_restart()
    {
        using var directory = new TemporaryDirectory();
        for (var start = 0; start < 2; start++)
        {
            await using var server = await StartAsync(directory, "minio");
            await server.SendAsync("PUT", "/box");
            (await server.SendAsync("PUT", "/box/k", "x", headers: ("x-amz-acl", "public-read"))).Status.ShouldBe(200);
            (await server.SendUnsignedAsync("GET", "/box/k")).Status.ShouldBe(403);
        }
    }

    [Theory]
    [InlineData("honor", 200)]
    [InlineData("ignore", 403)]
    public async Task An_existing_store_does_not_start_until_the_operator_chooses(string setting, int status)
    {
        using var directory = new TemporaryDirectory();
        await using (var before = await StartAsync(directory, "aws"))
        {
            await before.SendAsync("PUT", "/box");
            await before.SendAsync("PUT", "/box/old", "x", headers: ("x-amz-acl", "public-read"));
        }

        (await Should.ThrowAsync<ConfigurationException>(() => StartAsync(directory, "minio"))).Message.ShouldContain(
            "'server.public_acls: ignore'"
        );
        await using var server = await StartAsync(directory, "minio", setting);
        await server.SendAsync("PUT", "/box/new", "x", headers: ("x-amz-acl", "public-read"));
        (await server.SendUnsignedAsync("GET", "/box/old")).Status.ShouldBe(status);
        (await server.SendUnsignedAsync("GET", "/box/new")).Status.ShouldBe(status);
        (await server.SendAsync("PUT", "/box/old?acl", headers: ("x-amz-acl", "private"))).Status.ShouldBe(200);
        (await server.SendAsync("GET", "/box/old?acl")).Elements("URI").ShouldBeEmpty();
    }

    [Theory]
    [InlineData("", "public-read", 403)]
    [InlineData("?x-amz-acl=private", "public-read", 403)]
    [InlineData("?x-amz-acl=public-read", "private", 200)]
    public async Task An_unsigned_ACL_header_is_accepted_but_has_no_effect(string query, string unsigned, int status)
    {
        await using var server = await TestServer.StartAsync(options =>
            options.Set("server.compatibility", "minio").Set("server.public_acls", "honor")
        );
        await server.SendAsync("PUT", "/box");
        var request = new TestRequest("PUT", "/box/k" + query, server.Endpoint.Authority);
        new TestSigner(server.AccessKey, server.SecretKey, server.Region).Presign(
            request,
            TimeProvider.System.GetUtcNow()
        );
        (await server.SendAsync(request.With("x-amz-acl", unsigned))).Status.ShouldBe(200);
        (await server.SendUnsignedAsync("GET", "/box/k")).Status.ShouldBe(status);
        (await server.SendAsync(request.With("x-amz-grant-read", $"uri={Everyone}"))).Status.ShouldBe(403);
    }

    internal static Task<TestServer> StartAsync(
        TemporaryDirectory directory,
        string mode,
        string publicAcls = "auto"
    ) =>
        TestServer.StartAsync(options =>
        {
            (options.IsDurable, options.DataDirectory) = (true, directory.Path);
            options.Set("server.compatibility", mode).Set("server.public_acls", publicAcls);
            options.Set("auth.access_key", "rootuser").Set("auth.secret_key", "root-secret-1");
        });
}

using System.Net;

namespace BleepStore.Tests.Transfer.Import;

/// <summary>An import publishes only what the source really serves to anonymous clients.</summary>
public sealed class AnonymousProbeTests(ImportPair pair) : IClassFixture<ImportPair>
{
    private const string Refused = "The source refuses the anonymous access";

    [Theory]
    [InlineData("object ACL")]
    [InlineData("policy")]
    [InlineData("bucket ACL")]
    public async Task What_the_source_refuses_arrives_private(string grant)
    {
        var (bucket, path) = await PublishAsync(grant);

        var dryRun = await pair.ImportAsync(bucket, HttpStatusCode.Forbidden, isDryRun: true);
        var run = await pair.ImportAsync(bucket, HttpStatusCode.Forbidden);

        (await pair.Target.IsPublicAsync(path)).ShouldBeFalse();
        (await pair.Target.SendAsync("GET", $"{bucket}/z/page")).ShouldBe("text");
        run.ShouldBe(dryRun);
        run.Output.ShouldMatch($"{Refused}.*To publish");
        run.Failed.ShouldBe(0, run.Output);
        var verification = await pair.ImportAsync(bucket, HttpStatusCode.Forbidden, verifies: true);
        verification.Failed.ShouldBe(0, verification.Output);
    }

    [Theory]
    [InlineData("object ACL", HttpStatusCode.NotFound)]
    [InlineData("policy", HttpStatusCode.NotFound)]
    [InlineData("bucket ACL", HttpStatusCode.Found)]
    public async Task A_source_can_refuse_with_another_status(string grant, HttpStatusCode status)
    {
        var (bucket, path) = await PublishAsync(grant);

        (await pair.ImportAsync(bucket, status)).Output.ShouldContain(Refused);

        (await pair.Target.IsPublicAsync(path)).ShouldBeFalse();
    }

    [Theory]
    [InlineData("object ACL", null)]
    [InlineData("policy", null)]
    [InlineData("bucket ACL", null)]
    [InlineData("object ACL", HttpStatusCode.NotImplemented)]
    [InlineData("policy", HttpStatusCode.NotImplemented)]
    public async Task The_settings_decide_if_the_source_serves_the_request_or_gives_no_answer(
        string grant,
        HttpStatusCode? status
    )
    {
        var (bucket, path) = await PublishAsync(grant);

        var (output, failed) = await pair.ImportAsync(bucket, status);

        (await pair.Target.IsPublicAsync(path)).ShouldBeTrue();
        output.Contains("did not answer", StringComparison.Ordinal).ShouldBe(status is not null, output);
        failed.ShouldBe(0, output);
    }

    [Theory]
    [InlineData("object ACL")]
    [InlineData("policy")]
    public async Task A_later_run_closes_what_an_earlier_one_published(string grant)
    {
        var (bucket, path) = await PublishAsync(grant);
        await pair.ImportAsync(bucket);

        await pair.ImportAsync(bucket, HttpStatusCode.Forbidden);

        (await pair.Target.IsPublicAsync(path)).ShouldBeFalse();
    }

    [Theory]
    [InlineData("/page", "authenticated-read", "AuthenticatedUsers")]
    [InlineData("", "authenticated-read", "AuthenticatedUsers")]
    [InlineData("", "public-read-write", ">WRITE<")]
    public async Task A_grant_that_no_read_can_test_is_copied_only_from_BleepStore_or_on_request(
        string key,
        string acl,
        string grant
    )
    {
        var bucket = await pair.CreateBucketAsync();
        var path = $"{bucket}{key}?acl";
        await pair.Source.SendAsync("PUT", $"{bucket}/page", "text");
        await pair.Source.SendAsync("PUT", path, body: null, ("x-amz-acl", acl));

        var (output, failed) = await pair.ImportAsync(bucket, isForeign: true);

        (await pair.Target.SendAsync("GET", path)).ShouldNotBeNull().ShouldNotContain(grant);
        output.ShouldContain($"--accept-differences {bucket}");
        failed.ShouldBe(0, output);
        var verification = await pair.ImportAsync(bucket, verifies: true, isForeign: true);
        verification.Failed.ShouldBe(0, verification.Output);
        await pair.ImportAsync(bucket, isForeign: true, accepts: true);
        (await pair.Target.SendAsync("GET", path)).ShouldNotBeNull().ShouldContain(grant);
        await pair.ImportAsync(bucket);
        (await pair.Target.SendAsync("GET", path)).ShouldNotBeNull().ShouldContain(grant);
    }

    [Fact]
    public async Task A_refusal_does_not_remove_a_conditional_statement()
    {
        var (bucket, _) = await PublishAsync(
            "policy",
            ""","Condition":{"StringLike":{"aws:Referer":"https://example.com/*"}}"""
        );

        (await pair.ImportAsync(bucket)).Output.ShouldNotContain(Refused);

        (await pair.Target.SendAsync("GET", $"{bucket}?policy")).ShouldNotBeNull().ShouldContain("aws:Referer");
    }

    [Fact]
    public async Task Public_access_that_no_setting_shows_is_reported_as_lost()
    {
        var bucket = await pair.CreateBucketAsync();
        await pair.Source.SendAsync("PUT", $"{bucket}/page", "text");
        (await pair.ImportAsync(bucket)).Output.ShouldBeEmpty();

        (await pair.ImportAsync(bucket, HttpStatusCode.OK)).Output.ShouldMatch(
            "serves objects such as page.*bucket public add"
        );

        (await pair.Target.IsPublicAsync($"{bucket}/page")).ShouldBeFalse();
    }

    /// <summary>Returns a bucket whose public objects follow many private ones, and a path that is public at the source.</summary>
    private async Task<(string Bucket, string Path)> PublishAsync(string grant, string condition = "")
    {
        var bucket = await pair.CreateBucketAsync();
        (string, string)[] acl = grant == "object ACL" ? [("x-amz-acl", "public-read")] : [];
        foreach (var letter in "abcdefghijklmnopq")
        {
            await pair.Source.SendAsync("PUT", $"{bucket}/{letter}", "text");
            await pair.Source.SendAsync("PUT", $"{bucket}/z/{letter}", "text", acl);
        }

        await pair.Source.SendAsync("PUT", $"{bucket}/z/page", "text", acl);
        if (grant == "bucket ACL")
        {
            await pair.Source.SendAsync("PUT", $"{bucket}?acl", body: null, ("x-amz-acl", "public-read"));
            return (bucket, bucket);
        }

        if (grant == "policy")
        {
            var policy =
                $$"""{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::{{bucket}}/z/*"{{condition}} }]}""";
            await pair.Source.SendAsync("PUT", $"{bucket}?policy", policy);
        }

        return (bucket, $"{bucket}/z/page");
    }
}

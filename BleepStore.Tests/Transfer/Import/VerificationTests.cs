using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Tests.Support.Servers;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace BleepStore.Tests.Transfer.Import;

/// <summary><c>import --verify</c> passes for intact data, and fails for lost data.</summary>
public sealed class VerificationTests(ImportFixture fixture) : IClassFixture<ImportFixture>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("unversioned", "1 version compared (1 B), 0 differences, 1 expired by lifecycle rules")]
    [InlineData("enabled", "2 versions compared (2 B), 0 differences")]
    [InlineData("suspended", "1 version compared (1 B), 0 differences, 1 expired by lifecycle rules")]
    public async Task An_expiration_is_no_difference_but_a_loss_is(string bucket, string totals)
    {
        await using var source = await TestServer.StartAsync(options =>
            options.Set("lifecycle.enabled", "false").Set("server.buckets", bucket)
        );
        if (bucket != "unversioned")
        {
            var status = bucket == "enabled" ? VersionStatus.Enabled : VersionStatus.Suspended;
            await source.Client.PutBucketVersioningAsync(
                new PutBucketVersioningRequest
                {
                    BucketName = bucket,
                    VersioningConfig = new() { Status = status },
                },
                Token
            );
        }

        await ImportFixture.PutAsync(source.Client, bucket, "logs/due", "x");
        var id = await ImportFixture.PutAsync(source.Client, bucket, "kept", "x");
        var rule = new LifecycleRule
        {
            Id = "old",
            Status = LifecycleRuleStatus.Enabled,
            Filter = new() { LifecycleFilterPredicate = new LifecyclePrefixPredicate { Prefix = "logs/" } },
            Expiration = new() { Date = new DateTime(2020, 1, 1, 0, 0, 0, DateTimeKind.Utc) },
        };
        await source.Client.PutLifecycleConfigurationAsync(bucket, new() { Rules = [rule] }, Token);
        await RunAsync(0);
        await fixture.Target.RunJobAsync("lifecycle_processing");
        (await ImportFixture.ListAsync(fixture.Target.Client, bucket)).ShouldBe(["kept"]);

        (await RunAsync(0, "--verify")).ShouldContain(totals + "\n");

        await fixture.Target.Client.DeleteObjectAsync(bucket, "kept", id ?? "null", Token);
        (await RunAsync(1, "--verify")).ShouldContain("It is missing from the target.");

        Task<string> RunAsync(int exitCode, params string[] options) =>
            ImportFixture.RunAsync(
                exitCode,
                ImportFixture.CreateEnvironment(source.AccessKey, source.SecretKey, fixture.Target),
                source.Endpoint,
                fixture.Target.Endpoint,
                ["s3://" + bucket, .. options]
            );
    }

    [Theory]
    [InlineData("other-checksum", "x-amz-checksum-sha1", "EfatjsUqKYSrqv18O1FlA3hcIHI=", 0)]
    [InlineData("same-checksum", "x-amz-checksum-crc32", "AAAAAA==", 1)]
    public async Task Only_checksums_of_the_same_kind_are_compared(
        string bucket,
        string header,
        string value,
        int exitCode
    )
    {
        var headers = new Dictionary<string, string> { ["x-amz-checksum-crc32"] = "jNwWgw==" };
        await using var server = await StartSourceAsync(bucket, headers, static () => Task.CompletedTask);
        await RunAsync(0, server, bucket);

        headers.Clear();
        headers[header] = value;

        await RunAsync(exitCode, server, bucket, "--verify");
    }

    [Fact]
    public async Task A_version_that_disappears_after_the_listing_is_missing()
    {
        const string bucket = "vanishing";
        var deletes = false;
        await using var server = await StartSourceAsync(bucket, [], () =>
            deletes ? fixture.Target.Client.DeleteObjectAsync(bucket, "key", Token) : Task.CompletedTask
        );
        await RunAsync(0, server, bucket);

        deletes = true;

        (await RunAsync(1, server, bucket, "--verify")).ShouldContain("vanishing/key: It is missing from the target.");
    }

    /// <summary>Serves one object. The callback runs when the import lists a whole page, after it has listed the target.</summary>
    private static async Task<WebApplication> StartSourceAsync(
        string bucket,
        Dictionary<string, string> headers,
        Func<Task> onListing
    )
    {
        const string eTag = "9dd4e461268c8034f5c8564e155c67a6";
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        var server = builder.Build();
        server.Run(async context =>
        {
            var response = context.Response;
            if (context.Request.Query.ContainsKey("list-type"))
            {
                if (context.Request.Query["max-keys"] == "1000")
                    await onListing();
                await response.WriteAsync(
                    "<ListBucketResult><Contents><Key>key</Key><LastModified>2024-05-06T07:08:09Z</LastModified>"
                        + $"<ETag>{eTag}</ETag><Size>1</Size></Contents></ListBucketResult>",
                    Token
                );
            }
            else if (context.Request.Path == $"/{bucket}/key" && context.Request.Query.Keys.All(name => name == "x-id"))
            {
                response.Headers.ETag = eTag;
                response.ContentLength = 1;
                foreach (var (name, value) in headers)
                    response.Headers[name] = value;
                await response.WriteAsync("x", Token);
            }
            else
            {
                response.StatusCode = 501;
            }
        });
        await server.StartAsync(Token);
        return server;
    }

    private Task<string> RunAsync(int exitCode, WebApplication source, string bucket, params string[] options) =>
        ImportFixture.RunAsync(
            exitCode,
            ImportFixture.CreateEnvironment("any", "any", fixture.Target),
            new Uri(source.Urls.First()),
            fixture.Target.Endpoint,
            ["s3://" + bucket, .. options]
        );
}

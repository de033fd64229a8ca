using System.Net;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Metadata;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Servers;
using BleepStore.Tests.Transfer.Replication;
using BleepStore.Transfer.Import;
using BleepStore.Transfer.Remote;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.Transfer.Import.ImportFixture;

namespace BleepStore.Tests.Transfer.Import;

/// <summary>Tests what a first import preserves, and how it reports the rest.</summary>
public sealed class BucketImportTests(ImportFixture fixture) : IClassFixture<ImportFixture>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private AmazonS3Client Source => fixture.Source.Client;

    private AmazonS3Client Target => fixture.Target.Client;

    [Fact]
    [Part(Parts.Slow)]
    public async Task Every_version_and_setting_is_preserved()
    {
        await SampleBuckets.FillAsync(Source, "alias/aws/s3");
        await PutAsync(Source, "plain", "acl", "public", put =>
            (put.CannedACL, put.WebsiteRedirectLocation) = (S3CannedACL.PublicRead, "/elsewhere")
        );
        await Source.PutBucketWebsiteAsync(
            "history",
            new WebsiteConfiguration { IndexDocumentSuffix = "index.html" },
            Token
        );
        await Source.PutCORSConfigurationAsync(
            "history",
            new CORSConfiguration
            {
                Rules = [new CORSRule { AllowedMethods = ["GET"], AllowedOrigins = ["https://example.com"] }],
            },
            Token
        );
        await Source.PutPublicAccessBlockAsync(
            new()
            {
                BucketName = "history",
                PublicAccessBlockConfiguration = new() { BlockPublicPolicy = true },
            },
            Token
        );

        foreach (var bucket in SampleBuckets.Names)
        {
            await fixture.RunAsync(0, bucket);
            await fixture.ShouldBeEqualAsync(bucket);
            (await fixture.RunAsync(0, bucket)).ShouldContain("import: 0 versions copied");
            await fixture.RunAsync(0, bucket, "--verify");
        }
    }

    [Fact]
    public async Task Keys_and_headers_that_clients_would_normalize_are_copied_exactly()
    {
        string[] keys = [" ", "../up", "./dot", "/leading", "Icon\r", "a/../b", "control\u0001", "two//slashes"];
        await Source.PutBucketAsync("odd", Token);
        using var handler = new SocketsHttpHandler();
        using var endpoint = Connect(fixture.Source, fixture.Source.AccessKey, fixture.Source.SecretKey, handler);
        foreach (var key in keys)
        {
            using var content = new ByteArrayContent([1]);
            content.Headers.TryAddWithoutValidation("Content-Type", "jpg");
            content.Headers.TryAddWithoutValidation("Expires", "never");
            await endpoint.ReadAsync(new S3Call(HttpMethod.Put, "odd", key) { Content = content }, Token);
        }

        await fixture.RunAsync(0, "odd");

        var metadata = fixture.Target.Services.GetRequiredService<IMetadataStore>();
        var copies = (
            await metadata.ListObjectsAsync(
                (await metadata.FindBucketAsync("odd", Token))!.BucketId,
                new("", "", null, 100),
                Token
            )
        ).Objects;
        copies.Select(copy => copy.Key).ShouldBe(keys);
        copies.ShouldAllBe(copy => copy.Headers.ContentType == "jpg" && copy.Headers.Expires == "never");
    }

    [Fact]
    public async Task What_cannot_be_preserved_is_listed_and_stops_nothing_else()
    {
        await Source.PutBucketAsync("losses", Token);
        await ExpireAsync(Source, "losses");
        await PutAsync(Source, "losses", "customer-key", "secret", put =>
            (put.ServerSideEncryptionCustomerMethod, put.ServerSideEncryptionCustomerProvidedKey) = (
                ServerSideEncryptionCustomerMethod.AES256,
                Convert.ToBase64String(new byte[32])
            )
        );
        await PutAsync(Source, "losses", "kms", "secret", put =>
            put.ServerSideEncryptionMethod = ServerSideEncryptionMethod.AWSKMS
        );
        await PutAsync(Source, "losses", "shared", "data", put => put.Grants = [
                new S3Grant
                {
                    Grantee = new S3Grantee { CanonicalUser = "guest" },
                    Permission = S3Permission.READ,
                },
            ]);

        for (var run = 0; run < 2; run++)
        {
            var output = await fixture.RunAsync(1, "losses", "--accept-differences", "losses");
            foreach (
                var expected in new[]
                {
                    "not copied: losses/customer-key",
                    "SSE-C",
                    "no KMS key source-only",
                    "grant to guest was dropped",
                    "lifecycle rules",
                }
            )
            {
                output.ShouldContain(expected);
            }
        }

        (await ListAsync(Target, "losses")).ShouldBe(["kms", "shared"]);
        (await Target.GetObjectMetadataAsync("losses", "kms", Token)).ServerSideEncryptionMethod.ShouldBe(
            ServerSideEncryptionMethod.AWSKMS
        );
        (await BucketDump.ReadSettingsAsync(Target, "losses")).ShouldContain("lifecycle: ");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Parts_whose_numbers_have_gaps_keep_their_boundaries()
    {
        await Source.PutBucketAsync("gaps", Token);
        await PutPartsAsync(Source, new() { BucketName = "gaps", Key = "plain" }, lastNumber: 5);
        var encrypted = new InitiateMultipartUploadRequest
        {
            BucketName = "gaps",
            Key = "encrypted",
            ServerSideEncryptionMethod = ServerSideEncryptionMethod.AES256,
        };
        await PutPartsAsync(Source, encrypted, lastNumber: 3);

        await fixture.RunAsync(0, "gaps");

        await fixture.ShouldBeEqualAsync("gaps");
    }

    [Fact]
    public async Task A_bucket_with_other_data_does_not_get_the_policy_or_lifecycle_rules_of_the_source()
    {
        await Source.PutBucketAsync("site", Token);
        await PutAsync(Source, "site", "logs/a", "a");
        await PutAsync(Source, "site", "other", "b");
        await PublishAsync(Source, "site");
        await ExpireAsync(Source, "site");
        await Target.PutBucketAsync("archive", Token);
        await PutAsync(Target, "archive", "public/contract", "private");

        (await fixture.RunAsync(1, "site/logs/", "--to", "archive")).ShouldContain("holds other data");

        (await ListAsync(Target, "archive")).ShouldBe(["logs/a", "public/contract"]);
        (await fixture.Target.CreateHttpClient().GetAsync("archive/public/contract", Token)).StatusCode.ShouldBe(
            HttpStatusCode.Forbidden
        );
        (await BucketDump.ReadAsync(Target, "archive")).ShouldContain("lifecycle: ");
    }

    [Fact]
    public async Task Private_data_is_not_imported_into_a_public_bucket()
    {
        await Source.PutBucketAsync("private", Token);
        await PutAsync(Source, "private", "public/secret", "secret");
        await Target.PutBucketAsync("private", Token);
        await PublishAsync(Target, "private");

        (await fixture.RunAsync(1, "private")).ShouldContain("policy is public");

        (await ListAsync(Target, "private")).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_public_acl_is_dropped_if_the_Deny_that_neutralized_it_is_not_preserved()
    {
        await Source.PutBucketAsync("blocked", Token);
        await PutAsync(Source, "blocked", "secret", "secret", put => put.CannedACL = S3CannedACL.PublicRead);
        const string policy = """
            {"Statement":{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::blocked/*",
            "Condition":{"StringEquals":{"aws:PrincipalType":"Anonymous"}}}}
            """;
        await Source.PutBucketPolicyAsync("blocked", policy, Token);
        await Target.PutBucketAsync("blocked", Token);
        await PutAsync(Target, "blocked", "local", "local");

        (await fixture.RunAsync(1, "blocked", "--accept-differences", "blocked")).ShouldContain(
            "Public ACL grants were dropped"
        );

        (await fixture.Target.CreateHttpClient().GetAsync("blocked/secret", Token)).StatusCode.ShouldBe(
            HttpStatusCode.Forbidden
        );
    }

    [Fact]
    public async Task A_dry_run_or_a_wrong_secret_writes_nothing()
    {
        await Source.PutBucketAsync("untouched", Token);
        await PutAsync(Source, "untouched", "key", "data");

        (await fixture.RunAsync(0, "untouched", "--dry-run")).ShouldContain("import: 1 version would be copied");
        var environment = CreateEnvironment(fixture.Source.AccessKey, "mistyped", fixture.Target);
        (
            await RunAsync(1, environment, fixture.Source.Endpoint, fixture.Target.Endpoint, "s3://untouched")
        ).ShouldContain("SignatureDoesNotMatch");

        (
            await fixture.Target.Services.GetRequiredService<IMetadataStore>().FindBucketAsync("untouched", Token)
        ).ShouldBeNull();
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Throttling_and_broken_connections_are_retried()
    {
        await Source.PutBucketAsync("flaky", Token);
        await PutAsync(Source, "flaky", "key", new string('x', 600_000));
        await using var source = new FaultProxy(fixture.Source.Endpoint);
        await using var target = new FaultProxy(fixture.Target.Endpoint);
        source.BeBusy(2);
        source.CutResponseAfter(300_000);
        target.CutRequestAfter(400_000);

        await RunAsync(
            0,
            CreateEnvironment(fixture.Source.AccessKey, fixture.Source.SecretKey, fixture.Target),
            source.Endpoint,
            target.Endpoint,
            "s3://flaky"
        );

        (source.Cuts, target.Cuts).ShouldBe((1, 1));
        await fixture.ShouldBeEqualAsync("flaky");
    }

    [Fact]
    public async Task Only_the_root_credentials_can_import()
    {
        await fixture.Source.CreateClient("guest", "guest-secret").PutBucketAsync("guests", Token);
        using var handler = new SocketsHttpHandler();
        using var endpoint = Connect(fixture.Source, "guest", "guest-secret", handler);
        var bucket = new TargetBucket(endpoint, "guests");

        (
            await Should.ThrowAsync<S3CallException>(async () => await bucket.ListAsync("", 1, Token).AnyAsync(Token))
        ).Code.ShouldBe("AccessDenied");
    }

    [Fact]
    public async Task A_verification_reports_replication_rules_once_if_both_sides_have_them()
    {
        foreach (var server in (TestServer[])[fixture.Source, fixture.Target])
        {
            foreach (var bucket in (string[])["ruled", "ruled-copy"])
            {
                await server.Client.PutBucketAsync(bucket, Token);
                await MinioServer.SetVersioningAsync(server.Client, bucket, VersionStatus.Enabled);
            }

            var rules = ReplicationSource.Document(ReplicationSource.Rule("ruled-copy"));
            (await new QueryClient(server).S3Async("PUT", "/ruled?replication", rules)).ShouldBe((200, null));
        }

        var output = await fixture.RunAsync(1, "ruled", "--verify");

        output
            .Split('\n')
            .Where(line => line.Contains("replication:", StringComparison.Ordinal))
            .ShouldHaveSingleItem();
    }

    [Theory]
    [InlineData("--verify", "--delete")]
    [InlineData("--parallel", "0")]
    [InlineData("--all", "--dry-run")]
    public Task Conflicting_options_are_a_usage_error(string first, string second) =>
        fixture.RunAsync(2, "any", first, second);

    private static S3Endpoint Connect(TestServer server, string key, string secret, HttpMessageHandler handler) =>
        new(
            "The server",
            _ => server.Endpoint,
            server.Region,
            new BasicAWSCredentials(key, secret),
            handler,
            TimeProvider.System
        );
}

using System.Text;
using System.Text.RegularExpressions;
using BleepStore.Maintenance.AccessLogs;
using BleepStore.Maintenance.Lifecycle;
using BleepStore.S3.Pipeline;
using BleepStore.S3.Rules.AccessLogs;
using BleepStore.Tests.S3.BucketConfigurations;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Maintenance.AccessLogs;

/// <summary>Server access logs, which are delivered as objects to a target bucket.</summary>
public sealed partial class AccessLogTests : IAsyncLifetime
{
    private const int Fields = 26;

    private S3TestHost _host = null!;

    public async ValueTask InitializeAsync() =>
        _host = await S3TestHost.StartAsync(configure: services =>
            services
                .AddSingleton(new AccessLogSettings(TimeSpan.FromHours(1)))
                .AddSingleton(new S3RequestParser(["s3.test"], "web.test"))
        );

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    [Fact]
    public async Task A_batch_delete_has_a_line_for_each_key()
    {
        var (bucket, target) = await CreateAsync("<TargetPrefix>logs/</TargetPrefix>");
        var body =
            "<Delete><Quiet>true</Quiet><Object><Key>a b</Key></Object><Object><Key>c</Key></Object></Delete>"u8.ToArray();
        await bucket.SendAsync(
            "POST",
            null,
            "delete",
            body,
            ("Content-MD5", Convert.ToBase64String(Convert.FromHexString(TestBucket.Md5(body))))
        );
        await bucket.GetAsync("absent");

        (await DeliveredAsync(target, 1))
            .Where(line => line[6] == "BATCH.DELETE.OBJECT")
            .Select(line => $"{line[4]} {line[7]}")
            .ShouldBe(["bleepstore a%20b", "bleepstore c"]);
    }

    [Fact]
    public async Task A_copy_has_a_line_in_the_log_of_its_source_even_if_it_is_denied()
    {
        var (bucket, target) = await CreateAsync("<TargetPrefix/>");
        await bucket.PutAsync("source", "content");
        var other = await TestBucket.CreateAsync(_host);
        var stranger = await TestBucket.CreateAsync(_host, S3TestHost.Alice);
        var source = ("x-amz-copy-source", $"{bucket.Name}/source");
        var upload = await other.CreateUploadAsync("large");

        await other.SendAsync("PUT", "copy", "", null, source);
        await other.SendAsync("PUT", "large", $"partNumber=1&uploadId={upload}", null, source);
        await stranger.SendAsync(stranger.Request("PUT", "stolen").With(source.Item1, source.Item2), S3TestHost.Alice);

        var reads = (await DeliveredAsync(target, 1)).FindAll(line =>
            line[6].EndsWith("_GET", StringComparison.Ordinal)
        );
        reads.ShouldAllBe(line => line.Length == Fields && line[1] == bucket.Name && line[8] == "\"-\"");
        reads
            .Select(line => $"{line[4]} {line[6]} {line[7]} {line[9]}")
            .ShouldBe([
                "bleepstore REST.COPY.OBJECT_GET source 200",
                "bleepstore REST.COPY.PART_GET source 200",
                "alice REST.COPY.OBJECT_GET source 403",
            ]);
    }

    [Theory]
    [InlineData(false, "S3.EXPIRE.OBJECT")]
    [InlineData(true, "S3.CREATE.DELETEMARKER")]
    public async Task A_lifecycle_deletion_has_a_line(bool isVersioned, string operation)
    {
        var (bucket, target) = await CreateAsync("<TargetPrefix/>");
        if (isVersioned)
        {
            await bucket.SetVersioningAsync("Enabled");
        }

        await bucket.PutAsync("old key", "content");
        var stored = await bucket.PutDocumentAsync(
            "lifecycle",
            "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/>"
                + "<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>"
        );
        stored.Status.ShouldBe(200);
        var worker = _host.Services.GetRequiredService<LifecycleWorker>();
        await TestTimeout.UntilAsync(async () => !await worker.RunBatchAsync(TestContext.Current.CancellationToken));

        var line = (await DeliveredAsync(target, 1)).Single(line => line[4] == "AmazonS3");
        (line.Length, line[6], line[7], line[12]).ShouldBe((Fields, operation, "old%20key", "7"));
    }

    [Fact]
    public async Task Only_requests_that_depend_on_an_ACL_are_marked()
    {
        var (bucket, target) = await CreateAsync("<TargetPrefix/>");
        await bucket.PutDocumentAsync(
            "policy",
            $$"""{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::{{bucket.Name}}/both"}]}"""
        );
        await bucket.PutAsync("plain", "content", ("x-amz-acl", "bucket-owner-full-control"));
        await bucket.PutAsync("acl", "content", ("x-amz-acl", "public-read"));
        await bucket.PutAsync("both", "content", ("x-amz-acl", "public-read"));
        await bucket.GetAsync("acl");
        foreach (var key in (string[])["plain", "acl", "both"])
        {
            await bucket.SendAsItIsAsync(bucket.Request("GET", key));
        }

        (await DeliveredAsync(target, 1))
            .Where(line => line[25] == "Yes")
            .Select(line => $"{line[4]} {line[6]} {line[7]}")
            .ShouldBe(["bleepstore REST.PUT.OBJECT acl", "bleepstore REST.PUT.OBJECT both", "- REST.GET.OBJECT acl"]);
    }

    [Theory]
    [InlineData("/moved", "301")]
    [InlineData("/docs", "302")]
    [InlineData("/absent", "403")]
    public async Task A_website_redirect_or_error_document_that_depends_on_an_ACL_is_marked(string path, string status)
    {
        var (bucket, target) = await CreateAsync("<TargetPrefix/>");
        await bucket.PutDocumentAsync(
            "website",
            "<WebsiteConfiguration><IndexDocument><Suffix>index.html</Suffix></IndexDocument>"
                + "<ErrorDocument><Key>error.html</Key></ErrorDocument></WebsiteConfiguration>"
        );
        var acl = ("x-amz-acl", "public-read");
        await bucket.PutAsync("moved", "content", acl, ("x-amz-website-redirect-location", "/docs/"));
        await bucket.PutAsync("docs/index.html", "content", acl);
        await bucket.PutAsync("error.html", "content", acl);

        await bucket.SendAsItIsAsync(new TestRequest("GET", path, $"{bucket.Name}.web.test"));

        var visit = (await DeliveredAsync(target, 1)).Single(line => line[4] == "-");
        (visit[9], visit[25]).ShouldBe((status, "Yes"));
    }

    [Fact]
    public async Task Each_side_of_a_copy_is_marked_only_for_its_own_ACL()
    {
        var (bucket, target) = await CreateAsync("<TargetPrefix/>");
        var stranger = await TestBucket.CreateAsync(_host, S3TestHost.Alice);
        var acl = ("x-amz-acl", "public-read");
        var shared = stranger.Request("PUT", "shared").With(acl.Item1, acl.Item2).WithBody("content");
        await stranger.SendAsync(shared, S3TestHost.Alice);
        await bucket.PutAsync("private", "content");
        await bucket.PutAsync("public", "content", acl);

        await bucket.CopyAsync("private", "published", acl);
        await bucket.SendAsync("PUT", "fetched", "", null, ("x-amz-copy-source", $"{stranger.Name}/shared"));
        var taken = stranger.Request("PUT", "taken").With("x-amz-copy-source", $"{bucket.Name}/public");
        await stranger.SendAsync(taken, S3TestHost.Alice);

        (await DeliveredAsync(target, 1))
            .Where(line => line[6].StartsWith("REST.COPY.", StringComparison.Ordinal))
            .Select(line => $"{line[7]} {line[9]} {line[25]}")
            .ShouldBe(["published 200 Yes", "private 200 -", "fetched 200 -", "public 200 Yes"]);
    }

    [Theory]
    [InlineData(false, 200)]
    [InlineData(true, 403)]
    public async Task A_target_grant_is_public_only_if_the_target_accepts_public_ACLs(bool isBlocked, int status)
    {
        var (_, target) = await CreateAsync(
            "<TargetPrefix/><TargetGrants><Grant><Grantee><URI>http://acs.amazonaws.com/groups/global/AllUsers</URI></Grantee>"
                + "<Permission>READ</Permission></Grant></TargetGrants>"
        );
        await target.PutDocumentAsync(
            "publicAccessBlock",
            $"<PublicAccessBlockConfiguration><BlockPublicAcls>{(isBlocked ? "true" : "false")}</BlockPublicAcls></PublicAccessBlockConfiguration>"
        );
        await DeliveredAsync(target, 1);

        var key = (await KeysAsync(target)).ShouldHaveSingleItem();
        (await target.SendAsItIsAsync(target.Request("GET", key))).Status.ShouldBe(status);
    }

    [Fact]
    public async Task Each_request_is_one_line_in_the_format_of_S3()
    {
        var (bucket, target) = await CreateAsync("<TargetPrefix>logs/</TargetPrefix>");
        await bucket.PutAsync(
            "dir/a key",
            "content",
            ("User-Agent", "agent/1 (test)"),
            ("Referer", "http://page.example/")
        );
        var got = await bucket.GetAsync("dir/a key", ("Range", "bytes=0-2"));
        await bucket.GetAsync("absent");
        await bucket.SendAsItIsAsync(bucket.Request("GET", "dir/a key"));
        var lines = await DeliveredAsync(target, 1);

        lines.Count.ShouldBe(5);
        foreach (var line in lines)
        {
            line.Length.ShouldBe(Fields, string.Join(' ', line));
            line[..2].ShouldBe(["bleepstore", bucket.Name]);
            TimePattern().IsMatch(line[2]).ShouldBeTrue(line[2]);
            line[3].ShouldBe("127.0.0.1");
        }

        var put = lines.Single(line => line[6] == "REST.PUT.OBJECT");
        put[4..8].ShouldBe(["bleepstore", put[5], "REST.PUT.OBJECT", "dir/a%20key"]);
        put[8].ShouldBe($"\"PUT /{bucket.Name}/dir/a%20key HTTP/1.1\"");
        put[9..13].ShouldBe(["200", "-", "-", "7"]);
        put[15..17].ShouldBe(["\"http://page.example/\"", "\"agent/1 (test)\""]);
        put[19..22].ShouldBe(["SigV4", "-", "AuthHeader"]);
        put[22].ShouldBe(_host.Endpoint.Authority);
        var gets = lines.Where(line => line[6] == "REST.GET.OBJECT").ToList();
        gets[0][9..13].ShouldBe(["206", "-", "3", "7"]);
        gets[0][5].ShouldBe(got.Header("x-amz-request-id"));
        gets[0][18].ShouldBe(got.Header("x-amz-id-2"));
        gets[1][9..11].ShouldBe(["404", "NoSuchKey"]);
        gets[2][4].ShouldBe("-", "an anonymous request must have no requester");
        gets[2][9..11].ShouldBe(["403", "AccessDenied"]);
        gets[2][19..22].ShouldBe(["-", "-", "-"]);
        lines.ShouldContain(line => line[6] == "REST.PUT.LOGGING_STATUS" || line[6] == "REST.GET.LOGGING_STATUS");
    }

    [Fact]
    public async Task Client_input_cannot_inject_fields_and_secrets_are_not_logged()
    {
        var (bucket, target) = await CreateAsync("<TargetPrefix/>");
        await bucket.GetAsync("a\" 200 - \"b", ("User-Agent", "x\" 200 - \"y\\"));
        await bucket.GetAsync("image", ("Referer", "http://host/page?X-Amz-Signature=c2VjcmV0"));
        var presigned = bucket.Request("GET", "key", "X-Amz-Security-Token=");
        TestBucket.Signer().Presign(presigned, TimeProvider.System.GetUtcNow());
        await bucket.SendAsItIsAsync(presigned);
        var signed = bucket.Request(
            "GET",
            "key",
            "X-Amz-Server-Side-Encryption-Customer-Key=c2VjcmV0&x-amz-copy-source-server-side-encryption-customer-key=c2VjcmV0"
        );
        TestBucket.Signer().Presign(signed, TimeProvider.System.GetUtcNow());
        await bucket.SendAsItIsAsync(signed);
        await bucket.SendAsItIsAsync(
            bucket.Request("GET", "key", "x-amz-server-side-encryption-customer%2Dkey=c2VjcmV0")
        );
        var lines = await DeliveredAsync(target, 1);
        lines.ShouldAllBe(line => line.Length == Fields);
        lines.ShouldAllBe(line => !line[8].Contains("c2VjcmV0", StringComparison.Ordinal));
        lines.ShouldContain(
            line => line[8].Contains("customer%2Dkey=REDACTED", StringComparison.Ordinal),
            string.Join('\n', lines.Select(line => line[8]))
        );
        lines.ShouldContain(line => line[16] == "\"x%22 200 - %22y\\\"");
        lines.ShouldContain(line => line[15] == "\"http://host/page?X-Amz-Signature=REDACTED\"");
        var query = lines.Single(line => line[21] == "QueryString");
        query[8].ShouldContain("X-Amz-Signature=REDACTED");
        query[8].ShouldContain("X-Amz-Credential=");
        query[8].ShouldContain("X-Amz-Server-Side-Encryption-Customer-Key=REDACTED");
        query[8].ShouldNotContain("c2VjcmV0");
    }

    [Fact]
    public async Task A_request_that_fails_authentication_is_logged_without_a_requester()
    {
        var (bucket, target) = await CreateAsync("<TargetPrefix/>");
        await bucket.SendAsync(
            bucket.Request("GET", "forged"),
            S3TestHost.Alice with
            {
                Secret = "not-the-secret-of-alice",
            }
        );
        await bucket.SendAsync(bucket.Request("GET", "unknown"), S3TestHost.Alice with { AccessKey = "not-a-key" });
        await bucket.SendAsync("DELETE", "odd", "acl", null);
        await bucket.SendAsync("GET", "both", "acl&tagging", null);
        var lines = await DeliveredAsync(target, 1);

        string[] Seen(string key) =>
            lines.Single(line => line[7] == key) is var line ? [line[4], line[6], line[9], line[10]] : [];
        Seen("forged").ShouldBe(["-", "REST.GET.OBJECT", "403", "SignatureDoesNotMatch"]);
        Seen("unknown").ShouldBe(["-", "REST.GET.OBJECT", "403", "InvalidAccessKeyId"]);
        Seen("odd").ShouldBe(["bleepstore", "REST.DELETE.ACL", "405", "MethodNotAllowed"]);
        Seen("both").ShouldBe(["-", "REST.GET.OBJECT", "400", "InvalidArgument"]);
    }

    [Theory]
    [InlineData("GET", null, "", "REST.GET.BUCKET")]
    [InlineData("GET", null, "versions", "REST.GET.BUCKETVERSIONS")]
    [InlineData("GET", null, "uploads", "REST.GET.UPLOADS")]
    [InlineData("GET", null, "tagging", "REST.GET.TAGGING")]
    [InlineData("GET", "key", "tagging", "REST.GET.OBJECT_TAGGING")]
    [InlineData("GET", null, "policy", "REST.GET.BUCKETPOLICY")]
    [InlineData("DELETE", null, "replication", "REST.DELETE.REPLICATION")]
    [InlineData("DELETE", null, "analytics&id=1", "REST.DELETE.ANALYTICS")]
    [InlineData("GET", "key", "acl", "REST.GET.ACL")]
    [InlineData("HEAD", "key", "", "REST.HEAD.OBJECT")]
    [InlineData("DELETE", "key", "", "REST.DELETE.OBJECT")]
    [InlineData("POST", "key", "uploads", "REST.POST.UPLOADS")]
    [InlineData("POST", "key", "uploadId=1", "REST.POST.UPLOAD")]
    [InlineData("PUT", "key", "partNumber=1&uploadId=1", "REST.PUT.PART")]
    public async Task Operation_names_match_those_in_S3_access_logs(
        string method,
        string? key,
        string query,
        string name
    )
    {
        var (bucket, target) = await CreateAsync("<TargetPrefix/>");
        await bucket.SendAsync(method, key, query, null);
        (await DeliveredAsync(target, 1)).ShouldContain(line => line[6] == name);
    }

    [Fact]
    public async Task Log_objects_are_named_as_the_configuration_says_and_belong_to_the_owner()
    {
        var grants =
            "<TargetGrants><Grant><Grantee><ID>alice</ID></Grantee><Permission>READ</Permission></Grant></TargetGrants>";
        var (bucket, target) = await CreateAsync(
            "<TargetPrefix>p-</TargetPrefix>"
                + grants
                + "<TargetObjectKeyFormat><PartitionedPrefix><PartitionDateSource>EventTime</PartitionDateSource></PartitionedPrefix></TargetObjectKeyFormat>"
        );
        await target.PutDocumentAsync(
            "encryption",
            "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>"
        );
        await bucket.GetAsync("key");
        await DeliveredAsync(target, 1);
        var key = (await KeysAsync(target)).ShouldHaveSingleItem();
        Regex
            .IsMatch(
                key,
                $@"^p-bleepstore/us-east-1/{bucket.Name}/\d{{4}}/\d\d/\d\d/\d{{4}}-\d\d-\d\d-00-00-00-[0-9A-F]{{16}}$",
                RegexOptions.None,
                TimeSpan.FromSeconds(10)
            )
            .ShouldBeTrue(key);
        (await target.HeadAsync(key)).Header("x-amz-server-side-encryption").ShouldBe("AES256");
        (await target.SendAsync(target.Request("GET", key), S3TestHost.Alice)).Status.ShouldBe(200);
        (await target.SendAsync(target.Request("GET", key), S3TestHost.Bob)).Status.ShouldBe(403);
    }

    [Fact]
    public async Task A_bucket_without_logging_produces_no_logs_and_logging_can_be_disabled()
    {
        var (bucket, target) = await CreateAsync("<TargetPrefix/>");
        await Delivery.DeliverAsync(TestContext.Current.CancellationToken);
        var before = (await KeysAsync(target)).Count;
        await bucket.PutDocumentAsync("logging", "<BucketLoggingStatus/>");
        await Delivery.DeliverAsync(TestContext.Current.CancellationToken);
        await bucket.PutAsync("key", "x");
        await target.PutAsync("key", "x");
        (await Delivery.DeliverAsync(TestContext.Current.CancellationToken)).ShouldBe(0);
        (await KeysAsync(target)).Count.ShouldBeInRange(before, before + 2);
    }

    [Fact]
    public async Task A_deleted_target_bucket_stops_only_log_delivery()
    {
        var (bucket, target) = await CreateAsync("<TargetPrefix/>");
        await target.SendAsync("DELETE", null, "", null);
        (await bucket.PutAsync("key", "x")).Status.ShouldBe(200);
        (await Delivery.DeliverAsync(TestContext.Current.CancellationToken)).ShouldBe(0);
        (await bucket.GetAsync("key")).Status.ShouldBe(200);
    }

    [Theory]
    [InlineData(
        """ "Principal":{"Service":"logging.s3.amazonaws.com"},"Condition":{"ArnLike":{"aws:SourceArn":"arn:aws:s3:::SOURCE"}} """,
        true
    )]
    [InlineData(
        """ "Principal":{"Service":"logging.s3.amazonaws.com"},"Condition":{"ArnLike":{"aws:SourceArn":"arn:aws:s3:::other"}} """,
        false
    )]
    [InlineData(
        """ "Principal":{"Service":"logging.s3.amazonaws.com"},"Condition":{"StringNotEquals":{"aws:SourceAccount":"999999999999"}} """,
        true
    )]
    [InlineData(""" "Principal":{"Service":"cloudtrail.amazonaws.com"} """, false)]
    [InlineData(""" "Principal":"*","Condition":{"Bool":{"aws:SecureTransport":"false"}} """, false)]
    [InlineData(""" "Principal":"*" """, true)]
    public async Task A_target_whose_policy_denies_the_log_service_gets_no_log(string whom, bool isDenied)
    {
        var (bucket, target) = await CreateAsync("<TargetPrefix>l/</TargetPrefix>");
        await DeliveredAsync(target, 0);
        var before = (await KeysAsync(target)).Count;
        var policy =
            $$"""{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"s3:PutObject","Resource":"arn:aws:s3:::{{target.Name}}/l/*",{{whom.Replace("SOURCE", bucket.Name, StringComparison.Ordinal)}}}]}""";
        (await target.SendAsync("PUT", null, "policy", Encoding.UTF8.GetBytes(policy))).Status.ShouldBe(204);

        await bucket.GetAsync("key");
        (await Delivery.DeliverAsync(TestContext.Current.CancellationToken)).ShouldBe(isDenied ? 0 : 1);
        (await KeysAsync(target)).Count.ShouldBe(isDenied ? before : before + 1);
        var again = await bucket.PutDocumentAsync(
            "logging",
            $"<BucketLoggingStatus><LoggingEnabled><TargetBucket>{target.Name}</TargetBucket><TargetPrefix>l/</TargetPrefix></LoggingEnabled></BucketLoggingStatus>"
        );
        again.ErrorCode.ShouldBe(isDenied ? "InvalidTargetBucketForLogging" : null, again.Text);
    }

    [Fact]
    public async Task Lines_are_delivered_automatically_after_the_interval()
    {
        await using var host = await S3TestHost.StartAsync(configure: services =>
            services.AddSingleton(new AccessLogSettings(TimeSpan.FromMilliseconds(100)))
        );
        var bucket = await TestBucket.CreateAsync(host);
        await bucket.PutDocumentAsync(
            "logging",
            $"<BucketLoggingStatus><LoggingEnabled><TargetBucket>{bucket.Name}</TargetBucket><TargetPrefix>l/</TargetPrefix></LoggingEnabled></BucketLoggingStatus>"
        );
        await bucket.GetAsync("key");
        using var limit = new CancellationTokenSource(TestTimeout.Limit);
        while ((await bucket.SendAsync("GET", null, "prefix=l/", null)).Elements("Key").Count == 0)
        {
            limit.IsCancellationRequested.ShouldBeFalse("an access log must be delivered");
            await Task.Delay(50, TestContext.Current.CancellationToken);
        }
    }

    [Fact]
    public async Task Pending_lines_are_delivered_when_the_server_stops()
    {
        var (bucket, target) = await CreateAsync("<TargetPrefix>l/</TargetPrefix>");
        await bucket.GetAsync("key");
        await Delivery.StopAsync(TestContext.Current.CancellationToken);
        (await KeysAsync(target)).ShouldHaveSingleItem().ShouldStartWith("l/");
    }

    [Fact]
    public async Task A_final_delivery_that_times_out_does_not_abort_the_shutdown()
    {
        var (bucket, target) = await CreateAsync("<TargetPrefix>l/</TargetPrefix>");
        await bucket.GetAsync("key");
        await Should.NotThrowAsync(() => Delivery.StopAsync(new CancellationToken(canceled: true)));
        (await KeysAsync(target)).ShouldBeEmpty();
    }

    [Fact]
    public void A_full_buffer_drops_lines_and_reports_it()
    {
        var buffer = new AccessLogBuffer();
        var bucket = BleepStore.Tests.Metadata.RecordSamples.Bucket;
        var line = new string('x', 1 << 20);
        for (var i = 0; i < 70; i++)
        {
            buffer.Add(
                bucket,
                BleepStore.S3.Rules.Configurations.LoggingConfiguration.Default,
                TimeProvider.System.GetUtcNow(),
                line
            );
        }

        buffer.Take(out var dropped).ShouldHaveSingleItem().Lines.WrittenCount.ShouldBe(64 << 20);
        dropped.ShouldBe(6);
        buffer.Take(out dropped).ShouldBeEmpty();
        dropped.ShouldBe(0);
    }

    [GeneratedRegex(
        @"^\[\d\d/[A-Z][a-z]{2}/\d{4}:\d\d:\d\d:\d\d \+0000\]$",
        RegexOptions.None,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex TimePattern();

    [GeneratedRegex("\\[[^\\]]*\\]|\"[^\"]*\"|[^ ]+", RegexOptions.None, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Field();

    private AccessLogDelivery Delivery => _host.Services.GetRequiredService<AccessLogDelivery>();

    private async Task<(TestBucket Bucket, TestBucket Target)> CreateAsync(string how)
    {
        var bucket = await TestBucket.CreateAsync(_host);
        var target = await TestBucket.CreateAsync(_host);
        (
            await bucket.PutDocumentAsync(
                "logging",
                $"<BucketLoggingStatus><LoggingEnabled><TargetBucket>{target.Name}</TargetBucket>{how}</LoggingEnabled></BucketLoggingStatus>"
            )
        ).Status.ShouldBe(200);
        await bucket.GetDocumentAsync("logging");
        return (bucket, target);
    }

    private static async Task<IReadOnlyList<string>> KeysAsync(TestBucket target) =>
        (await target.SendAsync("GET", null, "", null)).Elements("Key");

    /// <summary>Delivers the log and parses all lines. A request is logged before its connection closes, which these tests wait for.</summary>
    private async Task<List<string[]>> DeliveredAsync(TestBucket target, int atLeast)
    {
        await Delivery.DeliverAsync(TestContext.Current.CancellationToken);
        var lines = new List<string[]>();
        foreach (var key in await KeysAsync(target))
        {
            var text = (await target.GetAsync(key)).Text;
            text.ShouldEndWith("\n");
            lines.AddRange(
                text.TrimEnd('\n')
                    .Split('\n')
                    .Select(line => Field().Matches(line).Select(match => match.Value).ToArray())
            );
        }

        lines.Count.ShouldBeGreaterThanOrEqualTo(atLeast);
        return lines;
    }
}

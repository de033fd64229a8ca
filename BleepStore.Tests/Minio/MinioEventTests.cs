using System.Text.Json.Nodes;
using BleepStore.Events.Delivery;
using BleepStore.Minio;
using BleepStore.Tests.Events;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.Minio.MinioModeFixture;

namespace BleepStore.Tests.Minio;

/// <summary>MinIO's ARNs, event format and listen API.</summary>
public sealed class MinioEventTests(MinioModeFixture fixture) : IClassFixture<MinioModeFixture>
{
    private const string Scan = "arn:minio:sqs::scan:webhook";
    private const string Created = "s3:ObjectCreated:*";
    private const string Listen =
        "events=s3%3AObjectCreated%3A%2A&events=s3%3AObjectRemoved%3A%2A&events=s3%3AObjectAccessed%3A%2A";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private TestServer Minio => fixture.Minio;

    [Fact]
    public async Task Each_target_receives_an_event_once_in_MinIOs_format()
    {
        var bucket = await fixture.CreateBucketAsync();
        var rules = Document(
            Rule(Scan, Created),
            Rule(Scan, "s3:ObjectCreated:Put"),
            Rule("arn:minio:sqs::primary:webhook", Created),
            Rule(Scan, "s3:ObjectRemoved:*")
        );
        (await Minio.SendAsync("PUT", $"/{bucket}?notification", rules)).Outcome.ShouldBe("200");
        (await fixture.Aws.SendAsync("PUT", $"/{bucket}?notification", rules)).Outcome.ShouldBe("400 InvalidArgument");
        var user = await fixture.CreateUserAsync(Minio, Statement("s3:*", "*"));
        var key = $"/{bucket}/a%20b/c%2B.jpg";
        await Minio.SendAsync(
            "PUT",
            key,
            "hi",
            user.Signer,
            ("Content-Type", "image/jpeg"),
            ("x-amz-meta-foo", "bar"),
            ("User-Agent", "uploader")
        );
        await Minio.SendAsync("PUT", key + "?tagging", "<Tagging><TagSet/></Tagging>");
        await Minio.SendAsync("DELETE", key);

        var messages = await ReceiveAsync(fixture.Scan, bucket, 3);
        messages
            .Select(message => (string?)message["EventName"])
            .ShouldBe(["s3:ObjectCreated:Put", "s3:ObjectCreated:PutTagging", "s3:ObjectRemoved:Delete"]);
        (await ReceiveAsync(fixture.Webhook, bucket, 2))[0].ToJsonString().ShouldBe(messages[0].ToJsonString());
        ((string?)messages[0]["Key"]).ShouldBe($"{bucket}/a b/c+.jpg");
        var record = messages[0]["Records"]![0]!;
        (
            (string?)record["eventSource"],
            (string?)record["userIdentity"]!["principalId"],
            (string?)record["source"]!["userAgent"]
        ).ShouldBe(("minio:s3", user.Name, "uploader"));
        var described = record["s3"]!["object"]!.AsObject();
        described.Remove("sequencer").ShouldBeTrue();
        described
            .ToJsonString()
            .ShouldBe(
                JsonNode
                    .Parse(
                        """
                        {"key":"a+b%2Fc%2B.jpg","size":2,"eTag":"49f68a5c8493ec2c0bf489821c21fc3b","contentType":"image/jpeg","userMetadata":{"X-Amz-Meta-Foo":"bar","content-type":"image/jpeg"}}
                        """
                    )!
                    .ToJsonString()
            );
    }

    [Fact]
    public async Task A_legal_hold_raises_an_event_for_a_MinIO_ARN_and_an_AWS_ARN_keeps_the_AWS_events()
    {
        const string bucket = "locked";
        await Minio.SendAsync("PUT", "/" + bucket, "", signer: null, ("x-amz-bucket-object-lock-enabled", "true"));
        await Minio.SendAsync(
            "PUT",
            $"/{bucket}?notification",
            Document(Rule(Scan, Created), Rule("arn:aws:sqs:us-east-1:000000000000:webhook", Created))
        );
        await Minio.SendAsync("PUT", $"/{bucket}/key", "1");
        (
            await Minio.SendAsync("PUT", $"/{bucket}/key?legal-hold", "<LegalHold><Status>ON</Status></LegalHold>")
        ).Outcome.ShouldBe("200");
        await Minio.SendAsync("PUT", $"/{bucket}/key", "2");

        (await ReceiveAsync(fixture.Scan, bucket, 3))
            .Select(message => (string?)message["EventName"])
            .ShouldBe(["s3:ObjectCreated:Put", "s3:ObjectCreated:PutLegalHold", "s3:ObjectCreated:Put"]);
        (await ReceiveAsync(fixture.Webhook, bucket, 3))
            .Select(message => (string?)(message["Event"] ?? message["Records"]![0]!["eventName"]))
            .ShouldBe(["s3:TestEvent", "ObjectCreated:Put", "ObjectCreated:Put"], ignoreOrder: true);
    }

    [Fact]
    public async Task A_rule_is_returned_as_it_was_sent_and_its_filter_can_have_a_wildcard()
    {
        var bucket = await fixture.CreateBucketAsync();
        var rule = Rule(
            Scan,
            Created,
            "<Event>s3:ObjectAccessed:*</Event><Filter><S3Key><FilterRule><Name>suffix</Name><Value>*.jpg</Value></FilterRule></S3Key></Filter>"
        );
        (await Minio.SendAsync("PUT", $"/{bucket}?notification", Document(rule))).Outcome.ShouldBe("200");
        (await Minio.SendAsync("GET", $"/{bucket}?notification")).Text.ShouldContain(rule);
        await Minio.SendAsync("PUT", $"/{bucket}/a.txt", "x");
        await Minio.SendAsync("PUT", $"/{bucket}/a.jpg", "x");
        ((string?)(await ReceiveAsync(fixture.Scan, bucket, 1)).ShouldHaveSingleItem()["Key"]).ShouldBe(
            bucket + "/a.jpg"
        );
        (await Minio.SendAsync("PUT", $"/{bucket}?notification", Document(rule, rule)))
            .Element("Message")
            .ShouldContain("overlapping prefixes");
    }

    [Theory]
    [InlineData("arn:minio:sqs::missing:kafka", Created, "", "InvalidArgument")]
    [InlineData("arn:minio:sqs::scan/x:kafka", Created, "", "InvalidArgument")]
    [InlineData(Scan, "s3:*", "", "InvalidArgument")]
    [InlineData(Scan, "s3:ObjectCreated:Other", "", "InvalidArgument")]
    [InlineData(
        Scan,
        Created,
        "<TranslatedRule><Route>webhook</Route><Prefix/><Suffix/></TranslatedRule>",
        "MalformedXML"
    )]
    [InlineData(
        "arn:aws:sqs:us-east-1:000000000000:scan",
        Created,
        "<TranslatedRule><Route>webhook</Route><Prefix/><Suffix/></TranslatedRule>",
        "MalformedXML"
    )]
    public async Task An_invalid_rule_is_rejected(string arn, string name, string extra, string code) =>
        (
            await Minio.SendAsync(
                "PUT",
                $"/{await fixture.CreateBucketAsync()}?notification",
                Document(Rule(arn, name, extra))
            )
        ).Outcome.ShouldBe("400 " + code);

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_listener_receives_the_matching_events_of_its_bucket()
    {
        var (bucket, other) = (await fixture.CreateBucketAsync(), await fixture.CreateBucketAsync());
        using (var stream = await ListenAsync(Minio, $"/{bucket}?{Listen}&prefix=in%2F"))
        {
            await Minio.SendAsync("PUT", $"/{other}/in/other", "x");
            await Minio.SendAsync("PUT", $"/{bucket}/out", "x");
            await Minio.SendAsync("PUT", $"/{bucket}/in/a%20b", "x");
            await Minio.SendAsync("PUT", $"/{bucket}/in/c", "x");
            await Minio.SendAsync(
                "POST",
                $"/{bucket}?delete",
                "<Delete><Object><Key>in/a b</Key></Object><Object><Key>out</Key></Object><Object><Key>in/c</Key></Object></Delete>"
            );
            foreach (
                var expected in new[]
                {
                    "Created:Put {0}/in/a b",
                    "Created:Put {0}/in/c",
                    "Removed:Delete {0}/in/a b",
                    "Removed:Delete {0}/in/c",
                }
            )
            {
                (await ReadEventAsync(stream)).ShouldBe(
                    "s3:Object" + expected.Replace("{0}", bucket, StringComparison.Ordinal)
                );
            }
        }

        await TestTimeout.UntilAsync(() => Minio.Services.GetRequiredService<LiveEvents>().OwnTarget is null);
        (await fixture.Aws.SendAsync("GET", $"/{bucket}?{Listen}")).Outcome.ShouldBe("501 NotImplemented");
    }

    [Fact]
    public async Task A_second_listener_receives_no_event_from_before_it_connected()
    {
        var bucket = await fixture.CreateBucketAsync();
        using var first = await ListenAsync(Minio, $"/{bucket}?{Listen}");
        await Minio.SendAsync("PUT", $"/{bucket}/before", "x");
        using var second = await ListenAsync(Minio, $"/{bucket}?{Listen}");
        await Minio.SendAsync("PUT", $"/{bucket}/after", "x");
        (await ReadEventAsync(first)).ShouldBe($"s3:ObjectCreated:Put {bucket}/before");
        (await ReadEventAsync(second)).ShouldBe($"s3:ObjectCreated:Put {bucket}/after");
    }

    [Fact]
    public async Task A_listener_on_all_buckets_sees_neither_other_accounts_nor_denied_buckets()
    {
        var denied = await fixture.CreateBucketAsync();
        var user = await fixture.CreateUserAsync(
            Minio,
            string.Join(',', Statement("s3:*", "*"), Statement("s3:*", denied, "Deny"))
        );
        using var stream = await ListenAsync(Minio, $"/?{Listen}&events=s3%3ABucketCreated%3A%2A", user.Signer);
        var other = new TestSigner("other", "other-secret", Minio.Region);
        (await Minio.SendAsync("PUT", "/foreign", signer: other)).Status.ShouldBe(200);
        await Minio.SendAsync("PUT", "/foreign/key", "x", other);
        await Minio.SendAsync("PUT", $"/{denied}/key", "x");
        var own = await fixture.CreateBucketAsync();
        await Minio.SendAsync("PUT", $"/{own}/key", "x");
        (await ReadEventAsync(stream)).ShouldBe($"s3:BucketCreated:* {own}/");
        (await ReadEventAsync(stream)).ShouldBe($"s3:ObjectCreated:Put {own}/key");
    }

    [Theory]
    [InlineData(
        "'Action':'s3:ListBucket','Resource':'~BUCKET','Condition':{'StringLike':{'s3:prefix':'private/*'}}",
        "hidden"
    )]
    [InlineData("'Action':'s3:GetObject','Resource':'~BUCKET/private/*'", "bare")]
    [InlineData(
        "'Action':'s3:GetObject','Resource':'~BUCKET/*','Condition':{'StringEquals':{'s3:ExistingObjectTag/class':'secret'}}",
        "bare"
    )]
    [InlineData("'NotAction':['s3:Listen*','s3:ListBucket','s3:GetObject'],'Resource':'*'", "whole")]
    public async Task A_stream_shows_nothing_that_a_deny_hides_from_listings_or_reads(string deny, string expected)
    {
        var bucket = await fixture.CreateBucketAsync();
        var statement = TestIam.Json($"{{'Effect':'Deny',{deny.Replace("BUCKET", bucket, StringComparison.Ordinal)}}}");
        var user = await fixture.CreateUserAsync(
            Minio,
            $"{Statement("s3:Listen*", "*")},{Statement("s3:GetObject", "*")},{statement}"
        );
        using var ofBucket = await ListenAsync(Minio, $"/{bucket}?{Listen}", user.Signer);
        using var ofAll = await ListenAsync(Minio, $"/?{Listen}", user.Signer);

        await Minio.SendAsync(
            "PUT",
            $"/{bucket}/private/a",
            "x",
            headers: [("x-amz-meta-reason", "why"), ("x-amz-tagging", "class=secret")]
        );
        await Minio.SendAsync("PUT", $"/{bucket}/public", "x", headers: ("x-amz-meta-reason", "why"));

        foreach (var stream in new[] { ofBucket, ofAll })
        {
            if (expected != "hidden")
            {
                (await ReadObjectAsync(stream)).ShouldBe(("private/a", expected == "whole"));
            }

            (await ReadObjectAsync(stream)).ShouldBe(("public", true));
        }

        static async Task<(string Key, bool HasMetadata)> ReadObjectAsync(StreamReader stream)
        {
            var line = await stream.ReadLineAsync(Token).AsTask().WaitAsync(TestTimeout.Limit, Token);
            var record = JsonNode.Parse(line!)!["Records"]![0]!["s3"]!["object"]!;
            return (record["key"]!.ToString(), record["userMetadata"] is not null);
        }
    }

    [Fact]
    public async Task A_stream_shows_metadata_and_identities_only_for_objects_that_the_watcher_may_read()
    {
        var bucket = await fixture.CreateBucketAsync();
        var user = await fixture.CreateUserAsync(
            Minio,
            $"{Statement("s3:Listen*", "*")},{Statement("s3:GetObject", bucket + "/public")}"
        );
        using var stream = await ListenAsync(Minio, $"/{bucket}?{Listen}", user.Signer);

        foreach (var key in new[] { "private", "public" })
        {
            await Minio.SendAsync("PUT", $"/{bucket}/{key}", "x", headers: ("x-amz-meta-reason", "salary"));
            var line = await stream.ReadLineAsync(Token).AsTask().WaitAsync(TestTimeout.Limit, Token);

            foreach (var detail in new[] { "salary", Minio.AccessKey, "\"127.0.0.1\"" })
            {
                line!.Contains(detail, StringComparison.Ordinal).ShouldBe(key == "public", line);
            }
        }
    }

    [Theory]
    [InlineData("s3:ListenBucketNotification", false)]
    [InlineData("s3:ListenNotification", false)]
    [InlineData("s3:ListenBucketNotification", true)]
    [InlineData("s3:ListenNotification", true)]
    public async Task A_deny_of_either_watch_action_hides_a_bucket_from_both_streams(
        string action,
        bool isInBucketPolicy
    )
    {
        var (denied, allowed) = (await fixture.CreateBucketAsync(), await fixture.CreateBucketAsync());
        var deny = Statement(action, denied, "Deny");
        var user = await fixture.CreateUserAsync(Minio, Statement("s3:*", "*") + (isInBucketPolicy ? "" : "," + deny));
        if (isInBucketPolicy)
        {
            (
                await Minio.SendAsync("PUT", $"/{denied}?policy", Policy("""{"Principal":"*",""" + deny[1..]))
            ).Status.ShouldBe(204);
        }

        using var stream = await ListenAsync(Minio, $"/?{Listen}", user.Signer);
        await Minio.SendAsync("PUT", $"/{denied}/key", "x");
        await Minio.SendAsync("PUT", $"/{allowed}/key", "x");

        (await ReadEventAsync(stream)).ShouldBe($"s3:ObjectCreated:Put {allowed}/key");
        await Should.ThrowAsync<HttpRequestException>(() => ListenAsync(Minio, $"/{denied}?{Listen}", user.Signer));
    }

    [Fact]
    public async Task A_denied_bucket_stays_hidden_after_it_is_deleted()
    {
        var (denied, allowed) = (await fixture.CreateBucketAsync(), await fixture.CreateBucketAsync());
        var user = await fixture.CreateUserAsync(
            Minio,
            string.Join(',', Statement("s3:*", "*"), Statement("s3:*", denied, "Deny"))
        );
        using var stream = await ListenAsync(Minio, "/?events=s3%3ABucketRemoved%3A%2A", user.Signer);
        (await Minio.SendAsync("DELETE", "/" + denied)).Status.ShouldBe(204);
        await Minio.SendAsync("DELETE", "/" + allowed);
        (await ReadEventAsync(stream)).ShouldBe($"s3:BucketRemoved:* {allowed}/");
    }

    [Fact]
    public async Task A_stream_ends_when_the_policy_of_its_key_is_narrowed()
    {
        var bucket = await fixture.CreateBucketAsync();
        var user = await fixture.CreateUserAsync(Minio, Statement("s3:*", "*"));
        using var stream = await ListenAsync(Minio, $"/{bucket}?{Listen}", user.Signer);
        var keys = Minio.Services.GetRequiredService<MinioKeys>();
        var key = (await keys.FindAsync(user.AccessKey, Token)).ShouldNotBeNull();
        await keys.ReplaceAsync(key, key with { Policy = Policy(Statement("s3:GetObject", "*")) }, Token);
        await Minio.SendAsync("PUT", $"/{bucket}/key", "x");
        (await ReadEventAsync(stream)).ShouldBeNull();
    }

    [Theory]
    [InlineData("DeleteUserPolicy")]
    [InlineData("DeleteAccessKey")]
    public async Task A_stream_ends_when_access_is_revoked(string action)
    {
        var bucket = await fixture.CreateBucketAsync();
        var user = await fixture.CreateUserAsync(Minio, Statement("s3:ListenBucketNotification", bucket));
        using var stream = await ListenAsync(Minio, $"/{bucket}?{Listen}", user.Signer);
        (
            await new QueryClient(Minio).IamAsync(
                action,
                ("UserName", user.Name),
                ("PolicyName", "own"),
                ("AccessKeyId", user.AccessKey)
            )
        ).Ok();
        await Minio.SendAsync("PUT", $"/{bucket}/key", "x");
        (await ReadEventAsync(stream)).ShouldBeNull();
        (await Minio.SendAsync("GET", $"/{bucket}?{Listen}", signer: user.Signer)).Status.ShouldBe(403);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_stream_sends_pings_and_ends_when_the_server_stops()
    {
        await using var server = await TestServer.StartAsync(options =>
            options.Set("server.compatibility", "minio").Set("server.shutdown_timeout", "1h")
        );
        (await server.SendAsync("GET", "/?events=other")).Outcome.ShouldBe("400 InvalidArgument");
        (await server.SendAsync("GET", $"/?{Listen}&ping=0")).Outcome.ShouldBe("400 InvalidArgument");
        using var stream = await ListenAsync(server, $"/?{Listen}&ping=1");
        (await stream.ReadLineAsync(Token)).ShouldBe("""{"Records":null}""");
        await server.StopAsync(Token).WaitAsync(TestTimeout.Limit, Token);
        (await stream.ReadToEndAsync(Token)).ShouldNotContain("eventName");
    }

    private static string Rule(string arn, string name, string extra = "") =>
        $"<QueueConfiguration><Id></Id><Queue>{arn}</Queue><Event>{name}</Event>{extra}</QueueConfiguration>";

    private static string Document(params string[] rules) =>
        $"<NotificationConfiguration>{string.Concat(rules)}</NotificationConfiguration>";

    internal static async Task<JsonNode[]> ReceiveAsync(ScriptedSink sink, string bucket, int count)
    {
        await TestTimeout.UntilAsync(() => Find().Length >= count);
        return Find();

        JsonNode[] Find() =>
            [
                .. sink
                    .Taken.Where(message => message.Subject.Split('/')[0] == bucket)
                    .Select(message => JsonNode.Parse(message.Body.Span)!),
            ];
    }

    private static async Task<StreamReader> ListenAsync(TestServer server, string target, TestSigner? signer = null)
    {
        var request = new TestRequest("GET", target, server.Endpoint.Authority);
        (signer ?? new TestSigner(server.AccessKey, server.SecretKey, server.Region)).SignHeader(
            request,
            TimeProvider.System.GetUtcNow()
        );
        using var message = new HttpRequestMessage(HttpMethod.Get, target);
        request.Headers.ForEach(header => message.Headers.TryAddWithoutValidation(header.Key, header.Value));
        var response = await server
            .CreateHttpClient()
            .SendAsync(message, HttpCompletionOption.ResponseHeadersRead, Token);
        return new StreamReader(await response.EnsureSuccessStatusCode().Content.ReadAsStreamAsync(Token));
    }

    // Returns the next event's name, bucket and key, or null at the end of the stream.
    private static async Task<string?> ReadEventAsync(StreamReader stream) =>
        await stream.ReadLineAsync(Token).AsTask().WaitAsync(TestTimeout.Limit, Token) is { } line
        && !string.IsNullOrWhiteSpace(line)
        && JsonNode.Parse(line)!["Records"]![0] is { } record
            ? $"{record["eventName"]} {record["s3"]!["bucket"]!["name"]}/{record["s3"]!["object"]!["key"]}"
            : null;
}

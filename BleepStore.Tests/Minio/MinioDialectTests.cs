using System.Text;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;
using static BleepStore.Tests.Minio.MinioModeFixture;

namespace BleepStore.Tests.Minio;

/// <summary>Requests that MinIO accepts or interprets differently from AWS.</summary>
public sealed class MinioDialectTests(MinioModeFixture fixture) : IClassFixture<MinioModeFixture>
{
    private TestServer Minio => fixture.Minio;

    private TestSigner Root => new(Minio.AccessKey, Minio.SecretKey, "us-east-1");

    [Theory]
    [InlineData("x-amz-acl", "", 200)]
    [InlineData("x-amz-storage-class", "", 200)]
    [InlineData("If-Match", "*", 200)]
    [InlineData("If-None-Match", "\"other\"", 200)]
    [InlineData("If-None-Match", "\"other\", \"9dd4e461268c8034f5c8564e155c67a6\"", 412)]
    public async Task An_upload_accepts_the_headers_that_MinIO_accepts(string name, string value, int status)
    {
        var key = $"/{await fixture.CreateBucketAsync()}/k";
        await Minio.SendAsync("PUT", key, "x");
        (await Minio.SendAsync("PUT", key, "new", headers: (name, value))).Status.ShouldBe(status);
        (await Minio.SendAsync("GET", key)).Text.ShouldBe(status == 200 ? "new" : "x");
        (await fixture.Aws.SendAsync("PUT", key, "new", headers: (name, value))).Status.ShouldBeOneOf(400, 501);
    }

    [Fact]
    public async Task An_ETag_condition_does_not_bypass_a_policy_that_forbids_overwrites()
    {
        var key = $"/{await fixture.CreateBucketAsync()}/k";
        var user = await fixture.CreateUserAsync(
            Minio,
            """{"Effect":"Allow","Action":"s3:PutObject","Resource":"*","Condition":{"Null":{"s3:if-none-match":"false"}}}"""
        );
        (await Minio.SendAsync("PUT", key, "1", user.Signer, ("If-None-Match", "\"other\""))).Status.ShouldBe(200);
        (await Minio.SendAsync("PUT", key, "2", user.Signer, ("If-None-Match", "\"other\""))).Status.ShouldBe(403);
    }

    [Fact]
    public async Task An_empty_upload_needs_no_length_and_a_locked_upload_needs_no_checksum()
    {
        foreach (var (server, withoutLength, withoutChecksum) in new[] { (Minio, 200, 200), (fixture.Aws, 411, 400) })
        {
            await server.SendAsync("PUT", "/locked", headers: ("x-amz-bucket-object-lock-enabled", "true"));
            (
                await server.SendAsync("PUT", "/locked/k", headers: ("x-amz-object-lock-legal-hold", "ON"))
            ).Status.ShouldBe(withoutChecksum);
            var request = new TestRequest("PUT", "/locked/empty", server.Endpoint.Authority);
            Root.SignHeader(request, TimeProvider.System.GetUtcNow());
            var text = Encoding
                .UTF8.GetString(request.ToBytes())
                .Replace("Content-Length: 0\r\n", "", StringComparison.Ordinal);
            (
                await RawClient.SendAsync(
                    server.Endpoint,
                    Encoding.UTF8.GetBytes(text),
                    TestContext.Current.CancellationToken
                )
            ).Status.ShouldBe(withoutLength);
        }
    }

    [Theory]
    [InlineData("k", "data", "200")]
    [InlineData("k?tagging", "<Tagging><TagSet/></Tagging>", "400 XAmzContentSHA256Mismatch")]
    public async Task Without_a_payload_hash_only_object_data_may_be_unsigned(
        string target,
        string body,
        string outcome
    )
    {
        var bucket = await fixture.CreateBucketAsync();
        await Minio.SendAsync("PUT", $"/{bucket}/k", "x");
        var now = TimeProvider.System.GetUtcNow();
        var request = new TestRequest("PUT", $"/{bucket}/{target}", Minio.Endpoint.Authority)
            .WithBody(body)
            .With("x-amz-date", TestSigner.AmzDate(now))
            .With("x-amz-content-sha256", TestSigner.EmptyHash);
        Root.SignHeaderWith(request, now, "host;x-amz-date");
        (await Minio.SendAsync(request.Remove("x-amz-content-sha256"))).Outcome.ShouldBe(outcome);
        (await fixture.Aws.SendAsync(request)).Outcome.ShouldBe("400 InvalidRequest");
    }

    [Fact]
    public async Task A_deny_of_unsigned_payloads_stops_an_upload_without_a_payload_hash()
    {
        var key = $"/{await fixture.CreateBucketAsync()}/k";
        var user = await fixture.CreateUserAsync(
            Minio,
            """
            {"Effect":"Allow","Action":"s3:*","Resource":"*"},
            {"Effect":"Deny","Action":"s3:*","Resource":"*","Condition":{"StringEquals":{"s3:x-amz-content-sha256":"UNSIGNED-PAYLOAD"}}}
            """
        );

        (await Minio.SendAsync("PUT", key, "signed", user.Signer)).Status.ShouldBe(200);
        (await SendWithoutHashAsync("PUT", "unsigned")).Status.ShouldBe(403);
        (await SendWithoutHashAsync("GET", "")).Text.ShouldBe("signed");

        Task<RawClientResponse> SendWithoutHashAsync(string method, string body)
        {
            var now = TimeProvider.System.GetUtcNow();
            var request = new TestRequest(method, key, Minio.Endpoint.Authority)
                .WithBody(body)
                .With("x-amz-date", TestSigner.AmzDate(now))
                .With("x-amz-content-sha256", TestSigner.EmptyHash);
            user.Signer.SignHeaderWith(request, now, "host;x-amz-date");
            return Minio.SendAsync(request.Remove("x-amz-content-sha256"));
        }
    }

    [Theory]
    [InlineData("=?UTF-8?B?w6k=?=")]
    [InlineData("résumé.pdf")]
    public async Task User_metadata_is_returned_as_it_was_sent(string value)
    {
        var key = $"/{await fixture.CreateBucketAsync()}/k";
        await Minio.SendAsync("PUT", key, "x", headers: ("x-amz-meta-name", value));
        (await Minio.SendAsync("GET", key))
            .Header("x-amz-meta-name")
            .ShouldBeOneOf(value, Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(value)));
    }

    [Theory]
    [InlineData("c++", "plus")]
    [InlineData("/c%2B+", "plus")]
    [InlineData("a+b", "space")]
    public async Task A_copy_source_is_resolved_as_on_MinIO(string source, string content)
    {
        var bucket = await fixture.CreateBucketAsync();
        await Minio.SendAsync("PUT", $"/{bucket}/c%2B%2B", "plus");
        await Minio.SendAsync("PUT", $"/{bucket}/c%20%20", "other");
        await Minio.SendAsync("PUT", $"/{bucket}/a%20b", "space");
        (
            await Minio.SendAsync("PUT", $"/{bucket}/copy", headers: ("x-amz-copy-source", $"{bucket}/{source}"))
        ).Status.ShouldBe(200);
        (await Minio.SendAsync("GET", $"/{bucket}/copy")).Text.ShouldBe(content);
    }

    [Theory]
    [InlineData("PUT", "k", "x-minio-source-mtime", "2020-01-01T00:00:00Z", "replication")]
    [InlineData("DELETE", "k", "X-Minio-Source-DeleteMarker", "true", "replication")]
    [InlineData("PUT", "k", "x-amz-replication-status", "REPLICA", "replication")]
    [InlineData("GET", "k", "x-minio-extract", "true", "ZIP")]
    [InlineData("PUT", "", "x-minio-force-create", "true", "not supported")]
    [InlineData("PUT", "k", "x-minio-unknown", "1", "not supported")]
    [InlineData("DELETE", "k?tagging", "x-minio-force-delete", "true", "only for")]
    [InlineData("POST", "k?uploads", "x-amz-meta-snowball-auto-extract", "true", "single PutObject")]
    public async Task A_MinIO_header_that_is_not_implemented_is_rejected(
        string method,
        string target,
        string name,
        string value,
        string reason
    )
    {
        var bucket = await fixture.CreateBucketAsync();
        await Minio.SendAsync("PUT", $"/{bucket}/k", "x");
        var response = await Minio.SendAsync(method, $"/{bucket}/{target}", headers: (name, value));
        response.Outcome.ShouldBe("501 NotImplemented");
        response.Element("Message").ShouldContain(reason);
        (await Minio.SendAsync("GET", $"/{bucket}/k", headers: ("x-minio-extract", "false"))).Text.ShouldBe("x");
    }

    [Fact]
    public async Task A_leading_slash_is_resolved_before_authorization()
    {
        var bucket = await fixture.CreateBucketAsync();
        await Minio.SendAsync("PUT", $"/{bucket}//secret/a", "x");
        var user = await fixture.CreateUserAsync(
            Minio,
            Statement("s3:*", "*") + "," + Statement("s3:*", $"{bucket}/secret/*", "Deny")
        );
        foreach (var method in new[] { "GET", "PUT", "DELETE" })
        {
            (await Minio.SendAsync(method, $"/{bucket}///secret/a", signer: user.Signer)).Status.ShouldBe(403);
        }

        (
            await Minio.SendAsync(
                "PUT",
                $"/{bucket}/copy",
                "",
                user.Signer,
                ("x-amz-copy-source", $"/{bucket}//secret/a")
            )
        ).Status.ShouldBe(403);
        const string delete = "<Delete><Object><Key>/secret/a</Key></Object></Delete>";
        (await Minio.SendAsync("POST", $"/{bucket}?delete", delete, user.Signer))
            .Element("Code")
            .ShouldBe("AccessDenied");
        (await Minio.SendAsync("GET", $"/{bucket}")).Elements("Key").ShouldBe(["secret/a"]);
        (await Minio.SendAsync("POST", $"/{bucket}?delete", delete)).Elements("Key").ShouldBe(["/secret/a"]);
        (await Minio.SendAsync("GET", $"/{bucket}")).Elements("Key").ShouldBeEmpty();
    }

    [Theory]
    [InlineData("key", "/open/a", "204")]
    [InlineData("key", "/closed/a", "403 AccessDenied")]
    [InlineData("x-minio-fanout-list", "[]", "501 NotImplemented")]
    public async Task A_form_upload_follows_the_same_rules(string field, string value, string outcome)
    {
        var bucket = await fixture.CreateBucketAsync();
        await Minio.SendAsync(
            "PUT",
            $"/{bucket}?policy",
            Policy(
                $$"""{"Effect":"Allow","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::{{bucket}}/open/*"}"""
            )
        );
        var fields = new Dictionary<string, string>
        {
            ["key"] = "open/a",
            ["acl"] = "public-read",
            [field] = value,
        };
        var form = string.Concat(
            fields
                .Append(new("file", "x"))
                .Select(pair => $"--b\r\nContent-Disposition: form-data; name=\"{pair.Key}\"\r\n\r\n{pair.Value}\r\n")
        );
        var request = new TestRequest("POST", "/" + bucket, Minio.Endpoint.Authority).With(
            "Content-Type",
            "multipart/form-data; boundary=b"
        );
        (await Minio.SendAsync(request.WithBody(form + "--b--\r\n"))).Outcome.ShouldBe(outcome);
        (await Minio.SendAsync("GET", $"/{bucket}")).Elements("Key").ShouldBe(outcome == "204" ? ["open/a"] : []);
        (await Minio.SendUnsignedAsync("GET", $"/{bucket}/open/a")).Status.ShouldBe(403);
    }

    [Fact]
    public async Task Existing_keys_with_a_leading_slash_stay_reachable()
    {
        using var directory = new TemporaryDirectory();
        string uploadId;
        await using (var aws = await MinioAclTests.StartAsync(directory, "aws"))
        {
            await aws.SendAsync("PUT", "/box");
            foreach (var key in new[] { "/a", "a", "/d/1", "d/1" })
            {
                await aws.SendAsync("PUT", "/box/" + key, key);
            }

            uploadId = (await aws.SendAsync("POST", "/box//big?uploads")).Element("UploadId");
        }

        await using var server = await MinioAclTests.StartAsync(directory, "minio", publicAcls: "ignore");
        (await server.SendAsync("GET", "/box//a")).Text.ShouldBe("/a");
        (await server.SendAsync("GET", "/box?prefix=%2F")).Elements("Key").ShouldBe(["/a", "/d/1"]);
        (await server.SendAsync("PUT", $"/box//big?partNumber=1&uploadId={uploadId}", "x")).Status.ShouldBe(200);
        await server.SendAsync("DELETE", "/box//a");
        await server.SendAsync("DELETE", "/box//a");
        await server.SendAsync("POST", "/box?delete", "<Delete><Object><Key>/a</Key></Object></Delete>");
        await server.SendAsync("DELETE", "/box//d", headers: ("x-minio-force-delete", "true"));
        (await server.SendAsync("GET", "/box")).Elements("Key").ShouldBe(["a", "d/1"]);
    }
}

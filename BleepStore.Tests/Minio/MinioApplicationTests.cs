using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Minio;

/// <summary>Requests of applications that were written for MinIO, and the limits of what the mode accepts from them.</summary>
public sealed class MinioApplicationTests(MinioModeFixture fixture) : IClassFixture<MinioModeFixture>
{
    private TestServer Minio => fixture.Minio;

    [Fact]
    [Part(Parts.Slow)]
    public async Task One_page_has_more_than_a_thousand_parts()
    {
        var bucket = await fixture.CreateBucketAsync();
        var upload = await StartUploadAsync(Minio, bucket);
        await Parallel.ForAsync(1, 1002, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (number, _) =>
            (await Minio.SendAsync("PUT", $"{upload}&partNumber={number}")).Status.ShouldBe(200)
        );

        (await Minio.SendAsync("GET", upload)).Elements("Part").Count.ShouldBe(1001);
        (await Minio.SendAsync("GET", upload + "&max-parts=20000")).Element("MaxParts").ShouldBe("10000");
        (await Minio.SendAsync("GET", $"/{bucket}?uploads")).Element("MaxUploads").ShouldBe("10000");
        (await fixture.Aws.SendAsync("GET", await StartUploadAsync(fixture.Aws, bucket)))
            .Element("MaxParts")
            .ShouldBe("1000");
    }

    [Theory]
    [InlineData(
        "http://s3.amazonaws.com/doc/2006-03-01/",
        "<LastModified>2025-01-01T00:00:00.000Z</LastModified><Size>4</Size>",
        200
    )]
    [InlineData("http://s3.amazonaws.com/doc/2006-03-01", "", 200)]
    [InlineData("", "<ChecksumCrc32>AAAAAA==</ChecksumCrc32>", 400)]
    [InlineData("", "<Part><PartNumber>2</PartNumber><ETag>a</ETag></Part>", 400)]
    public async Task Completion_accepts_harmless_XML_only_in_MinIO_mode(string xmlns, string extra, int status)
    {
        var bucket = await fixture.CreateBucketAsync();

        var completed = await CompleteAsync(Minio, bucket, xmlns, extra);

        completed.Status.ShouldBe(status);
        completed.Text.ShouldNotContain("<Checksum");
        (await CompleteAsync(fixture.Aws, bucket, xmlns, extra)).Outcome.ShouldBe("400 MalformedXML");
    }

    [Fact]
    public async Task The_largest_part_list_is_parsed_with_the_smallest_memory_budget()
    {
        await using var server = await TestServer.StartAsync(options =>
            options.Set("server.compatibility", "minio").Set("limits.request_memory", "32MiB")
        );
        (await server.SendAsync("PUT", "/files")).Status.ShouldBe(200);
        var parts = Enumerable
            .Range(1, 10_000)
            .Select(number =>
                $"""
                        <Part>
                            <PartNumber>{number}</PartNumber>
                            <ETag>&quot;{number:x32}&quot;</ETag>
                            <ChecksumSHA256>{Convert.ToBase64String(new byte[32])}</ChecksumSHA256>
                            <LastModified>2025-01-01T00:00:00.000000000Z</LastModified>
                            <Size>5368709120</Size>
                        </Part>
                    """
            );

        var response = await server.SendAsync(
            "POST",
            await StartUploadAsync(server, "files"),
            $"<CompleteMultipartUpload>{string.Join('\n', parts)}</CompleteMultipartUpload>"
        );

        // The parts are looked up only after the whole list has been accepted.
        response.Outcome.ShouldBe("400 InvalidPart", response.Text);
    }

    [Theory]
    [InlineData("<VersionID>null</VersionID>", 200)]
    [InlineData("<LastModified>2025-01-01T00:00:00Z</LastModified>", 404)]
    public async Task A_misspelled_element_deletes_nothing(string extra, int statusAfterward)
    {
        var bucket = await fixture.CreateBucketAsync();
        await Minio.SendAsync("PUT", $"/{bucket}/k", "data");

        await Minio.SendAsync(
            "POST",
            $"/{bucket}?delete",
            $"""<Delete xmlns="urn:other"><Object><Key>k</Key>{extra}</Object></Delete>"""
        );

        (await Minio.SendAsync("GET", $"/{bucket}/k")).Status.ShouldBe(statusAfterward);
    }

    [Fact]
    public async Task Responses_have_optional_elements_only_on_request()
    {
        const string Encryption =
            "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>"
            + "</ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>";
        var bucket = await fixture.CreateBucketAsync();
        var source = ("x-amz-copy-source", $"/{bucket}/k");
        foreach (var (server, isPresent) in new[] { (Minio, false), (fixture.Aws, true) })
        {
            await server.SendAsync("PUT", $"/{bucket}/k", "data");
            await server.SendAsync("PUT", $"/{bucket}?encryption", Encryption);
            (await server.SendAsync("GET", $"/{bucket}?encryption"))
                .Elements("BucketKeyEnabled")
                .Count.ShouldBe(isPresent ? 1 : 0);
            (await server.SendAsync("GET", $"/{bucket}")).Elements("ChecksumType").Count.ShouldBe(isPresent ? 1 : 0);
            (await server.SendAsync("PUT", $"/{bucket}/copy", headers: source))
                .Elements("ChecksumType")
                .Count.ShouldBe(isPresent ? 1 : 0);
            var requested = await server.SendAsync(
                "PUT",
                $"/{bucket}/copy",
                headers: [source, ("x-amz-checksum-algorithm", "CRC32")]
            );
            requested.Element("ChecksumCRC32").ShouldNotBeEmpty();
        }
    }

    [Theory]
    [InlineData("Effect")]
    [InlineData("effect")]
    public async Task A_Deny_for_everyone_binds_signed_requests_and_the_log_gives_the_anonymous_form(string effect)
    {
        var bucket = await fixture.CreateBucketAsync();
        var policy = MinioModeFixture.Policy(
            $$"""{"{{effect}}":"Deny","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::{{bucket}}/*"}"""
        );
        (await Minio.SendAsync("PUT", $"/{bucket}?policy", policy)).Status.ShouldBe(204);
        (await Minio.SendAsync("PUT", $"/{bucket}/k", "data")).Status.ShouldBe(403);

        var warning = Warnings().ShouldHaveSingleItem();
        (
            await Minio.SendAsync("PUT", $"/{bucket}?policy", warning[warning.IndexOf('{', StringComparison.Ordinal)..])
        ).Status.ShouldBe(204);

        (await Minio.SendAsync("PUT", $"/{bucket}/k", "data")).Status.ShouldBe(200);
        Warnings().ShouldHaveSingleItem();

        IEnumerable<string> Warnings() =>
            Minio.Log.Lines.Where(line =>
                line.Contains($"Deny for * in the policy of bucket {bucket} ", StringComparison.Ordinal)
            );
    }

    [Theory]
    [InlineData("", 204)]
    [InlineData(
        """{"Effect":"Allow","Principal":{"AWS":["ann"]},"Action":"s3:GetObject","Resource":"arn:aws:s3:::BUCKET/*"}""",
        204
    )]
    [InlineData(
        """{"Effect":"Deny","Principal":{"AWS":["ann"]},"Action":"s3:GetObject","Resource":"arn:aws:s3:::BUCKET/*"}""",
        400
    )]
    [InlineData(
        """{"Effect":"Deny","Principal":"*","Action":"s3:GetObjekt","Resource":"arn:aws:s3:::BUCKET/*"}""",
        400
    )]
    [InlineData("""{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::BUCKET"}""", 400)]
    public async Task A_policy_that_grants_nothing_is_accepted_unless_it_would_lose_a_Deny(string statement, int status)
    {
        var bucket = await fixture.CreateBucketAsync();
        var policy = MinioModeFixture.Policy(statement.Replace("BUCKET", bucket, StringComparison.Ordinal));

        (await Minio.SendAsync("PUT", $"/{bucket}?policy", policy)).Status.ShouldBe(status);

        (await Minio.SendAsync("GET", $"/{bucket}?policy")).Text.ShouldContain(
            status == 204 ? MinioModeFixture.Policy("") : "NoSuchBucketPolicy"
        );
        (await fixture.Aws.SendAsync("PUT", $"/{bucket}?policy", policy)).Status.ShouldBe(400);
    }

    [Theory]
    [InlineData("text/html", "response-content-disposition=attachment%3B%20filename%3Da.html", 200)]
    [InlineData("text/html", "response-content-type=application/octet-stream", 200)]
    [InlineData("application/pdf", "response-content-disposition=inline", 200)]
    [InlineData("text/html", "response-content-disposition=inline", 400)]
    [InlineData("text/html", "response-content-encoding=gzip", 400)]
    [InlineData("text/plain", "response-content-type=text/html", 400)]
    [InlineData("text/plain", "response-content-type=image/svg%2Bxml", 400)]
    [InlineData("text/plain", "response-content-type=text/plain%3B,text/html", 400)]
    [InlineData("text/plain", "response-content-type=text/javascript&response-content-disposition=attachment", 400)]
    public async Task A_public_link_overrides_headers_unless_a_browser_could_run_the_object(
        string storedType,
        string query,
        int status
    )
    {
        var bucket = await fixture.CreateBucketAsync();
        var policy = MinioModeFixture.Policy(
            $$"""{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::{{bucket}}/*"}"""
        );
        foreach (var (server, expected) in new[] { (Minio, status), (fixture.Aws, 400) })
        {
            await server.SendAsync("PUT", $"/{bucket}?policy", policy);
            await server.SendAsync("PUT", $"/{bucket}/k", "data", headers: ("Content-Type", storedType));
            (await server.SendUnsignedAsync("GET", $"/{bucket}/k?{query}")).Status.ShouldBe(expected);
        }
    }

    [Fact]
    public async Task A_failed_HEAD_request_names_its_error_only_in_MinIO_mode()
    {
        (await Minio.SendAsync("HEAD", "/no-such-bucket/k")).Header("x-minio-error-code").ShouldBe("NoSuchBucket");
        (await fixture.Aws.SendAsync("HEAD", "/no-such-bucket/k")).Header("x-minio-error-code").ShouldBeNull();
    }

    private static async Task<string> StartUploadAsync(TestServer server, string bucket) =>
        $"/{bucket}/k?uploadId={(await server.SendAsync("POST", $"/{bucket}/k?uploads")).Element("UploadId")}";

    private static async Task<RawClientResponse> CompleteAsync(
        TestServer server,
        string bucket,
        string xmlns,
        string extra
    )
    {
        var upload = await StartUploadAsync(server, bucket);
        var eTag = (await server.SendAsync("PUT", upload + "&partNumber=1", "data")).Header("ETag");
        var request = new TestRequest("POST", upload, server.Endpoint.Authority).WithBody(
            $"""<CompleteMultipartUpload xmlns="{xmlns}"><Part><PartNumber>1</PartNumber><ETag>{eTag}</ETag>{extra}</Part></CompleteMultipartUpload>"""
        );
        new TestSigner(server.AccessKey, server.SecretKey, server.Region).SignHeader(
            request,
            TimeProvider.System.GetUtcNow()
        );
        return await server.SendAsync(request);
    }
}

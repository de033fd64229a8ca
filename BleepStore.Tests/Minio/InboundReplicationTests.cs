using System.Security.Cryptography;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Servers;
using BleepStore.Tests.Transfer.Import;

namespace BleepStore.Tests.Minio;

/// <summary>MinIO replicates into a server in MinIO mode.</summary>
public sealed class InboundReplicationTests
{
    private const string Bucket = MinioReplication.Bucket;

    private const string Id = "c7543c2c-e2cf-48c0-b866-d73a9f0a54b4";
    private const string Time = "2024-01-02T03:04:05.597387695Z";

    private static readonly (string, string) Replication = ("x-minio-source-replication-request", "true");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Clients)]
    public async Task Every_kind_of_change_arrives_from_a_real_MinIO()
    {
        await using var minio = await MinioServer.StartAsync();
        await using var server = await StartAsync();
        using var source = minio.Connect();
        await source.PutBucketAsync(
            new PutBucketRequest { BucketName = Bucket, ObjectLockEnabledForBucket = true },
            Token
        );
        var replication = new MinioReplication(minio);
        await replication.AddRuleAsync(server.Endpoint, server.AccessKey, server.SecretKey);

        var put = new PutObjectRequest
        {
            BucketName = Bucket,
            Key = "k",
            ContentBody = "1",
            ChecksumSHA256 = Convert.ToBase64String(SHA256.HashData("1"u8)),
        };
        var first = (await source.PutObjectAsync(put, Token)).VersionId;
        await source.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = Bucket,
                Key = "k",
                ContentBody = "2",
                ServerSideEncryptionMethod = "AES256",
            },
            Token
        );
        await PutPartsAsync(source, "parts", algorithm: null);
        await PutPartsAsync(source, "checksummed", ChecksumAlgorithm.SHA256);
        await replication.WaitAsync(() => CompareAsync(source, server.Client));
        var marker = (await source.DeleteObjectAsync(Bucket, "k", Token)).VersionId;
        await replication.WaitAsync(() => CompareAsync(source, server.Client));

        // The last steps of a live migration must accept what replication has written.
        var environment = ImportFixture.CreateEnvironment(MinioServer.AccessKey, MinioServer.SecretKey, server);
        (await ImportFixture.RunAsync(1, environment, minio.Endpoint, server.Endpoint, $"s3://{Bucket}")).ShouldContain(
            "5 already present, 1 failed"
        );
        (
            await ImportFixture.RunAsync(1, environment, minio.Endpoint, server.Endpoint, $"s3://{Bucket}", "--verify")
        ).ShouldNotContain("properties differ");

        await source.PutObjectTaggingAsync(
            new PutObjectTaggingRequest
            {
                BucketName = Bucket,
                Key = "parts",
                Tagging = new Tagging { TagSet = [new Tag { Key = "a", Value = "b" }] },
            },
            Token
        );
        await replication.WaitAsync("the tag of parts", async () =>
            (await server.Client.GetObjectMetadataAsync(Bucket, "parts", Token)).TagsCount == 1
        );
        var until = TimeProvider.System.GetUtcNow().UtcDateTime.Date.AddDays(2);
        await source.PutObjectRetentionAsync(
            new PutObjectRetentionRequest
            {
                BucketName = Bucket,
                Key = "checksummed",
                Retention = new ObjectLockRetention { Mode = "GOVERNANCE", RetainUntilDate = until },
            },
            Token
        );
        await replication.WaitAsync("the retention of checksummed", async () =>
            (await server.Client.GetObjectMetadataAsync(Bucket, "checksummed", Token)).ObjectLockRetainUntilDate
            == until
        );
        await source.DeleteObjectAsync(Bucket, "k", marker, Token);
        await source.DeleteObjectAsync(Bucket, "k", first, Token);
        await replication.WaitAsync(() => CompareAsync(source, server.Client));

        (await ListAsync(server.Client)).Count.ShouldBe(3);
        (await server.Client.GetObjectMetadataAsync(Bucket, "k", Token)).ServerSideEncryptionMethod.ShouldBe(
            ServerSideEncryptionMethod.AES256
        );
    }

    [Fact]
    [Part(Parts.Clients)]
    public async Task The_import_accepts_the_folders_and_empty_encrypted_objects_that_MinIO_replicated()
    {
        await using var minio = await MinioServer.StartAsync();
        await using var server = await StartAsync();
        using var source = minio.Connect();
        await source.PutBucketAsync(
            new PutBucketRequest { BucketName = Bucket, ObjectLockEnabledForBucket = true },
            Token
        );
        var replication = new MinioReplication(minio);
        await replication.AddRuleAsync(server.Endpoint, server.AccessKey, server.SecretKey);
        (string, string, string?)[] objects =
        [
            ("dir/", "", null),
            ("dir/s3/", "", "AES256"),
            ("s3", "", "AES256"),
            ("kms", "", "aws:kms"),
            ("data", "1", "aws:kms"),
        ];
        foreach (var (key, body, encryption) in objects)
        {
            await source.PutObjectAsync(
                new PutObjectRequest
                {
                    BucketName = Bucket,
                    Key = key,
                    ContentBody = body,
                    ServerSideEncryptionMethod = encryption,
                },
                Token
            );
        }

        await replication.WaitAsync(async () =>
        {
            var arrived = (await server.Client.ListVersionsAsync(Bucket, Token)).Versions ?? [];
            return objects
                .Select(item => item.Item1)
                .Except(arrived.Select(version => version.Key), StringComparer.Ordinal);
        });
        (await ListAsync(server.Client)).Count.ShouldBe(5);
        (await ListAsync(server.Client)).ShouldBe(await ListAsync(source), ignoreOrder: true);
        await replication.RemoveRuleAsync();

        var environment = ImportFixture.CreateEnvironment(MinioServer.AccessKey, MinioServer.SecretKey, server);
        await ImportFixture.RunAsync(0, environment, minio.Endpoint, server.Endpoint, $"s3://{Bucket}");
        await ImportFixture.RunAsync(0, environment, minio.Endpoint, server.Endpoint, $"s3://{Bucket}", "--verify");
    }

    [Fact]
    public async Task A_repeated_marker_stays_and_a_later_request_removes_it()
    {
        await using var server = await StartAsync();
        var client = new QueryClient(server);
        (
            await client.S3Async("HEAD", $"/{Bucket}/k?versionId={Id}", "", ("x-minio-source-proxy-request", "false"))
        ).Status.ShouldBe(404);

        (await MarkAsync(Time)).ShouldBe(1);
        (await MarkAsync(Time)).ShouldBe(1);
        (await MarkAsync("2024-01-02T03:04:06Z")).ShouldBe(0);
        (await MarkAsync(Time)).ShouldBe(1);
        (
            await client.S3Async(
                "HEAD",
                $"/{Bucket}/k?versionId={Id}",
                "",
                ("x-minio-source-proxy-request", "false"),
                ("x-minio-check-replication-ready", "true")
            )
        ).Status.ShouldBe(405);

        async Task<int> MarkAsync(string time)
        {
            (
                await client.S3Async(
                    "DELETE",
                    $"/{Bucket}/k?versionId={Id}",
                    "",
                    Replication,
                    ("x-minio-source-deletemarker", "true"),
                    ("x-minio-source-mtime", time)
                )
            ).Status.ShouldBe(204);
            return (await ListAsync(server.Client)).Count;
        }
    }

    [Fact]
    public async Task A_replica_needs_its_permission_and_its_digest_and_respects_locks()
    {
        await using var server = await StartAsync();
        var root = new QueryClient(server);
        var (accessKey, secret) = await root.CreateUserWithKeyAsync("writer");
        (
            await root.IamAsync(
                "PutUserPolicy",
                ("UserName", "writer"),
                ("PolicyName", "p"),
                ("PolicyDocument", QueryClient.Allow("s3:PutObject"))
            )
        ).Ok();
        var target = $"/{Bucket}/k?versionId={Id}";
        (string, string)[] headers =
        [
            Replication,
            ("x-minio-source-mtime", Time),
            ("x-minio-source-etag", "c4ca4238a0b923820dcc509a6f75849b"),
            ("x-amz-object-lock-legal-hold", "ON"),
            ("x-amz-object-lock-mode", "GOVERNANCE"),
            ("x-amz-object-lock-retain-until-date", "2024-02-01T00:00:00Z"),
        ];

        (await new QueryClient(server, accessKey, secret).S3Async("PUT", target, "1", headers)).Code.ShouldBe(
            "AccessDenied"
        );
        (await root.S3Async("PUT", target, "2", headers)).Code.ShouldBe("BadDigest");
        (
            await root.S3Async(
                "PUT",
                target,
                "1",
                [.. headers, ("x-minio-replication-server-side-encryption-sealed-key", "x")]
            )
        ).Status.ShouldBe(501);
        (await root.S3Async("PUT", target, "1", headers)).Status.ShouldBe(200);
        (await root.S3Async("PUT", target, "1", headers)).Status.ShouldBe(200);
        (await root.S3Async("DELETE", target, "", Replication)).Code.ShouldBe("AccessDenied");
        (await ListAsync(server.Client)).Count.ShouldBe(1);
    }

    [Fact]
    public async Task A_policy_that_requires_encryption_admits_an_encrypted_multipart_replica()
    {
        await using var server = await StartAsync();
        var policy = $$"""
            {"Statement":{"Effect":"Deny","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::{{Bucket}}/*",
            "Condition":{"Null":{"s3:x-amz-server-side-encryption":"true"} } } }
            """;
        await server.Client.PutBucketPolicyAsync(Bucket, policy, Token);
        var root = new QueryClient(server);
        var start = $"/{Bucket}/k?uploads&versionId={Id}";
        (await root.S3Async("POST", start, "", Replication)).Code.ShouldBe("AccessDenied");
        (
            await root.S3Async("POST", start, "", Replication, ("x-amz-server-side-encryption", "AES256"))
        ).Status.ShouldBe(200);
        var upload = (
            await server.Client.ListMultipartUploadsAsync(Bucket, Token)
        ).MultipartUploads.ShouldHaveSingleItem();
        var target = $"/{Bucket}/k?uploadId={upload.UploadId}";
        (await root.S3Async("PUT", target + "&partNumber=1", "1", Replication)).Status.ShouldBe(200);
        const string parts =
            "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>c4ca4238a0b923820dcc509a6f75849b</ETag></Part></CompleteMultipartUpload>";

        var completed = await root.S3Async(
            "POST",
            target,
            parts,
            Replication,
            ("x-minio-source-mtime", Time),
            ("x-minio-source-etag", "tag-1")
        );

        completed.ShouldBe((200, null));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_change_of_an_encrypted_replica_arrives_and_lifts_only_the_hold_of_its_source(bool isOwnHold)
    {
        await using var server = await StartAsync();
        var policy = $$"""
            {"Statement":{"Effect":"Deny","Principal":"*","Action":"s3:ReplicateObject","Resource":"arn:aws:s3:::{{Bucket}}/*",
            "Condition":{"Null":{"s3:x-amz-server-side-encryption":"true"} } } }
            """;
        await server.Client.PutBucketPolicyAsync(Bucket, policy, Token);
        var root = new QueryClient(server);
        var target = $"/{Bucket}/k?versionId={Id}";
        (string, string)[] put = [Replication, ("x-minio-source-mtime", Time), ("x-minio-source-etag", "tag")];
        (await root.S3Async("PUT", target, "1", put)).Code.ShouldBe("AccessDenied");
        (await root.S3Async("GET", $"/{Bucket}/k?versionId=None")).Code.ShouldBe("InvalidArgument");
        (await root.S3Async("PUT", target, "1", [.. put, ("x-amz-server-side-encryption", "AES256")])).Status.ShouldBe(
            200
        );
        await SendHoldAsync("ON");
        if (isOwnHold)
        {
            var hold = new ObjectLockLegalHold { Status = ObjectLockLegalHoldStatus.On };
            await server.Client.PutObjectLegalHoldAsync(
                new()
                {
                    BucketName = Bucket,
                    Key = "k",
                    LegalHold = hold,
                },
                Token
            );
        }

        await SendHoldAsync("OFF");

        var stored = await server.Client.GetObjectMetadataAsync(Bucket, "k", Token);
        stored.ObjectLockLegalHoldStatus.Value.ShouldBe(isOwnHold ? "ON" : "OFF");

        async Task SendHoldAsync(string status)
        {
            (string, string)[] copy =
            [
                Replication,
                ("x-amz-copy-source", target),
                ("x-amz-object-lock-legal-hold", status),
            ];
            (await root.S3Async("PUT", target, "", copy)).ShouldBe((200, null));
        }
    }

    private static async Task<IEnumerable<object>> CompareAsync(AmazonS3Client source, AmazonS3Client target)
    {
        var arrived = await ListAsync(target);
        var expected = await ListAsync(source);
        var surplus = arrived.Except(expected, StringComparer.Ordinal).Select(version => $"the removal of {version}");
        return expected.Except(arrived, StringComparer.Ordinal).Concat(surplus);
    }

    private static async Task<TestServer> StartAsync()
    {
        var server = await TestServer.StartAsync(options =>
            options
                .Set("server.compatibility", "minio")
                .Set("encryption.kms.keys.0.id", MinioServer.KmsKey)
                .Set("encryption.kms.keys.0.material", Convert.ToBase64String(new byte[32]))
        );
        await server.Client.PutBucketAsync(
            new PutBucketRequest { BucketName = Bucket, ObjectLockEnabledForBucket = true },
            Token
        );
        return server;
    }

    private static async Task<HashSet<string>> ListAsync(AmazonS3Client client) =>
        ((await client.ListVersionsAsync(Bucket, Token)).Versions ?? [])
            .Select(version =>
                $"{version.Key} {version.VersionId} {version.IsLatest} {version.LastModified:s}"
                + (version.IsDeleteMarker == true ? "" : version.ETag)
            )
            .ToHashSet(StringComparer.Ordinal);

    private static async Task PutPartsAsync(AmazonS3Client client, string key, ChecksumAlgorithm? algorithm)
    {
        var started = await client.InitiateMultipartUploadAsync(
            new InitiateMultipartUploadRequest
            {
                BucketName = Bucket,
                Key = key,
                ChecksumAlgorithm = algorithm,
            },
            Token
        );
        var complete = new CompleteMultipartUploadRequest
        {
            BucketName = Bucket,
            Key = key,
            UploadId = started.UploadId,
        };
        foreach (var (number, size) in new[] { (1, 5 << 20), (2, 9) })
        {
            await using var data = new MemoryStream(SeededBytes.Create(size, number));
            complete.AddPartETagsAndChecksums(
                await client.UploadPartAsync(
                    new UploadPartRequest
                    {
                        BucketName = Bucket,
                        Key = key,
                        UploadId = started.UploadId,
                        PartNumber = number,
                        InputStream = data,
                        ChecksumSHA256 = algorithm is null
                            ? null
                            : Convert.ToBase64String(SHA256.HashData(data.ToArray())),
                    },
                    Token
                )
            );
        }

        await client.CompleteMultipartUploadAsync(complete, Token);
    }
}

using System.Globalization;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.S3.Operations.Pairs;
using BleepStore.Tests.Storage;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Transfer.MetadataExportImport;

/// <summary>Tests moving metadata to another engine and buckets to another server.</summary>
[Part(Parts.Processes)]
public sealed class MoveTests
{
    private const string Bucket = "moved";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [Part(Parts.Lengthy)]
    [InlineData("local")]
    [InlineData("postgres")]
    public async Task A_store_is_unchanged_after_its_metadata_moves_to_another_engine(string engine)
    {
        var file = Path.GetTempFileName();
        await using var server = await ServerProcess.StartAsync(Token);
        var before = await FillAsync(server);
        await server.StopAsync(Token);
        var settings = new Dictionary<string, string?>
        {
            ["BLEEPSTORE__METADATA__ENGINE"] = engine,
            ["BLEEPSTORE__METADATA__LOCAL__ROOT_DIR"] = Path.Combine(server.DataDirectory, "journal"),
            ["BLEEPSTORE__ENCRYPTION__ROOT_KEY_FILE"] = Path.Combine(server.DataDirectory, "root.key"),
        };
        if (engine == "postgres")
        {
            settings["BLEEPSTORE__METADATA__POSTGRES__CONNECTION_STRING"] = (
                await SharedServers.GetPostgresAsync()
            ).ConnectionString;
            settings["BLEEPSTORE__METADATA__POSTGRES__SCHEMA"] = SharedEngines.NewName("moved");
        }

        await RunAsync(server, new Dictionary<string, string?>(), "meta", "export", file, "--include-credentials");
        for (var round = 0; round < 2; round++)
        {
            // The import is idempotent.
            await RunAsync(server, settings, "meta", "import", file);
        }

        await server.RestartAsync(Token, options => options with { Environment = settings });
        using var client = TwoServers.ClientOf(server);
        (await DescribeAsync(client, withTimes: true)).ShouldBe(before);
        await client.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = Bucket,
                Key = "new",
                ContentBody = "new",
            },
            Token
        );
        File.Delete(file);
    }

    [Fact]
    public async Task A_bucket_imported_from_another_server_matches_its_source()
    {
        await using var source = await ServerProcess.StartAsync(Token);
        await using var target = await ServerProcess.StartAsync(Token);
        var before = await FillAsync(source);
        var variables = new Dictionary<string, string?>
        {
            ["AWS_ACCESS_KEY_ID"] = ServerProcess.AccessKey,
            ["AWS_SECRET_ACCESS_KEY"] = ServerProcess.SecretKey,
        };
        string[] command =
        [
            "import",
            $"s3://{Bucket}",
            "--endpoint-url",
            source.S3Url.ToString(),
            "--url",
            target.S3Url.ToString(),
        ];
        using var client = TwoServers.ClientOf(target);
        (await RunAsync(target, variables, [.. command, "--dry-run"])).ShouldContain(
            "import: 6 versions would be copied"
        );
        ((await client.ListBucketsAsync(Token)).Buckets ?? []).ShouldBeEmpty();
        await RunAsync(target, variables, command);
        (await RunAsync(target, variables, [.. command, "--dry-run"])).ShouldContain(
            "import: 0 versions would be copied"
        );
        (await DescribeAsync(client, withTimes: true)).ShouldBe(before);

        // Existing objects are not copied again.
        (await RunAsync(target, variables, command)).ShouldContain(" 0 ");
        (await DescribeAsync(client, withTimes: true)).ShouldBe(before);
    }

    /// <summary>Creates versions, a delete marker, tags, metadata, and small, large and multipart objects.</summary>
    private static async Task<string> FillAsync(ServerProcess server)
    {
        using var client = TwoServers.ClientOf(server);
        await client.PutBucketAsync(Bucket, Token);
        await client.PutBucketVersioningAsync(
            new PutBucketVersioningRequest
            {
                BucketName = Bucket,
                VersioningConfig = new S3BucketVersioningConfig { Status = VersionStatus.Enabled },
            },
            Token
        );
        foreach (var (key, length) in new[] { ("ä b+c", 10), ("ä b+c", 20), ("large", 300_000), ("gone", 5) })
        {
            var put = new PutObjectRequest
            {
                BucketName = Bucket,
                Key = key,
                InputStream = new MemoryStream(TestBytes.Make(length)),
                ContentType = "text/plain",
                TagSet = [new Tag { Key = "kind", Value = key }],
            };
            put.Metadata.Add("note", "kept");
            await client.PutObjectAsync(put, Token);
        }

        await client.DeleteObjectAsync(Bucket, "gone", Token);
        var upload = (await client.InitiateMultipartUploadAsync(Bucket, "parts", Token)).UploadId;
        var parts = new List<PartETag>();
        for (var number = 1; number <= 2; number++)
        {
            var part = await client.UploadPartAsync(
                new UploadPartRequest
                {
                    BucketName = Bucket,
                    Key = "parts",
                    UploadId = upload,
                    PartNumber = number,
                    InputStream = new MemoryStream(TestBytes.Make(number == 1 ? 5 << 20 : 100)),
                },
                Token
            );
            parts.Add(new PartETag(number, part.ETag));
        }

        await client.CompleteMultipartUploadAsync(
            new CompleteMultipartUploadRequest
            {
                BucketName = Bucket,
                Key = "parts",
                UploadId = upload,
                PartETags = parts,
            },
            Token
        );
        return await DescribeAsync(client, withTimes: true);
    }

    /// <summary>Describes everything that a client can see in the bucket.</summary>
    private static async Task<string> DescribeAsync(AmazonS3Client client, bool withTimes)
    {
        var lines = new List<string>();
        foreach (var version in (await client.ListVersionsAsync(Bucket, Token)).Versions)
        {
            var line = string.Create(
                CultureInfo.InvariantCulture,
                $"{version.Key} {version.IsLatest} {version.IsDeleteMarker} {version.Size} {version.ETag}"
            );
            if (withTimes)
                line += string.Create(CultureInfo.InvariantCulture, $" {version.LastModified:O}");
            if (version.IsDeleteMarker != true)
            {
                using var got = await client.GetObjectAsync(
                    new GetObjectRequest
                    {
                        BucketName = Bucket,
                        Key = version.Key,
                        VersionId = version.VersionId,
                    },
                    Token
                );
                var bytes = new MemoryStream();
                await got.ResponseStream.CopyToAsync(bytes, Token);
                var tags = await client.GetObjectTaggingAsync(
                    new GetObjectTaggingRequest
                    {
                        BucketName = Bucket,
                        Key = version.Key,
                        VersionId = version.VersionId,
                    },
                    Token
                );
                line +=
                    $" {got.Headers.ContentType} {got.Metadata["note"]} {string.Join(',', (tags.Tagging ?? []).Select(tag => tag.Value))} {Convert.ToHexString(System.Security.Cryptography.SHA256.HashData(bytes.ToArray()))}";
            }

            lines.Add(line);
        }

        return string.Join('\n', lines);
    }

    private static async Task<string> RunAsync(
        ServerProcess server,
        Dictionary<string, string?> settings,
        params string[] arguments
    )
    {
        var variables = new Dictionary<string, string>
        {
            ["BLEEPSTORE__METADATA__SQLITE__PATH"] = Path.Combine(server.DataDirectory, "metadata.db"),
            ["BLEEPSTORE__STORAGE__LOCAL__ROOT_DIR"] = Path.Combine(server.DataDirectory, "objects"),
        };
        foreach (var (name, value) in settings)
            variables[name] = value ?? "";
        var result = await ToolProcess.RunSuccessfullyAsync(
            new ToolCommand(RepositoryPaths.ServerExecutable, arguments)
            {
                Environment = variables,
                WorkingDirectory = server.DataDirectory,
            },
            Token
        );
        return result.StandardOutput + result.StandardError;
    }
}

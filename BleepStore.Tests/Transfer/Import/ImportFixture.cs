using System.Security.Cryptography;
using System.Text;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Api.CommandLine;
using BleepStore.Tests.Storage;
using BleepStore.Tests.Support.Servers;
using Algorithm = BleepStore.S3.Wire.Checksums.ChecksumAlgorithm;

namespace BleepStore.Tests.Transfer.Import;

/// <summary>Two in-process servers, and the <c>import</c> command between them.</summary>
public sealed class ImportFixture : IAsyncLifetime
{
    public TestServer Source { get; private set; } = null!;

    public TestServer Target { get; private set; } = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        Source = await TestServer.StartAsync(options =>
            WithKmsKey(Backdating.Allow(options), "source-only")
                .Set("encryption.allow_customer_keys_over_http", "true")
                .AddUser("guest", "guest-secret", id: "guest")
        );
        Target = await TestServer.StartAsync(options => Backdating.Allow(options));
    }

    public async ValueTask DisposeAsync()
    {
        await Source.DisposeAsync();
        await Target.DisposeAsync();
    }

    public static TestServerOptions WithKmsKey(TestServerOptions options, string id) =>
        options
            .Set("encryption.kms.keys.0.id", id)
            .Set("encryption.kms.keys.0.material", Convert.ToBase64String(new byte[32]));

    internal static Dictionary<string, string> CreateEnvironment(
        string sourceKey,
        string sourceSecret,
        TestServer target
    ) =>
        new(StringComparer.Ordinal)
        {
            ["AWS_ACCESS_KEY_ID"] = sourceKey,
            ["AWS_SECRET_ACCESS_KEY"] = sourceSecret,
            ["AWS_REGION"] = "us-east-1",
            ["AWS_EC2_METADATA_DISABLED"] = "true",
            ["BLEEPSTORE__AUTH__ACCESS_KEY"] = target.AccessKey,
            ["BLEEPSTORE__AUTH__SECRET_KEY"] = target.SecretKey,
        };

    /// <summary>Runs the command, requires the exit code, and returns all output.</summary>
    internal static async Task<string> RunAsync(
        int exitCode,
        Dictionary<string, string> environment,
        Uri source,
        Uri target,
        params string[] arguments
    )
    {
        await using var output = new StringWriter();
        var actual = await CommandLineApp.RunAsync(
            ["import", .. arguments, "--endpoint-url", source.ToString(), "--url", target.ToString()],
            environment,
            output,
            output
        );
        actual.ShouldBe(exitCode, output.ToString());
        return output.ToString();
    }

    public Task<string> RunAsync(int exitCode, string bucket, params string[] options) =>
        RunAsync(
            exitCode,
            CreateEnvironment(Source.AccessKey, Source.SecretKey, Target),
            Source.Endpoint,
            Target.Endpoint,
            ["s3://" + bucket, .. options]
        );

    public async Task ShouldBeEqualAsync(string bucket) =>
        (await BucketDump.ReadAsync(Target.Client, bucket)).ShouldBe(await BucketDump.ReadAsync(Source.Client, bucket));

    public static async Task<string> PutAsync(
        IAmazonS3 client,
        string bucket,
        string key,
        string body,
        Action<PutObjectRequest>? change = null
    )
    {
        var request = new PutObjectRequest
        {
            BucketName = bucket,
            Key = key,
            ContentBody = body,
            UseChunkEncoding = false,
        };
        change?.Invoke(request);
        var bytes = Encoding.UTF8.GetBytes(body);
        request.MD5Digest = Convert.ToBase64String(MD5.HashData(bytes));
        if (request.ChecksumAlgorithm == ChecksumAlgorithm.SHA256)
            request.ChecksumSHA256 = Checksum(Algorithm.Sha256, bytes);
        else if (request.ChecksumAlgorithm == ChecksumAlgorithm.CRC32)
            request.ChecksumCRC32 = Checksum(Algorithm.Crc32, bytes);
        return (await client.PutObjectAsync(request, Token)).VersionId;
    }

    /// <summary>Uploads an object of two parts.</summary>
    public static async Task PutPartsAsync(IAmazonS3 client, InitiateMultipartUploadRequest start, int lastNumber = 2)
    {
        var (bucket, key, id) = (
            start.BucketName,
            start.Key,
            (await client.InitiateMultipartUploadAsync(start, Token)).UploadId
        );
        var parts = new List<PartETag>();
        foreach (var (number, size) in new[] { (1, (5 << 20) + 3), (lastNumber, 7) })
        {
            var bytes = TestBytes.Make(size);
            var part = new UploadPartRequest
            {
                BucketName = bucket,
                Key = key,
                UploadId = id,
                PartNumber = number,
                InputStream = new MemoryStream(bytes),
                UseChunkEncoding = false,
            };
            var checksum = start.ChecksumAlgorithm is null ? null : Checksum(Algorithm.Crc32, bytes);
            if (checksum is not null)
                part.ChecksumCRC32 = checksum;
            parts.Add(
                new PartETag(number, (await client.UploadPartAsync(part, Token)).ETag) { ChecksumCRC32 = checksum }
            );
        }

        await client.CompleteMultipartUploadAsync(
            new CompleteMultipartUploadRequest
            {
                BucketName = bucket,
                Key = key,
                UploadId = id,
                PartETags = parts,
            },
            Token
        );
    }

    public static async Task<string> ReadAsync(IAmazonS3 client, string bucket, string key)
    {
        using var found = await client.GetObjectAsync(bucket, key, Token);
        using var reader = new StreamReader(found.ResponseStream);
        return await reader.ReadToEndAsync(Token);
    }

    public static async Task<string[]> ListAsync(IAmazonS3 client, string bucket) =>
        [.. ((await client.ListObjectsAsync(bucket, Token)).S3Objects ?? []).Select(found => found.Key)];

    public static Task ExpireAsync(IAmazonS3 client, string bucket) =>
        client.PutLifecycleConfigurationAsync(
            bucket,
            new LifecycleConfiguration
            {
                Rules =
                [
                    new LifecycleRule
                    {
                        Id = "old",
                        Status = LifecycleRuleStatus.Enabled,
                        Filter = new LifecycleFilter
                        {
                            LifecycleFilterPredicate = new LifecyclePrefixPredicate { Prefix = "logs/" },
                        },
                        Expiration = new LifecycleRuleExpiration { Days = 14 },
                    },
                ],
            },
            Token
        );

    public static Task PublishAsync(IAmazonS3 client, string bucket) =>
        client.PutBucketPolicyAsync(
            bucket,
            $$"""{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":["*"]},"Action":["s3:GetObject"],"Resource":["arn:aws:s3:::{{bucket}}/public/*"]}]}""",
            Token
        );

    // Checksums are computed in advance, because MinIO does not see those that the SDK computes itself.
    private static string Checksum(Algorithm algorithm, byte[] bytes) =>
        Convert.ToBase64String(BleepStore.S3.Wire.Checksums.RunningChecksum.Compute(algorithm, bytes));
}

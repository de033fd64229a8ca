using System.Globalization;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Emulators;
using BleepStore.Metadata.DynamoDb;
using BleepStore.Metadata.Shared;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace BleepStore.Tests.Metadata;

/// <summary>Verifies the database request counts and DynamoDB capacity units in docs/reference/engines.md.</summary>
public sealed class SharedCostTests
{
    private const string Bucket = "bucket";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Slow)]
    public async Task Database_request_counts_match_the_documentation()
    {
        await using var server = await DynamoServer.StartAsync();
        var rows = new CountingRowStore(
            await DynamoRowStore.OpenAsync(
                new DynamoOptions(
                    "t",
                    "us-east-1",
                    server.Endpoint.ToString(),
                    new BasicAWSCredentials("test", "test")
                ),
                Token
            )
        );
        var metadata = await SharedMetadataStore.OpenAsync(
            rows,
            new SharedStoreOptions { CacheTtl = TimeSpan.FromHours(1) },
            crashPoint: null,
            SharedEngines.FailTheTest,
            Token
        );

        // Background work also sends database requests.
        await using var host = await S3TestHost.StartAsync(
            TestEngines.Memory,
            metadata,
            services => services.RemoveAll<IHostedService>(),
            domains: []
        );
        using var client = host.Client();
        await client.PutBucketAsync(Bucket, Token);
        for (var index = 0; index < 100; index++)
            await PutAsync(client, string.Create(CultureInfo.InvariantCulture, $"listed/{index:d3}"));

        (string Request, Func<Task> Make)[] requests =
        [
            ("PUT", () => PutAsync(client, "a")),
            ("PUT over an object", () => PutAsync(client, "a")),
            ("GET", () => GetAsync(client, "a")),
            ("GET of a missing key", () => Should.ThrowAsync<AmazonS3Exception>(() => GetAsync(client, "b"))),
            ("HEAD", () => client.GetObjectMetadataAsync(Bucket, "a", Token)),
            ("copy", () => client.CopyObjectAsync(Bucket, "a", Bucket, "copy", Token)),
            ("a page of 100 keys", () =>
                client.ListObjectsV2Async(new ListObjectsV2Request { BucketName = Bucket, Prefix = "listed/" }, Token)
            ),
            ("DELETE", () => client.DeleteObjectAsync(Bucket, "a", Token)),
            ("DeleteObjects of 100 keys", () =>
                client.DeleteObjectsAsync(
                    new DeleteObjectsRequest
                    {
                        BucketName = Bucket,
                        Objects =
                        [
                            .. Enumerable
                                .Range(0, 100)
                                .Select(index => new KeyVersion
                                {
                                    Key = string.Create(CultureInfo.InvariantCulture, $"listed/{index:d3}"),
                                }),
                        ],
                    },
                    Token
                )
            ),
        ];
        var table = new List<string>();
        foreach (var (request, make) in requests)
        {
            rows.Take();
            var (read, written) = (server.ReadUnits, server.WriteUnits);
            await make();
            table.Add(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"| {request} | {rows.Take()} | {server.ReadUnits - read:0.#} | {server.WriteUnits - written:0.#} |"
                )
            );
        }

        var document = await File.ReadAllTextAsync(
            Path.Combine(RepositoryPaths.Root, "docs", "reference", "engines.md"),
            Token
        );
        document.ShouldContain(string.Join('\n', table));
    }

    private static Task<PutObjectResponse> PutAsync(AmazonS3Client client, string key) =>
        client.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = Bucket,
                Key = key,
                ContentBody = "hello",
            },
            Token
        );

    private static async Task GetAsync(AmazonS3Client client, string key)
    {
        using var got = await client.GetObjectAsync(Bucket, key, Token);
        await got.ResponseStream.CopyToAsync(Stream.Null, Token);
    }
}

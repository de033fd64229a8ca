using System.Collections.Concurrent;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Storage.Aws;
using BleepStore.Storage.Gateways;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>Verifies the provider request counts in docs/reference/storage.md.</summary>
public sealed class AwsCostTests
{
    private const string Bucket = "bucket";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Slow)]
    public async Task Provider_request_counts_match_the_documentation()
    {
        await using var upstream = await S3TestHost.StartAsync();
        var provider = upstream.Client();
        await provider.PutBucketAsync("blobs", Token);
        await using var storage = await GatewayObjectStorage.OpenAsync(
            new S3BlobProvider(provider, "blobs", ""),
            Token
        );
        await storage.ClaimAsync(new string('a', 32), 1, Token);
        await using var host = await S3TestHost.StartAsync(configure: services =>
            services.AddSingleton<BleepStore.Storage.IObjectStorage>(storage)
        );
        using var client = host.Client();
        await client.PutBucketAsync(Bucket, Token);
        var asked = new ConcurrentQueue<string>();
        provider.BeforeRequestEvent += (_, arguments) =>
            asked.Enqueue(
                ((WebServiceRequestEventArgs)arguments)
                    .Request.GetType()
                    .Name.Replace("Request", "", StringComparison.Ordinal)
            );
        (string Request, Func<Task> Make)[] requests =
        [
            ("PUT of 4 KiB", () => PutAsync(client, "small", 4096)),
            ("PUT of 1 MiB", () => PutAsync(client, "a", 1 << 20)),
            ("PUT of 20 MiB", () => PutAsync(client, "large", 20 << 20)),
            ("GET of 1 MiB", () => GetAsync(client, null)),
            ("GET of a range", () => GetAsync(client, new ByteRange(70_000, 700_000))),
            ("copy of 1 MiB", () => client.CopyObjectAsync(Bucket, "a", Bucket, "copy", Token)),
            ("HEAD, listing, tags", async () =>
            {
                await client.GetObjectMetadataAsync(Bucket, "a", Token);
                await client.ListObjectsV2Async(new ListObjectsV2Request { BucketName = Bucket }, Token);
                await client.GetObjectTaggingAsync(
                    new GetObjectTaggingRequest { BucketName = Bucket, Key = "a" },
                    Token
                );
            }),
            ("DELETE", async () =>
            {
                await client.DeleteObjectAsync(Bucket, "a", Token);
                while (await host.Collector.CollectBatchAsync(Token))
                {
                    // Wait until everything is deleted.
                }
            }),
        ];
        var rows = new List<string>();
        foreach (var (request, make) in requests)
        {
            asked.Clear();
            await make();
            var calls = asked.GroupBy(name => name).Select(group => $"{group.Count()} {group.Key}");
            rows.Add($"| {request} | {(asked.IsEmpty ? "nothing" : string.Join(", ", calls))} |");
        }

        var document = await File.ReadAllTextAsync(
            Path.Combine(RepositoryPaths.Root, "docs", "reference", "storage.md"),
            Token
        );
        document.ShouldContain(string.Join('\n', rows));
    }

    private static Task<PutObjectResponse> PutAsync(AmazonS3Client client, string key, int length) =>
        client.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = Bucket,
                Key = key,
                InputStream = new MemoryStream(TestBytes.Make(length)),
            },
            Token
        );

    private static async Task GetAsync(AmazonS3Client client, ByteRange? range)
    {
        using var got = await client.GetObjectAsync(
            new GetObjectRequest
            {
                BucketName = Bucket,
                Key = "a",
                ByteRange = range,
            },
            Token
        );
        await got.ResponseStream.CopyToAsync(Stream.Null, Token);
    }
}

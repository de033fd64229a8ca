using System.Globalization;
using System.Net;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Emulators;
using BleepStore.Metadata.DynamoDb;
using BleepStore.Metadata.Shared;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Metadata;

/// <summary>When a shared database throttles, fails or is unavailable, clients get a timely response, no acknowledged write is lost, and no restart is needed.</summary>
public sealed class SharedFaultTests
{
    private const string Bucket = "bucket";
    private const string InternalError = "";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [Part(Parts.Slow)]
    [InlineData("ProvisionedThroughputExceededException")]
    [InlineData("RequestLimitExceeded")]
    [InlineData(InternalError)]
    public async Task Transient_faults_are_invisible_to_clients(string fault)
    {
        await using var server = await DynamoServer.StartAsync();
        await using var host = await StartAsync(server, TimeSpan.FromSeconds(20));
        using var client = host.Client();
        await client.PutBucketAsync(Bucket, Token);
        var chance = new Random(20261224);
        server.FaultInjector = _ =>
        {
            lock (chance)
                return chance.Next(3) == 0 ? fault : null;
        };
        for (var index = 0; index < 20; index++)
        {
            await PutAsync(client, Name(index));
            (await client.GetObjectMetadataAsync(Bucket, Name(index), Token)).ContentLength.ShouldBe(5);
        }

        server.FaultInjector = null;
        (await client.ListObjectsV2Async(new ListObjectsV2Request { BucketName = Bucket }, Token)).KeyCount.ShouldBe(
            20
        );
        var bucket = (await host.Metadata.FindBucketAsync(Bucket, Token))!;
        (await host.Metadata.CountAsync(bucket.BucketId, Token)).Objects.ShouldBe(20);
    }

    [Theory]
    [Part(Parts.Slow)]
    [InlineData("ProvisionedThroughputExceededException")]
    [InlineData(InternalError)]
    public async Task Clients_get_503_during_a_database_outage_and_succeed_afterward(string fault)
    {
        await using var server = await DynamoServer.StartAsync();
        await using var host = await StartAsync(server, TimeSpan.FromMilliseconds(300));
        using var client = host.Client();
        await client.PutBucketAsync(Bucket, Token);
        await PutAsync(client, "before");
        server.FaultInjector = _ => fault;
        (await Should.ThrowAsync<AmazonS3Exception>(() => PutAsync(client, "lost"))).StatusCode.ShouldBe(
            HttpStatusCode.ServiceUnavailable
        );
        (
            await Should.ThrowAsync<AmazonS3Exception>(() => client.GetObjectMetadataAsync(Bucket, "before", Token))
        ).StatusCode.ShouldBe(HttpStatusCode.ServiceUnavailable);

        server.FaultInjector = null;
        (await client.GetObjectMetadataAsync(Bucket, "before", Token)).ContentLength.ShouldBe(5);
        await PutAsync(client, "after");
        (await client.ListObjectsV2Async(new ListObjectsV2Request { BucketName = Bucket }, Token))
            .S3Objects.Select(found => found.Key)
            .ShouldBe(["after", "before"]);
    }

    private static async Task<S3TestHost> StartAsync(DynamoServer server, TimeSpan patience)
    {
        var rows = await DynamoRowStore.OpenAsync(
            new DynamoOptions("t", "us-east-1", server.Endpoint.ToString(), new BasicAWSCredentials("test", "test")),
            Token
        );
        var metadata = await SharedMetadataStore.OpenAsync(
            rows,
            new SharedStoreOptions { RetryTimeout = patience },
            crashPoint: null,
            SharedEngines.FailTheTest,
            Token
        );
        return await S3TestHost.StartAsync(TestEngines.Memory, metadata, configure: null, domains: []);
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

    private static string Name(int number) => string.Create(CultureInfo.InvariantCulture, $"key-{number:d3}");
}

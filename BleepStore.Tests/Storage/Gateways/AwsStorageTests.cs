using BleepStore.Storage.Aws;
using BleepStore.Storage.Gateways;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>Blobs on an S3 server, which is a separate BleepStore instance.</summary>
[Part(Parts.Slow)]
public sealed class AwsStorageTests(TestServerFixture upstream) : ProviderContract, IClassFixture<TestServerFixture>
{
    private const string Bucket = "blobs";

    private protected override async ValueTask<IBlobProvider> ConnectAsync(string prefix)
    {
        var client = upstream.Server.CreateClient(upstream.Server.AccessKey, upstream.Server.SecretKey, config =>
        {
            config.RequestChecksumCalculation = Amazon.Runtime.RequestChecksumCalculation.WHEN_REQUIRED;
            config.ResponseChecksumValidation = Amazon.Runtime.ResponseChecksumValidation.WHEN_REQUIRED;
        });
        await client.PutBucketAsync(Bucket, Token);
        return new S3BlobProvider(client, Bucket, prefix);
    }
}

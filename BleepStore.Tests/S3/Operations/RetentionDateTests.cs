using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.S3.Operations;

/// <summary>The dates of a default retention.</summary>
public sealed class RetentionDateTests(TestServerFixture fixture) : IClassFixture<TestServerFixture>
{
    private const string Key = "contract";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private AmazonS3Client Client => fixture.Server.Client;

    [Theory]
    [InlineData("backdated-whole", false)]
    [InlineData("backdated-parts", true)]
    public async Task A_client_cannot_backdate_an_upload_or_its_default_retention(string bucket, bool hasParts)
    {
        await CreateVaultAsync(bucket);
        using var client = fixture.Server.CreateClient(fixture.Server.AccessKey, fixture.Server.SecretKey);
        client.BeforeRequestEvent += (_, sent) =>
            ((Amazon.Runtime.WebServiceRequestEventArgs)sent).Headers["x-bleepstore-original-time"] =
                "2020-01-01T00:00:00Z";

        await (hasParts ? PutPartsAsync(client, bucket) : PutAsync(client, bucket));

        var head = await Client.GetObjectMetadataAsync(bucket, Key, Token);
        head.LastModified!.Value.ToUniversalTime().Year.ShouldBeGreaterThan(2020);
        head.ObjectLockRetainUntilDate!.Value.ShouldBeGreaterThan(
            TimeProvider.System.GetUtcNow().UtcDateTime.AddDays(28)
        );
    }

    [Fact]
    public async Task The_date_that_was_returned_can_be_stored_again_but_no_earlier_one()
    {
        const string Bucket = "same-date";
        await CreateVaultAsync(Bucket);
        await PutAsync(Client, Bucket);
        var retention = (
            await Client.GetObjectRetentionAsync(new() { BucketName = Bucket, Key = Key }, Token)
        ).Retention;
        var request = new PutObjectRetentionRequest
        {
            BucketName = Bucket,
            Key = Key,
            Retention = retention,
        };

        await Client.PutObjectRetentionAsync(request, Token);

        retention.RetainUntilDate = retention.RetainUntilDate!.Value.AddMilliseconds(-1);
        var denial = await Should.ThrowAsync<AmazonS3Exception>(() => Client.PutObjectRetentionAsync(request, Token));
        denial.ErrorCode.ShouldBe("AccessDenied");
    }

    private static async Task PutAsync(AmazonS3Client client, string bucket) =>
        await client.PutObjectAsync(
            new()
            {
                BucketName = bucket,
                Key = Key,
                ContentBody = "data",
            },
            Token
        );

    private static async Task PutPartsAsync(AmazonS3Client client, string bucket)
    {
        var id = (await client.InitiateMultipartUploadAsync(bucket, Key, Token)).UploadId;
        await using var data = new MemoryStream([1]);
        var part = await client.UploadPartAsync(
            new()
            {
                BucketName = bucket,
                Key = Key,
                UploadId = id,
                PartNumber = 1,
                InputStream = data,
            },
            Token
        );
        await client.CompleteMultipartUploadAsync(
            new()
            {
                BucketName = bucket,
                Key = Key,
                UploadId = id,
                PartETags = [new(1, part.ETag)],
            },
            Token
        );
    }

    private async Task CreateVaultAsync(string bucket)
    {
        await Client.PutBucketAsync(
            new PutBucketRequest { BucketName = bucket, ObjectLockEnabledForBucket = true },
            Token
        );
        var configuration = new ObjectLockConfiguration
        {
            ObjectLockEnabled = ObjectLockEnabled.Enabled,
            Rule = new()
            {
                DefaultRetention = new() { Mode = ObjectLockRetentionMode.Compliance, Days = 30 },
            },
        };
        await Client.PutObjectLockConfigurationAsync(
            new() { BucketName = bucket, ObjectLockConfiguration = configuration },
            Token
        );
    }
}

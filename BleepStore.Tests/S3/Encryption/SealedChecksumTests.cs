using System.Security.Cryptography;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Metadata;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.S3.Encryption;

/// <summary>Only a client with the SSE-C key learns the checksum of the plaintext.</summary>
public sealed class SealedChecksumTests
{
    private const string Bucket = "files";

    private static readonly string Key = Convert.ToBase64String(TestEncryption.Key(1));
    private static readonly ServerSideEncryptionCustomerMethod Method = ServerSideEncryptionCustomerMethod.AES256;
    private static readonly byte[] Digest = SHA256.HashData("4711"u8);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("put")]
    [InlineData("copy")]
    [InlineData("parts")]
    public async Task The_metadata_lacks_the_checksum_that_a_read_returns(string write)
    {
        await using var server = await TestServer.StartAsync(options =>
            options.Set("encryption.allow_customer_keys_over_http", "true")
        );
        var client = server.Client;
        await client.PutBucketAsync(Bucket, Token);
        await (write == "parts" ? UploadAsync(client) : PutAsync(client, isCopied: write == "copy"));
        var expected = write == "parts" ? SHA256.HashData(Digest) : Digest;

        var head = await client.GetObjectMetadataAsync(
            new()
            {
                BucketName = Bucket,
                Key = "pin",
                ChecksumMode = ChecksumMode.ENABLED,
                ServerSideEncryptionCustomerMethod = Method,
                ServerSideEncryptionCustomerProvidedKey = Key,
            },
            Token
        );

        head.ChecksumSHA256.Split('-')[0].ShouldBe(Convert.ToBase64String(expected));
        var metadata = server.Services.GetRequiredService<IMetadataStore>();
        var bucket = await metadata.FindBucketAsync(Bucket, Token);
        var record = (await metadata.FindObjectAsync(bucket!.BucketId, "pin", Token))!;
        record.Checksum!.Value.Span.IndexOf(expected).ShouldBe(-1);
        foreach (var part in record.UploadId is { } upload ? await metadata.ListPartsAsync(upload, 0, 10, Token) : [])
        {
            part.Checksum!.Value.Span.IndexOf(Digest).ShouldBe(-1);
        }
    }

    private static async Task PutAsync(AmazonS3Client client, bool isCopied)
    {
        await client.PutObjectAsync(
            new()
            {
                BucketName = Bucket,
                Key = isCopied ? "source" : "pin",
                ContentBody = "4711",
                ChecksumAlgorithm = ChecksumAlgorithm.SHA256,
                ServerSideEncryptionCustomerMethod = Method,
                ServerSideEncryptionCustomerProvidedKey = Key,
            },
            Token
        );
        if (isCopied)
        {
            await client.CopyObjectAsync(
                new()
                {
                    SourceBucket = Bucket,
                    SourceKey = "source",
                    DestinationBucket = Bucket,
                    DestinationKey = "pin",
                    CopySourceServerSideEncryptionCustomerMethod = Method,
                    CopySourceServerSideEncryptionCustomerProvidedKey = Key,
                    ServerSideEncryptionCustomerMethod = Method,
                    ServerSideEncryptionCustomerProvidedKey = Key,
                },
                Token
            );
        }
    }

    private static async Task UploadAsync(AmazonS3Client client)
    {
        var upload = await client.InitiateMultipartUploadAsync(
            new()
            {
                BucketName = Bucket,
                Key = "pin",
                ChecksumAlgorithm = ChecksumAlgorithm.SHA256,
                ServerSideEncryptionCustomerMethod = Method,
                ServerSideEncryptionCustomerProvidedKey = Key,
            },
            Token
        );
        using var content = new MemoryStream("4711"u8.ToArray());
        var part = await client.UploadPartAsync(
            new()
            {
                BucketName = Bucket,
                Key = "pin",
                UploadId = upload.UploadId,
                PartNumber = 1,
                InputStream = content,
                ChecksumAlgorithm = ChecksumAlgorithm.SHA256,
                ServerSideEncryptionCustomerMethod = Method,
                ServerSideEncryptionCustomerProvidedKey = Key,
            },
            Token
        );
        await client.CompleteMultipartUploadAsync(
            new()
            {
                BucketName = Bucket,
                Key = "pin",
                UploadId = upload.UploadId,
                PartETags = [new PartETag(1, part.ETag) { ChecksumSHA256 = part.ChecksumSHA256 }],
                SSECustomerAlgorithm = "AES256",
                SSECustomerKey = Key,
                SSECustomerKeyMD5 = TestEncryption.Md5Of(1),
            },
            Token
        );
    }
}

using System.Text;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Transfer.Import;

namespace BleepStore.Tests.Minio.Drives;

/// <summary>Makes seeded changes to three buckets of a MinIO server: one without versioning, one that toggles it, and one with Object Lock.</summary>
internal sealed class RandomHistory(IAmazonS3 client, Uri endpoint, int seed)
{
    public const string Locked = "locked";

    public static readonly string[] Buckets = [MinioServer.Bucket, MinioServer.VersionedBucket, Locked];

    // MinIO compresses .txt files if compression is on.
    private static readonly string[] Keys = ["a.txt", "a/b.txt", "a-b", "é <&>+%.txt", "deep/er/part.1", "photo.jpg"];
    private static readonly int[] Sizes = [1, 100, 10_000, 70_000, 300_000, 2_500_000];

    private readonly Random _random = new(seed);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static async Task<RandomHistory> BeginAsync(IAmazonS3 client, Uri endpoint, int seed)
    {
        const string rule =
            "<ID>old</ID><Status>Enabled</Status><Filter><Prefix>logs/</Prefix></Filter><Expiration><Days>9</Days></Expiration>";
        var history = new RandomHistory(client, endpoint, seed);
        await client.PutBucketAsync(
            new PutBucketRequest { BucketName = Locked, ObjectLockEnabledForBucket = true },
            Token
        );
        await history.PutXmlAsync(
            $"/{MinioServer.Bucket}?lifecycle",
            $"<LifecycleConfiguration><Rule>{rule}</Rule></LifecycleConfiguration>"
        );
        return history;
    }

    public async Task WriteAsync(int steps)
    {
        for (var step = 0; step < steps; step++)
        {
            var bucket = Pick(Buckets);
            var versions = (await client.ListVersionsAsync(bucket, Token)).Versions?.FindAll(version =>
                version.IsDeleteMarker != true
            );
            await (
                versions is { Count: > 0 } && _random.Next(2) == 0
                    ? ChangeAsync(bucket, Pick(versions))
                    : PutAsync(bucket)
            );
        }
    }

    // MinIO 2023 requires Content-MD5, which the SDK does not send.
    private async Task PutXmlAsync(string target, string xml)
    {
        var root = new SignedClient(endpoint, MinioServer.AccessKey, MinioServer.SecretKey);
        var (status, body, _) = await root.SendAsync("PUT", target, Encoding.UTF8.GetBytes(xml));
        status.ShouldBe(200, Encoding.UTF8.GetString(body));
    }

    private T Pick<T>(IReadOnlyList<T> items) => items[_random.Next(items.Count)];

    private Task PutAsync(string bucket)
    {
        var encryption = Pick([null, null, ServerSideEncryptionMethod.AES256, ServerSideEncryptionMethod.AWSKMS]);
        var keyId = encryption == ServerSideEncryptionMethod.AWSKMS ? MinioServer.KmsKey : null;
        if (_random.Next(12) == 0)
        {
            return ImportFixture.PutPartsAsync(
                client,
                new()
                {
                    BucketName = bucket,
                    Key = Pick(Keys),
                    ServerSideEncryptionMethod = encryption,
                    ServerSideEncryptionKeyManagementServiceKeyId = keyId,
                }
            );
        }

        return ImportFixture.PutAsync(
            client,
            bucket,
            Pick(Keys),
            _random.GetString("aaaaaab ", _random.Next(Pick(Sizes))),
            request =>
            {
                request.ContentType = Pick(["text/plain", "image/png"]);
                request.ServerSideEncryptionMethod = encryption;
                request.ServerSideEncryptionKeyManagementServiceKeyId = keyId;
                request.ChecksumAlgorithm = Pick([null, ChecksumAlgorithm.CRC32, ChecksumAlgorithm.SHA256]);
                request.Metadata["Note"] = _random.GetHexString(6);
                if (bucket == Locked && _random.Next(2) == 0)
                {
                    request.ObjectLockMode = ObjectLockMode.Governance;
                    request.ObjectLockRetainUntilDate = DateTime.UnixEpoch.AddYears(_random.Next(100, 120));
                    request.ObjectLockLegalHoldStatus = ObjectLockLegalHoldStatus.On;
                }
            }
        );
    }

    private Task ChangeAsync(string bucket, S3ObjectVersion version)
    {
        var (key, id) = (version.Key, version.VersionId);
        return (_random.Next(6), bucket) switch
        {
            (0, _) => client.DeleteObjectAsync(bucket, key, Token),
            (1, not Locked) => client.DeleteObjectAsync(bucket, key, id, Token),
            (1 or 2, Locked) => PutXmlAsync(
                $"/{bucket}/{string.Join('/', key.Split('/').Select(Uri.EscapeDataString))}?legal-hold&versionId={id}",
                $"<LegalHold><Status>{Pick(["ON", "OFF"])}</Status></LegalHold>"
            ),
            (2, MinioServer.VersionedBucket) => MinioServer.SetVersioningAsync(
                client,
                bucket,
                Pick(["Enabled", "Suspended"])
            ),
            (3 or 4, _) when version.IsLatest == true => client.CopyObjectAsync(
                new()
                {
                    SourceBucket = bucket,
                    SourceKey = key,
                    DestinationBucket = bucket,
                    DestinationKey = Pick([key, Pick(Keys)]),
                    MetadataDirective = S3MetadataDirective.REPLACE,
                    ContentType = "image/gif",
                },
                Token
            ),
            _ => client.PutObjectTaggingAsync(
                new()
                {
                    BucketName = bucket,
                    Key = key,
                    VersionId = id,
                    Tagging = new() { TagSet = [new() { Key = "a b+c", Value = _random.GetHexString(4) }] },
                },
                Token
            ),
        };
    }
}

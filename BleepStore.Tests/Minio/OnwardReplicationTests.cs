using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.S3.Accounts;
using BleepStore.Tests.Storage.Gateways;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.Transfer.Replication.ReplicationSource;

namespace BleepStore.Tests.Minio;

/// <summary>Changes to the replicas that a real MinIO has sent flow onward, and back to their originals.</summary>
[Part(Parts.Clients)]
public sealed class OnwardReplicationTests
{
    private const string Modifications =
        "<SourceSelectionCriteria><ReplicaModifications><Status>Enabled</Status></ReplicaModifications></SourceSelectionCriteria>";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Tags_and_locks_reach_a_third_bucket_and_MinIO_gets_no_copy_of_its_own_version()
    {
        const string Origin = MinioReplication.Bucket;
        await using var minio = await MinioServer.StartAsync();
        await using var site = await StartAsync(options => options.Set("server.compatibility", "minio"), "third");
        var (server, client) = (site.Server, site.Server.Client);
        using var origin = minio.Connect();
        await origin.PutBucketAsync(
            new PutBucketRequest { BucketName = Origin, ObjectLockEnabledForBucket = true },
            Token
        );
        var replication = new MinioReplication(minio);
        await replication.AddRuleAsync(server.Endpoint, server.AccessKey, server.SecretKey, Bucket);
        var target = new RemoteTarget("minio", minio.Endpoint.ToString(), MinioServer.AccessKey, [server.AccessKey])
        {
            Region = RemoteTarget.DefaultRegion,
            Protocol = RemoteTarget.AutoProtocol,
            RecheckSeconds = 1,
        };
        (
            await server
                .Services.GetRequiredService<RemoteTargets>()
                .PutAsync(target, MinioServer.SecretKey, replaces: false, Token)
        ).ShouldBeNull();
        await site.PutRulesAsync(
            Rule("third", more: Modifications),
            Rule($"minio/{Origin}", priority: 2, more: Modifications)
        );
        var older = (
            await origin.PutObjectAsync(
                new()
                {
                    BucketName = Origin,
                    Key = "k",
                    ContentBody = "old",
                },
                Token
            )
        ).VersionId;
        var newer = (
            await origin.PutObjectAsync(
                new()
                {
                    BucketName = Origin,
                    Key = "k",
                    ContentBody = "new",
                },
                Token
            )
        ).VersionId;
        string[] versions = [older, newer];
        await replication.WaitAsync(async () =>
            versions.Except(await ListAsync(client, Bucket), StringComparer.Ordinal)
        );
        (await ListAsync(client, Bucket)).Count.ShouldBe(2);

        var tags = new Tagging { TagSet = [new Tag { Key = "a", Value = "b" }] };
        await origin.PutObjectTaggingAsync(
            new()
            {
                BucketName = Origin,
                Key = "k",
                VersionId = newer,
                Tagging = tags,
            },
            Token
        );
        await replication.WaitAsync("the tag of k", async () =>
            (await client.GetObjectMetadataAsync(Bucket, "k", Token)).TagsCount == 1
        );
        await client.PutObjectLegalHoldAsync(
            new()
            {
                BucketName = Bucket,
                Key = "k",
                VersionId = older,
                LegalHold = new() { Status = "ON" },
            },
            Token
        );
        await site.RunAsync(0, "status", "--wait", "--timeout", "60s");

        foreach (var (other, bucket) in new[] { (client, "third"), (origin, Origin) })
        {
            (await ListAsync(other, bucket)).ShouldBe([newer, older]);
            (await other.GetObjectMetadataAsync(bucket, "k", Token)).TagsCount.ShouldBe(1);
            (await other.GetObjectMetadataAsync(bucket, "k", older, Token)).ObjectLockLegalHoldStatus.ShouldBe(
                ObjectLockLegalHoldStatus.On
            );
        }
    }

    private static async Task<List<string>> ListAsync(AmazonS3Client client, string bucket) =>
        ((await client.ListVersionsAsync(bucket, Token)).Versions ?? []).ConvertAll(version => version.VersionId);
}

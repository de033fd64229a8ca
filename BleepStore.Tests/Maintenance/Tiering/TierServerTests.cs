using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Maintenance.Lifecycle;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Maintenance.Tiering;

/// <summary>Moves to an S3 tier in a cluster, and together with replication.</summary>
[Part(Parts.Slow)]
public sealed class TierServerTests : IAsyncLifetime
{
    private const string Bucket = TestDeployment.Bucket;

    private static readonly byte[] Body = SeededBytes.Create(200_000, seed: 1);

    private TestServer _provider = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() =>
        _provider = await TestServer.StartAsync(options => options.Set("server.buckets.0", "archive"));

    public ValueTask DisposeAsync() => _provider.DisposeAsync();

    [Fact]
    [Part(Parts.Cluster)]
    public async Task One_node_of_a_cluster_runs_the_transitions_and_every_node_can_recall()
    {
        await using var cluster = new InProcessCluster(count: 2);
        Array.ForEach(cluster.Nodes, AddTier);
        await cluster.StartAsync();
        var (first, second) = (cluster.Nodes[0], cluster.Nodes[1]);
        await first.PutAsync("a", Body);
        await second.PutAsync("b", Body);

        await PutRuleAsync(first);

        await TestTimeout.UntilAsync(() =>
            cluster.Nodes.Any(node =>
                node.Server.Services.GetRequiredService<LifecycleCounts>().Of(LifecycleAction.Transition) == 2
            )
        );
        await second.ShouldHaveAsync("a", Body);
        await first.Server.Client.DeleteLifecycleConfigurationAsync(Bucket, Token);
        (await first.RunSuccessfullyAsync("tier", "recall", "cold", Bucket + "/a")).ShouldContain("moved 1 version");
        (await second.RunSuccessfullyAsync("tier", "recall", "cold")).ShouldContain("moved 1 version");
        await first.ShouldHaveAsync("b", Body);
    }

    [Fact]
    public async Task A_version_moves_only_after_it_has_been_replicated_and_is_not_queued_again()
    {
        using var home = new TemporaryDirectory();
        await using var store = new TestDeployment(Directory.CreateDirectory(home.Join("store")).FullName);
        AddTier(store);
        await store.StartAsync();
        var client = store.Server.Client;
        await client.PutBucketAsync("copy", Token);
        foreach (var bucket in new[] { Bucket, "copy" })
        {
            await client.PutBucketVersioningAsync(
                new PutBucketVersioningRequest
                {
                    BucketName = bucket,
                    VersioningConfig = new() { Status = VersionStatus.Enabled },
                },
                Token
            );
        }

        var rule = new ReplicationRule
        {
            Priority = 1,
            Filter = new() { Prefix = "a" },
            Status = ReplicationRuleStatus.Enabled,
            DeleteMarkerReplication = new() { Status = DeleteMarkerReplicationStatus.Disabled },
            Destination = new() { BucketArn = "arn:aws:s3:::copy" },
        };
        await client.PutBucketReplicationAsync(
            new PutBucketReplicationRequest
            {
                BucketName = Bucket,
                Configuration = new() { Role = "arn:aws:iam::123456789012:role/unused", Rules = [rule] },
            },
            Token
        );
        await store.RunSuccessfullyAsync("replication", "pause");
        await store.PutAsync("a", Body);
        await PutRuleAsync(store);
        foreach (var later in new[] { "b", "c" })
        {
            await store.PutAsync(later, Body);
            await TestTimeout.UntilAsync(async () =>
                (await client.GetObjectMetadataAsync(Bucket, later, Token)).StorageClass
                == S3StorageClass.GlacierInstantRetrieval
            );
        }

        (await client.GetObjectMetadataAsync(Bucket, "a", Token)).StorageClass.ShouldNotBe(
            S3StorageClass.GlacierInstantRetrieval
        );
        await store.RunSuccessfullyAsync("replication", "resume");
        GetObjectMetadataResponse? moved = null;
        await TestTimeout.UntilAsync(async () =>
            (moved = await client.GetObjectMetadataAsync(Bucket, "a", Token)).StorageClass
            == S3StorageClass.GlacierInstantRetrieval
        );
        moved!.ReplicationStatus.Value.ShouldBe("COMPLETED");
    }

    private static Task<PutLifecycleConfigurationResponse> PutRuleAsync(TestDeployment node)
    {
        var rule = new LifecycleRule
        {
            Status = LifecycleRuleStatus.Enabled,
            Filter = new LifecycleFilter(),
            Transitions = [new LifecycleTransition { Days = 1, StorageClass = S3StorageClass.GlacierInstantRetrieval }],
        };
        return node.Server.Client.PutLifecycleConfigurationAsync(
            Bucket,
            new LifecycleConfiguration { Rules = [rule] },
            Token
        );
    }

    private void AddTier(TestDeployment node)
    {
        (string Key, string Value)[] tier =
        [
            ("name", "cold"),
            ("classes.0", "GLACIER_IR"),
            ("backend", "aws"),
            ("aws.bucket", "archive"),
            ("aws.region", _provider.Region),
            ("aws.endpoint_url", _provider.Endpoint.ToString()),
            ("aws.access_key_id", _provider.AccessKey),
            ("aws.secret_access_key", _provider.SecretKey),
        ];
        Array.ForEach(tier, setting => node.Settings["storage.tiers.0." + setting.Key] = setting.Value);
        node.Settings["lifecycle.day"] = "100ms";
    }
}

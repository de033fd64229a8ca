using Amazon.S3.Model;
using BleepStore.Metadata.Commands;
using static BleepStore.Tests.Transfer.Replication.ReplicationSource;

namespace BleepStore.Tests.Transfer.Replication;

/// <summary>A bucket's replicas are sent on only when the operator asks for it, and never travel further by themselves.</summary>
public sealed class ReplicaRefillTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [Part(Parts.Slow)]
    [InlineData("backfill")]
    [InlineData("resync")]
    public async Task A_lost_bucket_is_refilled_from_its_replicas_without_a_loop(string command)
    {
        await using var source = await StartAsync(_ => { }, "copy");
        var client = source.Server.Client;
        await source.PutRulesAsync(Rule());
        var first = await source.PutAsync("key", "one");
        await source.PutAsync("key", "two");
        await client.DeleteObjectAsync(Bucket, "key", Token);
        await source.RunAsync(0, "status", "--wait");
        var versions = await ListAsync(source, Bucket);
        await client.DeleteObjectsAsync(
            new()
            {
                BucketName = Bucket,
                Objects = [.. versions.Select(each => new KeyVersion { Key = each.Key, VersionId = each.Id })],
            },
            Token
        );

        (await source.Root.S3Async("PUT", "/copy?replication", Document(Rule(Bucket)))).Status.ShouldBe(200);
        await source.RunAsync(0, "backfill", "copy", "--wait");
        (await source.RunAsync(0, "verify", "copy")).ShouldContain("3 replicas skipped");
        (await source.RunAsync(1, "verify", "copy", "--replicas")).ShouldContain("3 differ");

        await source.RunAsync(0, command, "copy", "--replicas");
        await source.RunAsync(0, "status", "--wait");

        (await ListAsync(source, Bucket)).ShouldBe(versions);
        await source.RunAsync(0, "verify", "copy", "--replicas", "--read-data");
        (await source.HeaderAsync("key", first), await source.HeaderAsync("key", first, "copy")).ShouldBe(
            ("REPLICA", "REPLICA")
        );

        // Now each side has sent the version to the other.
        await source.RunAsync(0, "backfill", Bucket, "--replicas", "--wait");
        await source.RunAsync(0, "pause");
        await TagAsync(source, first, "changed");
        (await source.StatusAsync()).Pending.ShouldBe(0);
    }

    [Fact]
    public async Task A_backfill_keeps_the_attributes_of_an_original_and_a_resync_overwrites_them()
    {
        await using var source = await StartAsync(_ => { }, "copy");
        await source.PutRulesAsync(Rule());
        var id = await source.PutAsync("key");
        await source.DrainAsync();
        await source.Root.S3Async("DELETE", $"/{Bucket}?replication");
        await TagAsync(source, id, "newer");
        await source.Root.S3Async("PUT", "/copy?replication", Document(Rule(Bucket)));

        await source.RunAsync(0, "backfill", "copy", "--replicas", "--wait");
        await source.RunAsync(0, "resync", "copy");
        await source.RunAsync(0, "status", "--wait");
        (await source.Root.S3TextAsync("GET", $"/{Bucket}/key?tagging")).ShouldContain("newer");

        await source.RunAsync(0, "resync", "copy", "--replicas");
        await source.RunAsync(0, "status", "--wait");
        (await source.Root.S3TextAsync("GET", $"/{Bucket}/key?tagging")).ShouldNotContain("newer");
    }

    [Theory]
    [InlineData("third", 0)]
    [InlineData(Bucket, 1)]
    public async Task A_deletion_follows_a_replica_that_was_sent_on_but_not_to_its_sender(string destination, int left)
    {
        const string deletes = "<DeleteReplication><Status>Enabled</Status></DeleteReplication>";
        await using var source = await StartAsync(_ => { }, "copy", "third");
        await source.PutRulesAsync(Rule());
        var id = await source.PutAsync("key");
        await source.DrainAsync();
        await source.Root.S3Async("PUT", "/copy?replication", Document(Rule(destination, more: deletes)));
        await source.RunAsync(0, "backfill", "copy", "--replicas", "--wait");
        (await ListAsync(source, destination)).Length.ShouldBe(1);

        await source.Server.Client.DeleteObjectAsync("copy", "key", id, Token);
        await source.RunAsync(0, "status", "--wait");

        ((await source.Server.Client.ListVersionsAsync(destination, Token)).Versions?.Count ?? 0).ShouldBe(left);
    }

    [Theory]
    [InlineData("third", 1)]
    [InlineData(Bucket, 0)]
    public async Task A_restored_replica_is_sent_on_again_but_not_to_its_sender(string destination, int arrived)
    {
        await using var source = await StartAsync(_ => { }, "copy", "third");
        await source.PutRulesAsync(Rule());
        var id = await source.PutAsync("key", content: "");
        await source.DrainAsync();
        await source.Root.S3Async("PUT", "/copy?replication", Document(Rule(destination)));
        await source.RunAsync(0, "backfill", "copy", "--replicas", "--wait");
        var copy = (await source.Metadata.FindBucketAsync("copy", Token))!;
        var restore = new RestoreVersion
        {
            Time = TimeProvider.System.GetUtcNow(),
            Bucket = copy,
            Version = (await source.Metadata.FindObjectAsync(copy.BucketId, "key", Token))!,
            Mode = RestoreMode.Original,
            LatestOrder = null,
        };
        await source.Server.Client.DeleteObjectAsync("copy", "key", id, Token);
        await source.Server.Client.DeleteObjectAsync(destination, "key", id, Token);

        (await source.Metadata.ExecuteAsync(restore, Token)).IsDone.ShouldBeTrue();
        await source.RunAsync(0, "status", "--wait");

        ((await source.Server.Client.ListVersionsAsync(destination, Token)).Versions?.Count ?? 0).ShouldBe(arrived);
        (await source.HeaderAsync("key", id, "copy")).ShouldBe("REPLICA");
    }

    private static Task<PutObjectTaggingResponse> TagAsync(ReplicationSource source, string versionId, string value) =>
        source.Server.Client.PutObjectTaggingAsync(
            new()
            {
                BucketName = Bucket,
                Key = "key",
                VersionId = versionId,
                Tagging = new() { TagSet = [new() { Key = "t", Value = value }] },
            },
            Token
        );

    private static async Task<(string Key, string Id, DateTime? Time)[]> ListAsync(
        ReplicationSource source,
        string bucket
    ) =>
        [
            .. (
                await source.Server.Client.ListVersionsAsync(new ListVersionsRequest { BucketName = bucket }, Token)
            ).Versions.Select(version => (version.Key, version.VersionId, version.LastModified)),
        ];
}

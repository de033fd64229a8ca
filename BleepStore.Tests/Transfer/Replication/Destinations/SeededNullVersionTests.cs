using Amazon.S3;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Transfer.Replication.Destinations;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Replication.Destinations;

/// <summary>A null version that the destination wrote follows a deletion only if a delivery recognized that very version.</summary>
public sealed class SeededNullVersionTests(SitesFixture sites) : IClassFixture<SitesFixture>
{
    private const string Key = "k";
    private const string Null = ObjectRecord.NullVersion;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    // A standby that was restored from a backup has the source's orders.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_recognized_version_is_deleted(bool hasSameOrder)
    {
        var (link, standby) = await CreateAsync(seed: "source");
        var order = await OrderAsync(hasSameOrder ? standby : link);
        await link.SendAsync(Key, Null, change: job => WithOrder(job, order) with { MayExist = true });

        await DeleteAsync(link, order);

        (await link.ReadAsync(Key)).ShouldBeNull();
    }

    [Fact]
    public async Task Another_version_with_the_same_order_is_kept()
    {
        var (link, standby) = await CreateAsync(seed: "own");

        await DeleteAsync(link, await OrderAsync(standby));

        (await link.ReadAsync(Key)).ShouldBe("own");
    }

    [Fact]
    public async Task A_version_that_replaced_the_recognized_one_is_kept()
    {
        var (link, standby) = await CreateAsync(seed: "source");
        await link.SendAsync(Key, Null);
        await ReplaceAsync(standby, "own");

        await DeleteAsync(link, await OrderAsync(link));

        (await link.ReadAsync(Key)).ShouldBe("own");
    }

    [Fact]
    public async Task A_version_that_inherited_the_order_in_the_receipt_is_kept()
    {
        var (link, standby) = await CreateAsync(seed: null);
        var version = (await link.JobAsync(Key, Null)).Version;
        var future = version.Order + TimeSpan.TicksPerHour;
        var metadata = link.Server.Services.GetRequiredService<IMetadataStore>();
        var fromFastClock = new AddReplica
        {
            Time = version.LastModified,
            Bucket = link.Copy,
            BucketId = (await metadata.FindBucketAsync(link.Copy, Token))!.BucketId,
            Version = version with { Order = future, Segments = [] },
        };
        await metadata.ExecuteAsync(fromFastClock, Token);
        var recognized = await link.SendAsync(Key, Null);
        recognized.Receipt.ShouldBe(VersionIds.Of(future, salt: 0));
        await ReplaceAsync(standby, "own");
        (await standby.JobAsync(Key, Null)).Version.Rank.ShouldBe(future);

        await DeleteAsync(link, version.Order);

        (await link.ReadAsync(Key)).ShouldBe("own");
    }

    private static ReplicaJob WithOrder(ReplicaJob job, long order) =>
        job with
        {
            Version = job.Version with { Order = order },
        };

    private static async Task<long> OrderAsync(ReplicaLink link) => (await link.JobAsync(Key, Null)).Version.Order;

    private static async Task DeleteAsync(ReplicaLink link, long order)
    {
        var job = WithOrder(await link.JobAsync(Key, Null), order);
        var destination = await link.OpenAsync();
        var result = await destination.DeleteAsync(job, Token);
        var isServed = await link.ReadAsync(Key) is not null;
        result.ShouldBe(DeliveryResult.Done with { Difference = isServed ? BleepStoreBucket.StillServed : null });
    }

    private static async Task ReplaceAsync(ReplicaLink link, string? body)
    {
        await MinioServer.SetVersioningAsync(link.Server.Client, link.Source, VersionStatus.Suspended);
        if (body is not null)
        {
            await link.PutAsync(Key, body);
        }

        await MinioServer.SetVersioningAsync(link.Server.Client, link.Source, VersionStatus.Enabled);
    }

    private async Task<(ReplicaLink Link, ReplicaLink Standby)> CreateAsync(string? seed)
    {
        var server = sites.Home;
        var source = await sites.CreateBucketAsync(server.Client);
        var copy = await sites.CreateBucketAsync(server.Client);
        var link = new ReplicaLink(server, source, $"arn:aws:s3:::{copy}", server.Client, copy);
        var standby = link with { Source = copy };
        await ReplaceAsync(link, "source");
        await ReplaceAsync(standby, seed);
        return (link, standby);
    }
}

using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Replication.Destinations;

/// <summary>A standby can get some of a key's versions from a store, and the rest from an import of that store, which has other orders.</summary>
public sealed class ReplicaOrderTests(SitesFixture sites) : IClassFixture<SitesFixture>
{
    private const string Key = "k";
    private const int Marker = 2;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    // Each delivery is a version's index, with "i" if the import sends it. An import moves the orders back by up to a second, or by as
    // much as the source's clock was ahead.
    [Theory]
    [InlineData("0 2 3 4 1i", 1)]
    [InlineData("0 4 2i 3i 1i", 1)]
    [InlineData("0 4 1i 2i 3i", 600)]
    [InlineData("0i 2i 3i 4i 1", 1)]
    [InlineData("0i 4i 2 1 3", 600)]
    [InlineData("3i 4 0 1 2", 600)]
    public async Task Late_versions_keep_their_places(string deliveries, int secondsBack)
    {
        var link = await CreateLinkAsync();
        var ids = new string[5];
        for (var index = 0; index < ids.Length; index++)
        {
            ids[index] = index == Marker ? await link.MarkAsync(Key) : await link.PutAsync(Key, "");
        }

        var import = await ImportAsync(link, ids, secondsBack);

        foreach (var delivery in deliveries.Split(' '))
        {
            var sender = delivery.EndsWith('i') ? import : link;
            await sender.SendAsync(Key, ids[delivery[0] - '0']);
        }

        (await ListOldestFirstAsync(link)).ShouldBe(ids);
    }

    [Fact]
    public async Task A_late_multipart_version_keeps_its_place()
    {
        var link = await CreateLinkAsync();
        string[] ids = [await link.PutPartsAsync(Key), await link.PutAsync(Key, ""), await link.PutAsync(Key, "")];
        var import = await ImportAsync(link, ids[1..], secondsBack: 600);
        await import.SendAsync(Key, ids[1]);
        await import.SendAsync(Key, ids[2]);

        await link.SendAsync(Key, ids[0]);

        (await ListOldestFirstAsync(link)).ShouldBe(ids);
    }

    private static async Task<IEnumerable<string>> ListOldestFirstAsync(ReplicaLink link) =>
        (await link.ListAsync()).Select(version => version.VersionId).Reverse();

    /// <summary>Copies empty versions to a new bucket under earlier orders, and links that bucket to the same standby.</summary>
    private async Task<ReplicaLink> ImportAsync(ReplicaLink link, string[] ids, int secondsBack)
    {
        var name = await sites.CreateBucketAsync(link.Server.Client);
        var metadata = link.Server.Services.GetRequiredService<IMetadataStore>();
        var bucket = (await metadata.FindBucketAsync(name, Token))!;
        foreach (var id in ids)
        {
            var version = (await link.JobAsync(Key, id)).Version;
            var command = new AddReplica
            {
                Time = version.LastModified,
                Bucket = name,
                BucketId = bucket.BucketId,
                Version = version with { Order = version.Order - (secondsBack * TimeSpan.TicksPerSecond) },
            };
            (await metadata.ExecuteAsync(command, Token)).IsDone.ShouldBeTrue();
        }

        return link with
        {
            Source = name,
        };
    }

    private async Task<ReplicaLink> CreateLinkAsync()
    {
        var server = sites.Home;
        var source = await sites.CreateBucketAsync(server.Client);
        var copy = await sites.CreateBucketAsync(server.Client);
        return new ReplicaLink(server, source, $"arn:aws:s3:::{copy}", server.Client, copy);
    }
}

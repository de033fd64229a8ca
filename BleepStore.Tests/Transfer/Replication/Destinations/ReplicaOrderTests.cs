using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;

namespace BleepStore.Tests.Transfer.Replication.Destinations;

/// <summary>A standby can get some of a key's versions from a store, and the rest from an import of that store, which has other orders.</summary>
public sealed class ReplicaOrderTests(SitesFixture sites) : IClassFixture<SitesFixture>
{
    private const string Key = "k";
    private const int Marker = 2;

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

        var import = await SimulatedImport.CopyAsync(sites, link, Key, ids, secondsBack);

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
        var import = await SimulatedImport.CopyAsync(sites, link, Key, ids[1..], secondsBack: 600);
        await import.SendAsync(Key, ids[1]);
        await import.SendAsync(Key, ids[2]);

        await link.SendAsync(Key, ids[0]);

        (await ListOldestFirstAsync(link)).ShouldBe(ids);
    }

    [Theory]
    [InlineData("null")]
    [InlineData("0c4d0f1e-7a55-4b1c-9d3e-2f6a8b7c5d41")]
    public async Task A_version_whose_ID_holds_no_order_keeps_the_order_that_was_sent(string id)
    {
        var link = await CreateLinkAsync();
        var late = await CreateTemplateAsync(link) with { VersionId = id };
        var newer = await link.PutAsync(Key, "");
        var import = await SimulatedImport.CopyAsync(sites, link, Key, [newer], secondsBack: 600);
        await import.SendAsync(Key, newer);
        await SimulatedImport.InsertAsync(link.Server, link.Source, late);

        await link.SendAsync(Key, id);

        var standby = link with { Source = link.Copy };
        var stored = (await standby.JobAsync(Key, id)).Version;
        AddReplica.OriginalOrderOf(stored).ShouldBe(late.Order);
        (await ListOldestFirstAsync(link)).ShouldBe([id, newer]);
    }

    [Theory]
    [InlineData(100)]
    [InlineData(101)]
    public async Task A_late_version_is_compared_with_at_most_100_others(int newerVersions)
    {
        var link = await CreateLinkAsync();
        var template = await CreateTemplateAsync(link);
        var oldest = template.Order - TimeSpan.TicksPerHour;
        for (var index = 1; index <= newerVersions; index++)
        {
            var original = oldest + (index * 10 * TimeSpan.TicksPerSecond);
            var imported = template with
            {
                VersionId = VersionIds.Of(original, salt: 0),
                Order = original - TimeSpan.TicksPerHour,
            };
            await SimulatedImport.InsertAsync(link.Server, link.Copy, imported);
        }

        var late = template with { VersionId = VersionIds.Of(oldest, salt: 0), Order = oldest };
        await SimulatedImport.InsertAsync(link.Server, link.Source, late);

        await link.SendAsync(Key, late.VersionId);

        var newestFirst = await link.ListAsync();
        newestFirst.Count.ShouldBe(newerVersions + 1);
        newestFirst[100].VersionId.ShouldBe(late.VersionId);
    }

    private static async Task<IEnumerable<string>> ListOldestFirstAsync(ReplicaLink link) =>
        (await link.ListAsync()).Select(version => version.VersionId).Reverse();

    /// <summary>Returns an empty version of another key, to derive the tested versions from.</summary>
    private static async Task<ObjectRecord> CreateTemplateAsync(ReplicaLink link)
    {
        var id = await link.PutAsync("template", "");
        var job = await link.JobAsync("template", id);
        return job.Version with { Key = Key };
    }

    private async Task<ReplicaLink> CreateLinkAsync()
    {
        var server = sites.Home;
        var source = await sites.CreateBucketAsync(server.Client);
        var copy = await sites.CreateBucketAsync(server.Client);
        return new ReplicaLink(server, source, $"arn:aws:s3:::{copy}", server.Client, copy);
    }
}

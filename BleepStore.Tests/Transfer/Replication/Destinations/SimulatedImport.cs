using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Replication.Destinations;

/// <summary>Stores empty versions under chosen IDs and orders, as an import does.</summary>
internal static class SimulatedImport
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Copies versions to a new bucket under earlier orders, and links that bucket to the same standby.</summary>
    public static async Task<ReplicaLink> CopyAsync(
        SitesFixture sites,
        ReplicaLink link,
        string key,
        string[] ids,
        int secondsBack
    )
    {
        var name = await sites.CreateBucketAsync(link.Server.Client);
        foreach (var id in ids)
        {
            var version = (await link.JobAsync(key, id)).Version;
            var order = version.Order - (secondsBack * TimeSpan.TicksPerSecond);
            await InsertAsync(link.Server, name, version with { Order = order });
        }

        return link with
        {
            Source = name,
        };
    }

    public static async Task InsertAsync(TestServer server, string bucketName, ObjectRecord version)
    {
        var metadata = server.Services.GetRequiredService<IMetadataStore>();
        var bucket = (await metadata.FindBucketAsync(bucketName, Token))!;
        var command = new AddReplica
        {
            Time = version.LastModified,
            Bucket = bucketName,
            BucketId = bucket.BucketId,
            Version = version,
        };
        (await metadata.ExecuteAsync(command, Token)).IsDone.ShouldBeTrue();
    }
}

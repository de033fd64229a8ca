using Amazon.S3;
using BleepStore.S3.Accounts;
using BleepStore.Tests.Minio;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Transfer.Replication;

/// <summary>Imports a real MinIO, or replicates to one that was the standby of the import's source.</summary>
[Part(Parts.Services)]
public sealed class ImportedMinioStandbyTests
{
    [Fact]
    public async Task The_MinIO_standby_of_a_MinIO_is_taken_over()
    {
        await using var old = await MinioServer.StartInMemoryAsync();
        await using var standby = await MinioServer.StartInMemoryAsync();
        using var oldClient = old.Connect();
        using var standbyClient = standby.Connect();
        await using var server = await TestServer.StartAsync(options => options.Set("server.compatibility", "minio"));
        var takeover = new StandbyTakeover(SiteOf(old, oldClient), SiteOf(standby, standbyClient), server);
        await takeover.FillAsync();
        await ReplicateFromMinioAsync(old, takeover);

        await takeover.RunAsync();
    }

    [Fact]
    public async Task The_BleepStore_standby_of_a_MinIO_is_taken_over()
    {
        await using var old = await MinioServer.StartInMemoryAsync();
        using var oldClient = old.Connect();
        await using var standby = await TestServer.StartAsync(options => options.Set("server.compatibility", "minio"));
        await using var server = await TestServer.StartAsync();
        var takeover = new StandbyTakeover(SiteOf(old, oldClient), Site.Of(standby), server);
        await takeover.FillAsync();
        await ReplicateFromMinioAsync(old, takeover);

        await takeover.RunAsync();
    }

    [Fact]
    public async Task The_MinIO_standby_of_a_BleepStore_is_taken_over()
    {
        await using var old = await TestServer.StartAsync();
        await using var standby = await MinioServer.StartInMemoryAsync();
        using var standbyClient = standby.Connect();
        await using var server = await TestServer.StartAsync();
        var takeover = new StandbyTakeover(Site.Of(old), SiteOf(standby, standbyClient), server);
        await takeover.FillAsync();
        await takeover.ReplicateFromAsync(old, RemoteTarget.AutoProtocol);

        await takeover.RunAsync();
    }

    private static Site SiteOf(MinioServer minio, IAmazonS3 client) =>
        new(minio.Endpoint, MinioServer.AccessKey, MinioServer.SecretKey, client);

    private static async Task ReplicateFromMinioAsync(MinioServer old, StandbyTakeover takeover)
    {
        var standby = takeover.Standby;
        var versions = await takeover.Old.ListAsync();
        var replication = new MinioReplication(old);
        await replication.AddRuleAsync(standby.Endpoint, standby.AccessKey, standby.SecretKey);

        // Without a resync, MinIO would leave the existing versions to its scanner.
        await replication.ResyncAsync(async () => versions.Except(await standby.ListAsync()));
        await replication.RemoveRuleAsync();
        (await standby.ListAsync()).ShouldBe(versions, ignoreOrder: true);
    }
}

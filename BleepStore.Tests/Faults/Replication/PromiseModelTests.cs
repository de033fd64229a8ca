using BleepStore.S3.Accounts;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Faults.Replication;

/// <summary>
/// After any sequence of operations, both sites serve the same current objects, or the status lists the keys that differ. Supports
/// <c>BLEEPSTORE_SEED</c> and <c>BLEEPSTORE_MODEL_RUNS</c>.
/// </summary>
[LongRun]
public sealed class PromiseModelTests(ITestOutputHelper output)
{
    [Theory]
    [Part(Parts.Lengthy)]
    [InlineData(RemoteTarget.AutoProtocol, true)]
    [InlineData(RemoteTarget.S3Protocol, true)]
    [InlineData(RemoteTarget.S3Protocol, false)]
    public async Task BleepStore_serves_the_same_objects(string protocol, bool isVersioned)
    {
        await using var server = await TestServer.StartAsync();
        await RunAsync(
            new PromiseDestination(server.Endpoint, server.AccessKey, server.SecretKey, isVersioned, protocol, server),
            release: 10
        );
    }

    [Fact]
    [Part(Parts.Integrations)]
    public async Task MinIO_serves_the_same_objects()
    {
        await using var server = await MinioServer.StartAsync();
        await RunAsync(
            new PromiseDestination(server.Endpoint, MinioServer.AccessKey, MinioServer.SecretKey, IsVersioned: true),
            release: 3
        );
    }

    [Fact]
    [Part(Parts.Integrations)]
    public async Task Garage_serves_the_same_objects()
    {
        await using var server = await GarageServer.StartAsync();
        await RunAsync(
            new PromiseDestination(server.Endpoint, GarageServer.AccessKey, GarageServer.SecretKey, IsVersioned: false),
            release: 3
        );
    }

    [Fact]
    [Part(Parts.Integrations)]
    public async Task SeaweedFS_serves_the_same_objects()
    {
        await using var server = await SeaweedServer.StartAsync();
        await RunAsync(server.Destination, release: 3);
    }

    [Fact]
    [Part(Parts.Integrations)]
    public async Task Ceph_serves_the_same_objects()
    {
        await using var server = await CephServer.StartAsync();
        await RunAsync(server.Destination, release: 3);
    }

    private async Task RunAsync(PromiseDestination destination, int release)
    {
        var first = Seeds.Of("BLEEPSTORE_SEED", usual: 1);
        foreach (var seed in Enumerable.Range(first, RunLength.Of(usual: 1, release, "BLEEPSTORE_MODEL_RUNS")))
        {
            await using var source = await PromiseSource.StartAsync(destination, seed);
            output.WriteLine(await new PromiseRun(source, destination, seed).RunAsync());
        }
    }
}

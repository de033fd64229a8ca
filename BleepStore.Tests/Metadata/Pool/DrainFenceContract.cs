using BleepStore.Metadata;
using BleepStore.Storage;

namespace BleepStore.Tests.Metadata.Pool;

/// <summary>A disk that one server has sealed is closed to another server that has the open disks in its cache.</summary>
/// <typeparam name="TEngine">The engine.</typeparam>
public abstract class DrainFenceContract<TEngine> : PoolCatalogTest<TEngine>
    where TEngine : IRowEngine, new()
{
    [Fact]
    public async Task Every_write_that_another_server_acknowledges_is_visible_when_the_disk_has_been_closed()
    {
        (await Catalog.UpdateMapAsync(expected: null, "open", epoch: 1, [Disk], Cancellation)).ShouldBeTrue();
        await using var other = Engine.Open();
        var first = PoolBlob(epoch: 0);
        await other.ExecuteAsync(Put("key", segments: first), Cancellation);
        var acknowledged = new List<BlobId> { IdOf(first) };
        var writing = Should.ThrowAsync<MetadataUnavailableException>(WriteUntilRejectedAsync);

        await CloseDiskAsync(epoch: 1);
        var seen = await RepairsAsync();

        (await writing.WaitAsync(TestTimeout.Limit, Cancellation)).OutcomeUnknown.ShouldBeFalse();
        seen.ShouldBe(acknowledged, ignoreOrder: true);

        async Task WriteUntilRejectedAsync()
        {
            while (true)
            {
                var blob = PoolBlob(epoch: 0);
                await other.ExecuteAsync(Put(IdOf(blob).ToString(), segments: blob), Cancellation);
                acknowledged.Add(IdOf(blob));
            }
        }
    }
}

/// <summary>The drain fence on PostgreSQL.</summary>
[Part(Parts.Services)]
public sealed class PostgresDrainFenceTests : DrainFenceContract<PostgresEngine>;

/// <summary>The drain fence on the replicated log of a Raft cluster.</summary>
[Part(Parts.Matrix)]
public sealed class ReplicatedDrainFenceTests : DrainFenceContract<ReplicatedEngine>;

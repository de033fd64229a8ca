using BleepStore.Maintenance.Pool;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>A read-only pool, as in an offline check, cannot record its disks. It must not call them offline.</summary>
public sealed class UnknownDiskTests : PoolTest
{
    [Theory]
    [InlineData("", "the metadata records no disk of this server")]
    [InlineData("a", "node a has not reported any disk")]
    [InlineData("a,b", "nodes a, b have not reported any disk")]
    public async Task Failures_say_why_the_disks_are_unknown(string nodes, string reason)
    {
        var names = nodes.Split(',');
        await using var pool = await PoolObjectStorage.OpenAsync(
            new MemoryDiskSet { Disks = [AddDisk(names[0])], Nodes = [.. names] },
            new MetadataPoolCatalog(Store, Clock),
            new PoolOptions { IsReadOnly = true, PeerTimeout = TimeSpan.Zero },
            hasLegacyBlobs: true,
            Clock,
            NullLogger.Instance,
            Cancellation
        );
        var blob = new StoredBlob(NextId(), "local", "", Small, Small);

        var listing = await FailAsync(async () => await pool.ListAsync(Cancellation).ToListAsync(Cancellation));
        var read = await FailAsync(async () => await pool.OpenAsync(blob, 0, Small, Cancellation));
        var deletion = await FailAsync(async () => await pool.DeleteAsync(blob, Cancellation));

        listing.IsPartialListing.ShouldBeTrue();
        listing.Message.ShouldBe($"The listing may have missed disks, because {reason}.");
        read.Message.ShouldBe($"Blob {blob.Id} may be on an unknown disk, because {reason}.");
        deletion.Message.ShouldBe(read.Message);
    }

    private static Task<StorageUnavailableException> FailAsync(Func<Task> action) =>
        Should.ThrowAsync<StorageUnavailableException>(action);
}

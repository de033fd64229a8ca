using BleepStore.S3.Content.Reading;
using BleepStore.S3.Content.Writing;
using BleepStore.Storage;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Storage.Local;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.S3.Operations;

/// <summary>When a store with a shared database may link copies.</summary>
[Part(Parts.Services)]
public sealed class LinkLimitTests : StoreTest<DynamoEngine>
{
    [Fact]
    public async Task Nothing_is_linked_if_the_record_would_not_fit_into_a_commit()
    {
        await using var disk = new LocalStore();
        var space = FreeSpaceGuard.Create(
            disk.Storage,
            storagePath: null,
            Store,
            metadataPath: null,
            minFree: 0,
            TimeProvider.System
        );
        var blobs = new ContentWriter(
            disk.Storage,
            new BlobIdSource(0, 1),
            space,
            new InlineLimit(0),
            new PendingBlobs(isTracked: false),
            NullLogger<ContentWriter>.Instance
        );
        var (linker, slice) = (
            new ContentLinker(Store, new ObjectReader(Store, disk.Storage), blobs),
            SegmentSlice.Whole(NewBlob(1 << 20))
        );

        linker.CanLink([slice], "STANDARD").ShouldBeTrue();
        linker.CanLink([.. Enumerable.Repeat(slice, Store.MaxSegments + 1)], "STANDARD").ShouldBeFalse();
    }
}

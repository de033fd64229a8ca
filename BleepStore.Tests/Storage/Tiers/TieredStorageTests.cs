using BleepStore.Storage;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Local;
using BleepStore.Storage.Memory;
using BleepStore.Storage.Tiers;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Storage.Tiers;

/// <summary>Primary storage keeps its contract behind the router, and each blob goes only to its own place.</summary>
public sealed class TieredStorageTests : ObjectStorageContract
{
    private readonly TestTier _cold = new("cold", "GLACIER");

    [Fact]
    public async Task A_tier_holds_its_blobs_apart_from_primary_storage()
    {
        var ids = new BlobIdSource(0, 7);
        var tiered = await Storage.WriteAsync(
            new BlobAddress("b", "k", ids.Next()) { Tier = "cold" },
            new TestSource(600),
            600,
            Token
        );
        var recalled = await Storage.CopyAsync(tiered, 0, 600, new BlobAddress("b", "k", ids.Next()), Token);

        (await Storage.ListAsync(Token).ToListAsync(Token)).ShouldBe([recalled]);
        (await _cold.Tier.ListAsync(Token).ToListAsync(Token)).ShouldBe([tiered]);
        tiered.Backend.ShouldBe("tier:cold");

        await Storage.DeleteAsync(tiered, Token);
        (await Storage.OpenAsync(tiered, 0, 1, Token)).ShouldBeNull();
        (await Storage.ListAsync(Token).ToListAsync(Token)).ShouldBe([recalled]);
    }

    [Theory]
    [InlineData("tier:cold")]
    [InlineData("tier:unknown")]
    public async Task A_blob_in_an_unreachable_tier_is_neither_missing_nor_deleted(string backend)
    {
        var blob = new StoredBlob(new BlobId(0, 7, 1), backend, "", 600, 600);
        await _cold.SetDownAsync(isDown: true);

        await Should.ThrowAsync<StorageUnavailableException>(async () => await Storage.OpenAsync(blob, 0, 1, Token));
        await Should.ThrowAsync<StorageUnavailableException>(async () => await Storage.DeleteAsync(blob, Token));
        await Storage.CheckHealthAsync(Token);
    }

    [Fact]
    public async Task A_write_to_a_tier_whose_connection_was_closed_is_an_outage()
    {
        using var directory = new TemporaryDirectory();
        var root = StorageRoot.Open(new PhysicalFileSystem(), directory.Path);
        root.Claim(new string('a', 32), boot: 7);
        var closed = new LocalObjectStorage(root);
        await closed.DisposeAsync();
        _cold.Blobs = closed;
        var address = new BlobAddress("b", "k", new BlobId(0, 7, 1)) { Tier = "cold" };

        await Should.ThrowAsync<StorageUnavailableException>(async () =>
            await Storage.WriteAsync(address, new TestSource(600), 600, Token)
        );
    }

    private protected override ValueTask<IObjectStorage> CreateAsync() =>
        ValueTask.FromResult<IObjectStorage>(
            new TieredStorage(new MemoryObjectStorage(), new StorageTiers([_cold.Tier]))
        );
}

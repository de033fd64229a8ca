using BleepStore.Storage;
using BleepStore.Storage.Gateways;
using BleepStore.Storage.Local;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>The provider contract, which extends the storage backend contract. Each test uses its own location.</summary>
public abstract class ProviderContract : ObjectStorageContract
{
    private const string Store = "0123456789abcdef0123456789abcdef";

    private readonly string _prefix = NewPrefix();

    private GatewayObjectStorage Gateway => (GatewayObjectStorage)Storage;

    [Fact]
    public async Task A_location_belongs_to_one_store_and_records_its_boots()
    {
        await using (var again = await OpenAsync())
        {
            (again.StoreId, again.HighestBoot).ShouldBe((Store, 1u));
            await Should.ThrowAsync<ForeignStoreException>(async () =>
                await again.ClaimAsync(Store.Replace('0', 'f'), 2, Token)
            );
            await Should.ThrowAsync<ArgumentOutOfRangeException>(async () => await again.ClaimAsync(Store, 1, Token));
            await again.ClaimAsync(Store, 7, Token);
        }

        await using var third = await OpenAsync();
        third.HighestBoot.ShouldBe(7u);
    }

    [Fact]
    public async Task The_owner_file_can_be_replaced_and_is_not_listed_as_a_blob()
    {
        (await Gateway.OwnerFile.ReadAsync(Token)).ShouldBeNull();
        await Gateway.OwnerFile.WriteAsync([1, 2, 3], Token);
        await Gateway.OwnerFile.WriteAsync([4], Token);
        (await Gateway.OwnerFile.ReadAsync(Token)).ShouldBe([4]);
        (await Gateway.ListAsync(Token).ToListAsync(Token)).ShouldBeEmpty();
    }

    [Fact]
    public async Task Two_stores_that_start_concurrently_cannot_claim_the_same_location()
    {
        var prefix = NewPrefix();
        await using var first = await OpenAsync(prefix);
        await using var second = await OpenAsync(prefix);
        await first.ClaimAsync(Store, 1, Token);
        await Should.ThrowAsync<ForeignStoreException>(async () =>
            await second.ClaimAsync(Store.Replace('0', 'f'), 1, Token)
        );
    }

    [Fact]
    public virtual async Task Uploads_of_earlier_boots_are_removed_and_those_of_the_current_boot_are_kept()
    {
        await using var provider = await ConnectAsync(_prefix);
        var (dead, alive) = (new BlobId(0, 1, 5000), new BlobId(0, 2, 5000));
        var uploads = new Dictionary<BlobId, IProviderUpload>();
        foreach (var id in new[] { dead, alive })
        {
            uploads[id] = await provider.BeginUploadAsync(new NewObject(id.ToString()), Token);
            await uploads[id].AddAsync(1, Part.Of(TestBytes.Make(1000)), isLast: false, Token);
        }

        await Gateway.RemoveUnfinishedAsync(node: 0, boot: 2, Token);

        await Should.ThrowAsync<Exception>(async () => await uploads[dead].CompleteAsync(Token));
        await uploads[alive].CompleteAsync(Token);
        (await ListAsync()).Select(blob => blob.Id).ShouldBe([alive]);
    }

    [Fact]
    public async Task Bytes_that_changed_at_the_provider_are_an_error()
    {
        await using var provider = await ConnectAsync(_prefix);
        var blob = await Storage.WriteAsync(Address(), new TestSource(200_000), 200_000, Token);
        using var content = await provider.GetAsync(blob.Id.ToString(), 0, blob.StoredLength, Token);
        var bytes = new byte[blob.StoredLength];
        await content.Stream.ReadExactlyAsync(bytes, Token);
        foreach (
            var change in new Func<byte[], byte[]>[]
            {
                Flip,
                whole => whole[..^1],
                whole => [.. whole, 0],
                whole => [.. whole[FrameLayout.FrameSize..], .. whole[..FrameLayout.FrameSize]],
            }
        )
        {
            await provider.PutAsync(
                new NewObject(blob.Id.ToString(), MustBeNew: false),
                Part.Of(change([.. bytes])),
                Token
            );
            var damage = await Should.ThrowAsync<BlobCorruptException>(async () =>
                await ShouldReadAsync(blob, 0, blob.Length, 10_000)
            );
            damage.IsAbsent.ShouldBeFalse();
        }

        static byte[] Flip(byte[] whole)
        {
            whole[150_000] ^= 1;
            return whole;
        }
    }

    [Fact]
    public async Task A_copy_of_a_copy_is_readable_after_both_sources_are_deleted()
    {
        var first = await Storage.WriteAsync(Address(), new TestSource(100_000), 100_000, Token);
        var second = await Storage.CopyAsync(first, 0, first.Length, Address(), Token);
        await Storage.DeleteAsync(first, Token);
        var third = await Storage.CopyAsync(second, 0, second.Length, Address(), Token);
        await Storage.DeleteAsync(second, Token);

        await ShouldReadAsync(third, 0, third.Length, 30_000);
    }

    /// <summary>Returns an unused location, even on servers that outlive a test run.</summary>
    internal static string NewPrefix() => Path.GetRandomFileName() + "/";

    /// <summary>Creates a provider client for the location under a prefix.</summary>
    private protected abstract ValueTask<IBlobProvider> ConnectAsync(string prefix);

    private protected override async ValueTask<IObjectStorage> CreateAsync()
    {
        var storage = await OpenAsync();
        await storage.ClaimAsync(Store, 1, Token);
        return storage;
    }

    private async ValueTask<GatewayObjectStorage> OpenAsync(string? prefix = null) =>
        await GatewayObjectStorage.OpenAsync(
            await ConnectAsync(prefix ?? _prefix),
            Token,
            new ProviderTimeouts { InFlightGrace = TimeSpan.Zero }
        );
}

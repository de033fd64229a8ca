using BleepStore.Storage.Local.Packs;

namespace BleepStore.Tests.Storage.Local.Packs;

/// <summary>A pack keeps nothing of a deleted blob's data.</summary>
public sealed class PackErasureTests
{
    [Theory]
    [InlineData(300, false)]
    [InlineData(6000, false)]
    [InlineData(100_000, false)]
    [InlineData(100_000, true)]
    public async Task A_delete_zeroes_the_data_and_spares_its_neighbors(int length, bool cannotPunch)
    {
        await using var store = new LocalStore(packs: new PackOptions());
        store.FileSystem.CannotPunch = cannotPunch;
        var before = await store.WriteAsync(700);
        var deleted = await store.WriteAsync(length);
        var after = await store.WriteAsync(700);
        var token = TestContext.Current.CancellationToken;

        await store.Storage.DeleteAsync(deleted, token);

        var start = PackLayout.FirstEntry + PackLayout.EntryLength(700);
        var data = new byte[PackLayout.EntryLength(length) - PackLayout.HeaderSize];
        using var file = File.OpenHandle(store.PackOf(deleted).Path, share: FileShare.ReadWrite);
        (await RandomAccess.ReadAsync(file, data, start + PackLayout.HeaderSize, token)).ShouldBe(data.Length);
        data.AsSpan().IndexOfAnyExcept((byte)0).ShouldBe(-1);
        (await store.ReadAsync(before, 0, 700)).ShouldBe(TestBytes.Make(700));
        (await store.ReadAsync(after, 0, 700)).ShouldBe(TestBytes.Make(700));
    }
}

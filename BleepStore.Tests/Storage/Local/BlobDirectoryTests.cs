using BleepStore.Storage.Local;

namespace BleepStore.Tests.Storage.Local;

public sealed class BlobDirectoryTests
{
    [Fact]
    public async Task Directories_that_are_created_in_advance_hold_old_and_new_blobs()
    {
        await using var store = new LocalStore();
        var before = await store.WriteAsync(400_000);

        store.Storage.Directories.CreateAll();
        var after = await store.WriteAsync(400_000);
        await store.RestartAsync();

        Directory.GetDirectories(store.Root, "??").Length.ShouldBe(BlobDirectories.Count);
        var listed = await store
            .Storage.ListAsync(TestContext.Current.CancellationToken)
            .ToListAsync(TestContext.Current.CancellationToken);
        listed.Select(blob => blob.Id).ShouldBe([before.Id, after.Id], ignoreOrder: true);
    }
}

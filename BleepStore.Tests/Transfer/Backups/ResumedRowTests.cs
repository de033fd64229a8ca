using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Sqlite;
using BleepStore.Storage.Memory;
using BleepStore.Storage.Tiers;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Migration;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>A full restore that was interrupted while it wrote the metadata.</summary>
public sealed class ResumedRowTests : BackupTest
{
    [Fact]
    public async Task Each_row_is_restored_once()
    {
        await PutAsync("a");
        await PutAsync("b");
        await BackUpAsync();
        var manifest = await Repository.ReadManifestsAsync(Token).SingleAsync(Token);
        using var directory = new TemporaryDirectory();
        await using var metadata = new SqliteMetadataStore(new SqliteMetadataOptions { Path = directory.Path });
        await using var storage = new MemoryObjectStorage();
        var interrupted = new RowRestorer(metadata, TimeProvider.System) { StoredRows = 0 };
        await foreach (
            var row in Repository
                .ReadRowsAsync(manifest.Metadata, Token)
                .TakeWhile(row => row.Record is not ObjectRecord { Key: "b" })
        )
            await interrupted.AddAsync(row, Token);
        await interrupted.FlushAsync(Token);
        var restore = new StoreRestore(Repository, metadata, storage, StorageTiers.None, TimeProvider.System)
        {
            Journal = new RestoreJournal(directory.Join("metadata.db"), manifest.Name, hasRepeatableRows: true),
        };

        await restore.RunAsync(manifest, new CheckRun("restore", DateTimeOffset.UnixEpoch), Token);

        (await metadata.CountAllAsync(Token)).Objects.ShouldBe(2);
        (await metadata.FindPropertyAsync(RestoreRows.PositionProperty, Token)).ShouldBeNull();
    }
}

using BleepStore.Tests.Maintenance.Integrity;
using BleepStore.Tests.Maintenance.Ownership;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>Backups of stores that are rolled back or separated from their root key.</summary>
public sealed class BackupRecoveryTests : IDisposable
{
    private readonly BackupFixture _fixture = new();

    private string[] Snapshots => Directory.GetFiles(Path.Combine(_fixture.Target, "snapshots"));

    public void Dispose() => _fixture.Dispose();

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_rolled_back_store_that_catches_up_does_not_prune_the_lost_history()
    {
        await _fixture.Source.ServeOneObjectAsync();
        TestDeployment.CopyDirectory(_fixture.Source.Data, _fixture.Restored.Data);
        await _fixture.Source.ServeAsync(client => IntegrityFixture.PutAsync(client, "lost"));
        await _fixture.BackUpAsync(server: null);
        var lost = Snapshots.Single();

        Directory.Delete(_fixture.Source.Data, recursive: true);
        TestDeployment.CopyDirectory(_fixture.Restored.Data, _fixture.Source.Data);
        await _fixture.Source.ServeAsync(client => IntegrityFixture.PutAsync(client, "b"));
        await ShouldKeepAsync(lost);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_store_rolled_back_within_one_boot_does_not_prune_the_lost_history()
    {
        await using (var server = await _fixture.Source.StartAsync())
        {
            await _fixture.BackUpAsync(server);
        }

        // A disk snapshot from just before the backup has the same boot but no receipt.
        _fixture.Source.ExecuteSql("DELETE FROM properties WHERE name LIKE 'backup/%'");
        await ShouldKeepAsync(Snapshots.Single());
    }

    [Fact]
    public async Task A_snapshot_taken_without_the_root_key_still_requires_it()
    {
        await _fixture.Source.ServeOneObjectAsync();
        var (original, restored) = (
            Path.Combine(_fixture.Source.Data, "root.key"),
            Path.Combine(_fixture.Restored.Data, "root.key")
        );
        File.Move(original, original + ".saved");
        await _fixture.BackUpAsync(server: null);
        (await _fixture.Restored.RunAsync("restore", _fixture.Target)).ExitCode.ShouldBe(ExitCodes.StoreUnavailable);

        Directory.CreateDirectory(_fixture.Restored.Data);
        File.Copy(original + ".saved", restored);
        await File.WriteAllTextAsync(restored, new string('a', 64), TestContext.Current.CancellationToken);
        (await _fixture.Restored.RunAsync("restore", _fixture.Target)).Errors.ShouldContain("the configured key is");
        File.Copy(original + ".saved", restored, overwrite: true);
        await _fixture.RestoreAsync();
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task The_last_snapshot_with_the_root_key_is_kept_and_unlocks_newer_ones()
    {
        await _fixture.Source.ServeOneObjectAsync();
        await _fixture.BackUpAsync(server: null, "--with-root-key");
        await ShouldKeepAsync(Snapshots.Single());
        await _fixture.RestoreAsync();
        await _fixture.BackUpAsync(server: null, "--with-root-key", "--keep", "1");
        Snapshots.ShouldHaveSingleItem();
    }

    private async Task ShouldKeepAsync(string snapshot)
    {
        for (var boot = 0; boot < 2; boot++)
        {
            await using var server = await _fixture.Source.StartAsync();
            await _fixture.BackUpAsync(server, "--keep", "1");
        }

        Snapshots.Length.ShouldBe(2);
        Snapshots.ShouldContain(snapshot);
    }
}

using BleepStore.Maintenance.Snapshots;
using BleepStore.Metadata.Commands;
using BleepStore.Provisioning.Store;
using BleepStore.Storage;
using BleepStore.Tests.Admin.Disks;
using BleepStore.Tests.Cluster.Database;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Provisioning.Store;

/// <summary>Nothing reports success on storage that it cannot use safely.</summary>
public sealed class UnusableStoreTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_disks_of_another_store_are_rejected_before_a_node_joins()
    {
        using var home = new TemporaryDirectory();
        await using var store = new TestDeployment(home.Path);
        await store.StartAsync();
        await store.StopAsync();
        var disks = new DiskLocations(new TestServerOptions().Load(home.Path));

        await Should.ThrowAsync<IOException>(() => disks.RequireStoreAsync("another", Token));
    }

    [Fact]
    public async Task An_offline_check_does_not_pass_a_store_whose_metadata_is_in_memory()
    {
        using var home = new TemporaryDirectory();
        await using var store = new TestDeployment(home.Path);
        store.Settings["metadata.engine"] = "memory";
        store.Settings["storage.backend"] = "local";
        await store.StartAsync();
        await store.PutAsync("key", new byte[300_000]);
        await store.StopAsync();

        var (exitCode, output) = await store.RunAsync("check");

        exitCode.ShouldBe(ExitCodes.Usage, output);
        output.ShouldContain("There is no store to open");
    }

    [Fact]
    public async Task A_tier_rejects_writes_after_a_failed_sync()
    {
        using var home = new TemporaryDirectory();
        var options = new TestServerOptions().Load(home.Path).Storage;
        var failure = new TierLocation.SyncFailure();
        await using var factory = await StorageFactory.AcquireTierAsync(options, mayWrite: true, failure, new(), Token);
        await using var tier = new TierLocation(factory, await factory.OpenAsync(Token), failure);
        var storeId = new string('a', 32);
        await tier.PrepareAsync(storeId, Token);

        failure.End(new IOException("The sync failed"));

        await Should.ThrowAsync<StorageUnavailableException>(() => tier.PrepareAsync(storeId, Token).AsTask());
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task An_offline_change_that_reaches_too_few_disks_causes_a_warning()
    {
        await using var pool = new PoolDeployment(disks: 3, "1+2");
        await pool.StartAsync();
        await pool.StopAsync(isClean: true);
        foreach (var disk in pool.Disks)
        {
            Directory.Delete(Path.Join(disk, SnapshotFolder.Name), recursive: true);
        }

        await File.WriteAllTextAsync(Path.Join(pool.Disks[0], SnapshotFolder.Name), "", Token);
        var options = pool.LoadOptions();
        await using (
            var metadata = await MetadataStoreFactory.OpenAsync(options.Metadata, new(), isReadOnly: false, Token)
        )
        {
            var change = new PutAccount
            {
                Time = TimeProvider.System.GetUtcNow(),
                Account = new("new", "new", Email: null),
            };
            await metadata.ExecuteAsync(change, Token);
        }

        await using var errors = new StringWriter();

        await OfflineSnapshot.TakeAsync(options, new(), errors, Token);

        errors.ToString().ShouldContain("Failed to save a metadata snapshot");
    }

    [Fact]
    [Part(Parts.Cluster)]
    public async Task One_stopped_node_does_not_claim_the_storage_of_a_cluster()
    {
        await using var cluster = await DatabaseCluster.CreateAsync(count: 1);
        var node = cluster.Nodes[0];
        await cluster.StartAsync();
        await node.StopAsync();
        var file = Path.Join(node.Objects, IOwnerFile.Name);
        var owner = await File.ReadAllTextAsync(file, Token);

        var (exitCode, output) = await node.RunAsync("storage", "claim", "--offline");

        (await File.ReadAllTextAsync(file, Token)).ShouldBe(owner);
        exitCode.ShouldBe(ExitCodes.Usage, output);
    }
}

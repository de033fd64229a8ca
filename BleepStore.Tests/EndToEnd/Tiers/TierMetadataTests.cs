using BleepStore.Storage.Tiers;
using BleepStore.Tests.Admin.Disks;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.EndToEnd.Tiers;

/// <summary>The procedures that replace the metadata of a store that has data in a tier.</summary>
[Part(Parts.Slow)]
public sealed class TierMetadataTests
{
    [Fact]
    public async Task A_metadata_import_follows_the_moves_since_the_export_and_finds_missing_blobs()
    {
        await using var site = await TieredSite.StartAsync();
        var (early, late, original) = (site.Join("early.json"), site.Join("late.json"), site.Store.Database);
        await site.Bucket.PutSamplesAsync("");
        await site.Store.StopAsync();
        await site.Store.RunSuccessfullyAsync("meta", "export", early, "--include-credentials");
        UseDatabase(site.Join("other/metadata.db"));
        await site.Store.RunSuccessfullyAsync("meta", "import", early);
        UseDatabase(original);
        await site.Store.StartAsync();
        await site.Bucket.TransitionAsync("");
        await site.Store.RunMaintenanceAsync();
        await site.Store.StopAsync();

        // Without the tier, nothing shows whether the export or the database has the blobs that still exist.
        TestFiles.Move(site.TierDirectory, site.Join("unmounted"));
        (await site.FailAsync("meta", "import", early, "--replace")).ShouldContain("Entries may refer to deleted data");
        TestFiles.Move(site.Join("unmounted"), site.TierDirectory);
        await site.Store.RunSuccessfullyAsync("meta", "import", early, "--replace");
        await site.Store.RunSuccessfullyAsync("meta", "export", late, "--include-credentials");
        UseDatabase(site.Join("other/metadata.db"));
        (await site.Store.RunSuccessfullyAsync("meta", "import", late)).ShouldNotContain("not checked");

        await site.Store.RunSuccessfullyAsync("storage", "claim", "--offline");
        await site.Store.StartAsync();
        await site.Store.RunSuccessfullyAsync("storage", "claim", "--tier", "cold");
        await site.Bucket.ShouldBeIntactAsync(TieredBucket.Infrequent);
        await site.ShouldPassFsckAsync();
        await site.Store.StopAsync();
        File.Delete(site.TierFiles[0]);
        UseDatabase(site.Join("third/metadata.db"));
        (await site.FailAsync("meta", "import", late)).ShouldContain("Object data or multipart parts are missing (1)");

        void UseDatabase(string path) => site.Store.Settings["metadata.sqlite.path"] = path;
    }

    [Fact]
    public async Task The_metadata_log_of_a_pool_recovers_moves()
    {
        await using var store = new PoolDeployment(disks: 3, "2+1");
        foreach (
            var (key, value) in TieredBucket
                .TierSettings("local", ("root_dir", store.CreateDirectory("tier")))
                .Append(new("lifecycle.day", "1s"))
        )
        {
            store.Settings[key] = value;
        }

        using var bucket = new TieredBucket(() => store.Server.Endpoint);
        await store.StartAsync();
        await bucket.PutSamplesAsync("");
        await store.PauseSnapshotsAsync();
        await bucket.TransitionAsync("");
        await store.StopAsync(isClean: false);
        Directory.Delete(store.Data, recursive: true);

        await store.RunAsync(0, "disk", "restore-metadata");

        (await store.RunAsync(0, "check", "--deep", "--tiers")).ShouldContain("no damage found");
        await store.StartAsync();
        await bucket.PutAsync("new", TieredBucket.Infrequent);
        await bucket.ShouldBeIntactAsync(TieredBucket.Infrequent);
        (await store.RunAsync(0, "check", "--deep", "--online", "--tiers")).ShouldContain("no damage found");
    }

    [Fact]
    [Part(Parts.Cluster)]
    public async Task A_store_keeps_its_tier_when_it_converts_to_a_cluster_and_back()
    {
        await using var provider = await TestServer.StartAsync(options => options.Set("server.buckets.0", "blobs"));
        await using var cluster = new InProcessCluster(count: 1);
        var node = cluster.Nodes[0];
        foreach (
            var (key, value) in TieredBucket.S3TierSettings(provider.Endpoint, provider.AccessKey, provider.SecretKey)
        )
        {
            node.Settings[key] = value;
        }

        using var bucket = new TieredBucket(() => node.Server.Endpoint);
        await RestartAndWriteAsync("single", isClustered: false);
        await RestartAndWriteAsync("cluster", isClustered: true);
        await node.StopAsync();
        await node.RunSuccessfullyAsync("cluster", "to-standalone");
        await RestartAndWriteAsync("single-again", isClustered: false);
        (await node.RunSuccessfullyAsync("check", "--online", "--tiers")).TrimEnd().ShouldEndWith("no damage found");

        async Task RestartAndWriteAsync(string key, bool isClustered)
        {
            InProcessCluster.SetClustered(node, isClustered);
            await node.StartAsync();
            await node
                .Server.Services.GetRequiredService<StorageTiers>()
                .All[0]
                .CheckHealthAsync(TestContext.Current.CancellationToken);
            await bucket.PutAsync(key, TieredBucket.Infrequent, isEncrypted: true);
            await bucket.ShouldBeIntactAsync(TieredBucket.Infrequent);
        }
    }
}

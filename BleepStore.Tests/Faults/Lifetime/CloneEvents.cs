using BleepStore.Tests.S3.Fuzz;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>Runs an unclaimed copy next to the store. Whatever it does, it must not change the store's tier, standby or backups.</summary>
internal static class CloneEvents
{
    public static async Task CloneAsync(World world)
    {
        var store = world.Store;
        await world.FinishSlowUploadAsync();
        var snapshot = await BackupEvents.TakeAsync(world);

        // The disks of a copied pool would need the original's paths, on another host.
        var isCopy = store.Settings.Layout == Layout.OneDisk && world.Chance(85);
        var (clone, model) = isCopy
            ? await CopyAsync(world)
            : await BackupEvents.RestoreElsewhereAsync(world, "clone", snapshot);
        if (world.Standby is not null)
        {
            await StatusClaims.AwaitProblemAsync(world, clone, "the replication that a clone holds back");
        }

        await new Comparison(world, clone).CompareAllAsync(model);
        foreach (var bucket in model.Buckets.Values)
        {
            foreach (var (key, version) in bucket.Versions.Where(entry => !entry.Version.IsLocked(world.Now)))
            {
                await world.Client.RequireAsync(clone, new Call("DELETE", bucket.Name, key, $"versionId={version.Id}"));
            }

            await world.Client.SendAsync(clone, new Call("PUT", bucket.Name, "doc/clone") { Body = new byte[9000] });
        }

        await Cleanup.PassGracePeriodAsync(world, clone);
        await clone.RunJobsAsync("tier_check", "garbage_collection", "orphan_cleanup", "tier_orphan_cleanup");
        await clone.TryAsync(["backup", "--keep", "1", "--url", clone.Server.AdminEndpoint!.ToString()]);
        await clone.StopAsync();
        await (store.IsRunning ? Task.CompletedTask : store.StartAsync());
        await StatusClaims.RequireOwnershipAsync(store, "a clone takes nothing from its original");
        var snapshots = await store.RunAsync("backup", "list");
        BrokenClaimException.Require(
            snapshots.Output.Contains(snapshot.Name, StringComparison.Ordinal),
            "a clone keeps its original's snapshots",
            snapshots.Output
        );
    }

    private static async Task<(Site Site, S3Model Model)> CopyAsync(World world)
    {
        var store = world.Store;
        var clone = world.AddSite("clone", store.Settings with { Home = world.NewPath("data") });
        await store.StopAsync();
        StoreFiles.Synchronize(store.Settings.Home, clone.Settings.Home);

        // Without its original, a clone can also lock the original's local tier.
        var isAlone = world.Chance(70);
        if (store.Settings.HasLocalTier && !isAlone)
        {
            clone.Settings = clone.Settings with { TierLocation = world.NewPath("tier") };
            StoreFiles.Synchronize(store.Settings.TierLocation!, clone.Settings.TierLocation!);
        }

        Site[] order = world.Chance(50) ? [clone, store] : [store, clone];
        foreach (var site in order.Where(site => site == clone || !isAlone))
        {
            await site.StartAsync();
        }

        return (clone, world.Model.Copy());
    }
}

using BleepStore.Tests.S3.Fuzz;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>Events after which another installation holds the store's data.</summary>
internal static class SuccessorEvents
{
    /// <summary>Draws the layout of a new installation. A pool stays one, because its plan has steps for disks.</summary>
    public static Layout DrawLayout(World world) =>
        world.Plan.Layout == Layout.OneDisk && world.Chance(25) && !world.Plan.IsTour ? Layout.Pool : world.Plan.Layout;

    /// <summary>Renames the data directory, or copies it in one or two passes.</summary>
    public static async Task MoveAsync(World world)
    {
        var store = world.Store;
        var old = store.Settings;
        var home = world.NewPath("data");
        var isRename = world.Chance(25);
        if (!isRename && world.Chance(70))
        {
            StoreFiles.Synchronize(old.Home, home, isLive: true);
        }

        await world.MidwayAsync();
        await (world.Standby?.PrepareHandOverAsync() ?? Task.CompletedTask);
        await store.StopAsync();
        world.Note($"{(isRename ? "rename" : "copy")} {old.Home} to {home}");
        if (isRename)
        {
            TestFiles.Move(old.Home, home);
        }
        else
        {
            var sameSecond = world.Pick<string[]>([".pack", ".idx"], [".pack"], [".idx"]);
            StoreFiles.Synchronize(old.Home, home, sameSecond: sameSecond);

            // A deletion changes a pack and its index in place, so the second pass can miss it.
            world.MayHaveOrphans |= StoreFiles.HasOutdatedPack(old.Home, home);
        }

        store.Settings = old with
        {
            Home = home,
            Disks = [.. old.Disks.Select(disk => disk == old.Objects ? Path.Join(home, "objects") : disk)],
        };
        await store.StartAsync();
        await StatusClaims.ClaimAsync(world);
        await (world.Standby?.VerifyAsync() ?? Task.CompletedTask);
    }

    public static async Task ChangeEngineAsync(World world)
    {
        var store = world.Store;
        var export = world.NewPath("export");

        // An export omits undelivered events, waiting deletions at the standby, and the data that awaits deletion.
        await world.MidwayAsync();
        await (world.Standby?.PrepareHandOverAsync() ?? Task.CompletedTask);
        await world.Client.AwaitEventsAsync();
        world.MayHaveOrphans = true;
        await store.StopAsync();
        await store.RunAsync("meta", "export", export, "--include-credentials");
        var engine = store.Settings.Engine switch
        {
            "sqlite" => "local",
            "local" => "sqlite",
            _ => "postgres",
        };
        store.Settings = store.Settings with { Engine = engine, Database = world.NewDatabase() };
        var retired = world.NewDirectory("retired");
        foreach (
            var path in Directory.GetFileSystemEntries(
                store.Settings.Home,
                engine == "sqlite" ? "metadata.db*" : "metadata"
            )
        )
        {
            // An earlier change of the engine has left this database.
            TestFiles.Move(path, Path.Join(retired, Path.GetFileName(path)));
        }

        await store.RunAsync("meta", "import", export, "--dry-run");
        await store.RunAsync("meta", "import", export);
        var check = await store.TryAsync(["check"]);
        BrokenClaimException.Require(
            check.ExitCode == 0 || (check.ExitCode == 1 && world.Has(Features.Tier)),
            "the imported metadata is intact",
            check.Output
        );
        await store.StartAsync();
        await StatusClaims.ClaimAsync(world);
        await (world.Standby?.VerifyAsync() ?? Task.CompletedTask);
    }

    /// <summary>Switches the clients to the standby, repeats the settings there, and gives it a standby of its own.</summary>
    public static async Task FailOverAsync(World world)
    {
        var standby = world.Standby!;
        var old = world.Model;
        await world.MidwayAsync();
        await world.Client.AwaitEventsAsync();
        await standby.AwaitAsync();
        await world.Store.DisposeAsync();
        await standby.DisposeAsync();
        world.Standby = null;
        world.Affects = (bucket, key, version) =>
            Standby.Replicates(bucket, key) && version is { Encryption: not ModelEncryption.Customer };

        // Both sites have the same root credentials and declared users.
        var site = standby.Site;
        await site.StopAsync();
        site.Settings = site.Settings with
        {
            RootSecret = world.Store.Settings.RootSecret,
            Users = world.Store.Settings.Users,
        };
        await site.StartAsync();
        var model = new S3Model();
        AccessSteps.KeepOnly(world, model);
        HandOver(world, site, model);
        foreach (var bucket in old.Buckets.Values.Where(bucket => bucket.Settings.ContainsKey("replication")))
        {
            var replica = model.Buckets[bucket.Name] = Standby.ReplicaOf(bucket);
            replica.Settings.Remove("replication");
            foreach (var (subresource, setting) in replica.Settings.ToList())
            {
                await BucketRequests.SetAsync(world, replica, subresource, setting);
            }

            await (
                replica.Quota is null ? Task.CompletedTask : BucketRequests.SetQuotaAsync(world, replica, replica.Quota)
            );
        }

        await BucketRequests.CreateAsync(world, BucketRequests.Plain);
        await Standby.CreateAsync(world);
    }

    public static Task ReplaceStandbyAsync(World world)
    {
        world.Affects = (bucket, key, version) => Standby.Replicates(bucket, key) && version is not null;
        return Standby.CreateAsync(world);
    }

    /// <summary>Continues on a store that has only received objects, so that the predecessor's backups and deletions mean nothing to it.</summary>
    public static void HandOver(World world, Site successor, S3Model model)
    {
        world.Store = successor;
        world.Model = model;
        world.Backup = null;
        world.History.Clear();
    }
}

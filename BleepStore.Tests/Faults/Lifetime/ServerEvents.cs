using BleepStore.Tests.S3.Fuzz;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>Events that keep the store in its place.</summary>
internal static class ServerEvents
{
    public static Task RestartAsync(World world) => world.Store.RestartAsync();

    /// <summary>Kills the server right after some writes, while their events, replicas and deletions are still waiting.</summary>
    public static async Task CrashAsync(World world)
    {
        await (world.SlowUpload is null ? world.MidwayAsync() : Task.CompletedTask);
        await world.Store.KillAsync();
        await world.Store.StartAsync();
    }

    /// <summary>The extra minutes take the time of day past the end of every default retention period.</summary>
    public static Task PassDaysAsync(World world) =>
        world.PassAsync(TimeSpan.FromDays(world.Pick(1, 2, 3, 3, 5, 8, 31)) + TimeSpan.FromMinutes(15));

    public static async Task EditConfigurationAsync(World world)
    {
        var store = world.Store;
        await store.StopAsync();
        var users = store.Settings.Users.ToList();
        if (users.Count > 0 && world.Chance(60))
        {
            world.Revoked.Add(users[0] with { IsDeleted = true });
            users.RemoveAt(0);
        }

        if (world.Chance(Features.Users, 80))
        {
            var name = world.NewName("declared");
            users.Add(new ModelKey(name, name, "the-secret-of-" + name));
        }

        store.Settings = store.Settings with
        {
            Users = [.. users],
            EncryptsByDefault = world.Chance(Features.Encryption, 40),
        };
        if (!world.Plan.IsTour)
        {
            store.Settings = store.Settings with
            {
                InlineThreshold = world.Pick(0, 64, 4096),
                PackThreshold = world.Pick(0, 8192, 256 << 10),
            };
        }

        await store.StartAsync();
    }

    public static async Task RotateRootKeyAsync(World world)
    {
        string[] storeKey = world.Chance(50) ? ["--store-key"] : [];
        string[] force = world.Store.Settings.Layout == Layout.SharedDatabase ? ["--force"] : [];
        await world.Store.StopPeerAsync();
        await world.Wait.UntilAsync("the root key can be rotated", async () =>
            await world.Store.TryAsync(["key", "rotate", .. force, .. storeKey]) is { ExitCode: not 0 } failed
                ? failed.Output
                : null
        );
        await world.MidwayAsync();
    }

    /// <summary>Changes the root secret, the admin token and the key for the standby.</summary>
    public static async Task RotateSecretsAsync(World world)
    {
        await (world.Standby?.RotateKeyAsync() ?? Task.CompletedTask);
        await world.MidwayAsync();
        await world.Store.StopAsync();
        world.Revoked.Add(world.Store.Settings.Root with { IsDeleted = true });
        world.Store.Settings = world.Store.Settings with { RootSecret = world.NewName("the-root-secret-") };
        await world.Store.StartAsync();
    }
}

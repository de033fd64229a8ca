namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>Events that keep the store in its place.</summary>
internal static class ServerEvents
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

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

    /// <summary>Edits the file, and sometimes rolls the edit back. Neither may undo the revocation of a declared key.</summary>
    public static async Task EditConfigurationAsync(World world)
    {
        var store = world.Store;
        if (store.Settings.Users.Length > 0 && world.Chance(80))
        {
            await SetFirstUserEnabledAsync(store, isEnabled: false);
        }

        var original = store.Settings;
        await ApplyAsync(world, Edit(world, original));
        if (world.Chance(70))
        {
            await ApplyAsync(world, original);
        }

        // A later successor would not inherit the revocation.
        if (store.Settings.Users is [{ IsEnabled: false }, ..])
        {
            await SetFirstUserEnabledAsync(store, isEnabled: true);
        }
    }

    public static async Task RotateRootKeyAsync(World world)
    {
        await (world.Backup is null ? BackupEvents.TakeAsync(world) : Task.CompletedTask);
        string[] storeKey = world.Chance(50) ? ["--store-key"] : [];
        string[] force = world.Store.Settings.Layout == Layout.SharedDatabase ? ["--force"] : [];
        await world.Store.StopPeerAsync();
        var oldKey = await File.ReadAllBytesAsync(world.Store.Settings.RootKeyFile, Token);
        await world.Wait.UntilAsync("the root key can be rotated", async () =>
            await world.Store.TryAsync(["key", "rotate", .. force, .. storeKey]) is { ExitCode: not 0 } failed
                ? failed.Output
                : null
        );
        if (world.Backup is { RootKey: { } saved } && saved.AsSpan().SequenceEqual(oldKey))
        {
            world.Backup = world.Backup with { RootKey = await ReadRetiredKeyAsync(world.Store) };
        }

        await world.MidwayAsync();
    }

    /// <summary>Changes the root secret, the admin token and the key for the standby.</summary>
    public static async Task RotateSecretsAsync(World world)
    {
        await (world.Standby?.RotateKeyAsync() ?? Task.CompletedTask);
        await world.MidwayAsync();
        await world.Store.StopAsync();
        world.Revoked.Add(world.Store.Settings.Root with { IsDeleted = true });
        world.Store.Settings = world.Store.Settings with { RootSecret = world.NewName("the-next-root-secret-") };
        await world.Store.StartAsync();
    }

    private static SiteSettings Edit(World world, SiteSettings settings)
    {
        var users = settings.Users.Skip(world.Chance(80) ? 1 : 0).ToList();
        if (world.Chance(Features.Users, 80))
        {
            users.Add(AccessSteps.DrawDeclaredUser(world));
        }

        settings = settings with { Users = [.. users], EncryptsByDefault = world.Chance(Features.Encryption, 40) };
        return world.Plan.IsTour
            ? settings
            : settings with
            {
                InlineThreshold = world.Pick(0, 64, 4096),
                PackThreshold = world.Pick(0, 8192, 256 << 10),
            };
    }

    private static async Task ApplyAsync(World world, SiteSettings settings)
    {
        var store = world.Store;
        await store.StopAsync();
        world.Revoked.AddRange(
            store.Settings.Users.Except(settings.Users).Select(user => user with { IsDeleted = true })
        );
        world.Revoked.RemoveAll(key => Array.Exists(settings.Users, user => user.AccessKey == key.AccessKey));
        store.Settings = settings;
        await store.StartAsync();
        await AccessSteps.CompareAsync(world, store);
    }

    private static Task<CommandResult> SetFirstUserEnabledAsync(Site store, bool isEnabled)
    {
        var users = store.Settings.Users;
        store.Settings = store.Settings with { Users = [users[0] with { IsEnabled = isEnabled }, .. users.Skip(1)] };
        return store.RunAsync("user", "key", isEnabled ? "enable" : "disable", users[0].AccessKey);
    }

    /// <summary>Returns the file that the encryption guide says to restore earlier backups with.</summary>
    private static Task<byte[]> ReadRetiredKeyAsync(Site store)
    {
        var newest = Directory.GetFiles(store.Settings.Home, "retired-*.key").MaxBy(File.GetLastWriteTimeUtc);
        return File.ReadAllBytesAsync(
            newest
                ?? throw new BrokenClaimException("a rotation keeps the key of earlier backups", store.Settings.Home),
            Token
        );
    }
}

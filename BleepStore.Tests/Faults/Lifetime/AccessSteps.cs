using BleepStore.Tests.S3.Fuzz;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>Grants and revokes access, and checks that every key works exactly if it should.</summary>
internal static class AccessSteps
{
    public const string Policy = "AmazonS3FullAccess";

    /// <summary>Picks a working key, or null for the root credentials.</summary>
    public static ModelKey? PickCaller(World world) =>
        world.Pick<ModelKey?>([null, null, .. world.Model.AccessKeys.Where(key => key.Works)]);

    public static ModelKey DrawDeclaredUser(World world)
    {
        var name = world.NewName("declared");
        return new ModelKey(name, name, "the-secret-of-" + name);
    }

    public static async Task<ModelKey> CreateUserAsync(World world, Site site)
    {
        var user = world.NewName("user");
        await site.RunAsync("user", "create", user);
        await site.RunAsync("user", "policy", "attach", user, Policy);
        var key = (await site.RunAsync("user", "key", "create", user, "--json")).Json;
        return new ModelKey(user, (string)key["access_key"]!, (string)key["secret_key"]!);
    }

    public static async Task ChangeKeyAsync(World world)
    {
        var keys = world.Model.AccessKeys;
        var existing = keys.FindAll(key => !key.IsDeleted);
        if (existing.Count < 2)
        {
            keys.Add(await CreateUserAsync(world, world.Store));
            return;
        }

        var old = world.Pick<ModelKey>(existing);
        if (world.Chance(70))
        {
            await SetEnabledAsync(world, old, !old.IsEnabled);
        }
        else
        {
            string[] command = world.Chance(50)
                ? ["user", "key", "delete", old.AccessKey]
                : ["user", "delete", old.User, "--force"];
            await world.Store.RunAsync(command);
            keys[keys.IndexOf(old)] = old with { IsDeleted = true };
        }

        await CompareAsync(world, world.Store);
    }

    public static Task SetEnabledAsync(World world, ModelKey key, bool isEnabled)
    {
        var keys = world.Model.AccessKeys;
        keys[keys.IndexOf(key)] = key with { IsEnabled = isEnabled };
        return world.Store.RunAsync("user", "key", isEnabled ? "enable" : "disable", key.AccessKey);
    }

    /// <summary>Records that a successor has only the keys of <paramref name="model"/>. All others must not work there.</summary>
    public static void KeepOnly(World world, S3Model model)
    {
        var lost = world
            .Model.AccessKeys.Where(key => !model.AccessKeys.Exists(kept => kept.AccessKey == key.AccessKey))
            .ToList();
        model.AccessKeys.AddRange(lost.Select(key => key with { IsDeleted = true }));
    }

    public static async Task CompareAsync(World world, Site site)
    {
        foreach (var key in world.Model.AccessKeys.Concat(site.Settings.Users).Concat(world.Revoked))
        {
            foreach (var _ in site.Servers)
            {
                var response = await world.Client.SendAsync(
                    site,
                    new Call("GET", BucketRequests.Versioned, Query: "versioning") { Caller = key }
                );
                BrokenClaimException.Require(
                    response.Status == (key.Works ? 200 : 403),
                    key.Works ? "granted access stays granted" : "revoked access stays revoked",
                    $"{site.Name}: {key}: {response.Status} {response.Text}"
                );
            }
        }
    }
}

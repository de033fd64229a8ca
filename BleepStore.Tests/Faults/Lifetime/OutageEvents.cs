using BleepStore.Tests.Storage.Gateways;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>Outages during which clients keep working.</summary>
internal static class OutageEvents
{
    public static async Task InterruptReplicationAsync(World world)
    {
        var standby = world.Standby!;
        var link = standby.Link;
        var isPause = world.Chance(30);
        world.Affects = (bucket, key, _) => Standby.Replicates(bucket, key);
        if (isPause)
        {
            await standby.PauseAsync();
        }
        else
        {
            world.Note("the standby is unreachable");
            link.Mode = world.Pick(ProviderFaultMode.Away, ProviderFaultMode.Busy);
        }

        await WorkAndPerhapsRestartAsync(world);
        link.Mode = ProviderFaultMode.None;
        if (isPause)
        {
            await standby.ResumeAsync();
        }
        else if (world.Chance(50))
        {
            await world.Store.RunAsync("replication", "resume");
        }
    }

    public static async Task InterruptSinkAsync(World world)
    {
        world.Outside.IsSinkDown = true;
        await WorkAndPerhapsRestartAsync(world);
        world.Outside.IsSinkDown = false;
    }

    /// <summary>Free space falls below <c>storage.min_free</c>. Only reads and deletions must then work.</summary>
    public static async Task FillDisksAsync(World world)
    {
        var store = world.Store;
        var comparison = new Comparison(world, store);

        // Reading an archived version takes a request that writes.
        await comparison.CompareAllAsync(world.Model);
        await store.StopAsync();
        store.Settings = store.Settings with { IsFull = true };
        await store.StartAsync();
        world.Excuses = (call, status) => status == 507 && call.Method != "GET" && !call.IsDeletion;
        var refused = new Call("PUT", BucketRequests.Versioned, "doc/refused") { Body = new byte[9000] };
        await world.Client.ChangeAsync(
            refused,
            Versions.PredictWrite(world.Model.Buckets[refused.Bucket], "doc/refused", 9000) is Client.Success
                ? "507 InsufficientStorage"
                : Versions.QuotaExceeded
        );
        await world.MidwayAsync();
        await comparison.CompareAllAsync(world.Model);
        world.Excuses = null;
        await store.StopAsync();
        store.Settings = store.Settings with { IsFull = false };
        await store.StartAsync();
    }

    private static async Task WorkAndPerhapsRestartAsync(World world)
    {
        await world.MidwayAsync();
        if (world.Chance(30))
        {
            await (world.Chance(50) ? world.Store.KillAsync() : world.Store.StopAsync());
            await world.Store.StartAsync();
            await world.MidwayAsync();
        }
    }
}

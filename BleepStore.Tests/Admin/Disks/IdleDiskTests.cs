using BleepStore.Admin.Disks;
using BleepStore.Provisioning.Restart;
using BleepStore.Provisioning.Store;
using BleepStore.Storage;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Tiers;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Disks;

/// <summary>Periodic jobs and monitoring neither read nor write idle disks.</summary>
public sealed class IdleDiskTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Slow)]
    public async Task An_idle_pool_is_left_alone_until_a_shard_is_read()
    {
        var time = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        var files = new FaultyFileSystem(new PhysicalFileSystem(), new RecordingFatalErrors());
        await using var store = new PoolDeployment(disks: 3, "2+1");
        store.Configure = options =>
        {
            options.Time = time;
            options.ConfigureDisks = settings => settings with { FileSystemOf = _ => files };
        };
        await store.StartAsync();
        await store.PutAsync("key", 300_000);
        var disks = store.Server.Services.GetRequiredService<LocalDiskSet>();

        // The work that follows a start and a write ends within a few rounds. Periodic work would recur in each.
        var quietRounds = 0;
        await TestTimeout.StepUntilAsync(async () =>
        {
            files.ResetCounts();
            time.Advance(TimeSpan.FromSeconds(20));
            await disks.ProbeAsync();
            foreach (var job in new[] { "ownership_renewal", "metadata_snapshot", "missing_shard_search" })
            {
                await store.Server.RunJobAsync(job);
            }

            await store.Server.RunJobAsync("orphan_cleanup");
            await store.GetAsync("/health");
            await store.GetAsync("/metrics");
            await store.Server.Services.GetRequiredService<DiskReporter>().ReadAsync(Token);
            var isQuiet = Enum.GetValues<FileOperation>().All(operation => files.Count(operation) == 0);
            quietRounds = isQuiet ? quietRounds + 1 : 0;
            return quietRounds == 10;
        });

        disks.IsIdle.ShouldBeTrue();
        var opened = store.Server.Services.GetRequiredService<OpenedStore>();
        SparedDisks.Of(opened, ["logging.level"]).IncludesPrimary.ShouldBeTrue();
        SparedDisks.Of(opened, ["logging.level", "storage.disks"]).IncludesPrimary.ShouldBeFalse();

        // The server's clock may be too far ahead for a client's signature by now.
        var disk = disks.Disks[0];
        var shard = await disk.ListAsync(Token).FirstAsync(Token);
        await using var content = await disk.OpenAsync(shard, 0, shard.Length, Token);
        content.ShouldNotBeNull();
        disks.IsIdle.ShouldBeFalse();
        SparedDisks.Of(opened, []).IncludesPrimary.ShouldBeFalse();
    }

    [Fact]
    public async Task An_idle_local_tier_keeps_its_token_until_a_deletion()
    {
        using var directory = new TemporaryDirectory();
        var time = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        await using var store = new TestDeployment(directory.Join("data")) { Time = time };
        store.Configure = options => options.AddLocalTier("cold", "STANDARD_IA", directory.Join("cold"));
        await store.StartAsync();
        var tier = store.Server.Services.GetRequiredService<StorageTiers>().All[0];
        await tier.CheckAsync(Token);
        await store.Server.RunJobAsync("tier_orphan_cleanup");
        var path = Path.Join(directory.Join("cold"), IOwnerFile.Name);
        var before = await File.ReadAllTextAsync(path, Token);

        time.Advance(TimeSpan.FromMinutes(2));
        await tier.CheckAsync(Token);
        (await File.ReadAllTextAsync(path, Token)).ShouldBe(before);

        await tier.VerifyOwnershipAsync(Token);
        (await File.ReadAllTextAsync(path, Token)).ShouldNotBe(before);
    }
}

using BleepStore.Tests.EndToEnd.Tiers;
using BleepStore.Tests.Maintenance.Ownership;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary><c>storage claim --all --adopt-backups</c> (ADR 18).</summary>
[Part(Parts.Slow)]
public sealed class PartialAdoptionTests : RestoreScenario
{
    private static readonly string[] Claim = ["storage", "claim", "--all"];
    private static readonly string[] Adopt = [.. Claim, "--adopt-backups"];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_option_lists_what_retention_then_removes(bool hasMoved)
    {
        var (older, source, newer) = await BackUpThriceAsync();
        var store = AddHost("new");
        await ExpectAsync(store, ExitCodes.DamageFound, "restore", Target, "--without-root-key", "--snapshot", source);
        await store.StartAsync();
        (await ExpectAsync(store, ExitCodes.Failure, Adopt)).ShouldContain("Set backup.target");
        (await store.RunSuccessfullyAsync(Claim)).ShouldContain("--adopt-backups --dry-run");
        await BackUpAsync(store, "--keep", "1");
        store = hasMoved ? await MoveAsync(store) : store;

        var preview = await store.RunSuccessfullyAsync([.. Adopt, "--dry-run"]);

        preview.ShouldContain($"  snapshot {older}\n  snapshot {source}\n");
        preview.ShouldContain($"  packs/{older}/  1 file");
        preview.ShouldNotContain(newer);
        var own = await BackUpAsync(store, "--keep", "1");
        Snapshots.ShouldBe([older, source, newer, own]);

        (await store.RunSuccessfullyAsync(Adopt)).ShouldContain($"  snapshot {source}\n");

        own = await BackUpAsync(store, "--keep", "1");
        Snapshots.ShouldBe([newer, own]);
        Directory.Exists(Path.Join(Target, "packs", older)).ShouldBeFalse();
        await store.RunSuccessfullyAsync("backup", "verify", Target);
        await store.RunSuccessfullyAsync(Adopt);
    }

    [Fact]
    public async Task The_option_also_gives_up_a_snapshot_without_a_manifest()
    {
        var (older, source, newer) = await BackUpThriceAsync();
        File.Delete(Path.Join(Target, "snapshots", source + ".json"));
        File.Delete(Path.Join(Target, "copies", "snapshots", source + ".json"));
        var store = AddHost("new");
        store.Settings["backup.target"] = Target;
        store.Settings["backup.interval"] = "0";
        await ExpectAsync(
            store,
            ExitCodes.DamageFound,
            "restore",
            "--partial",
            "--snapshot",
            source,
            "--root-key",
            KeyOf(Original)
        );
        await store.StartAsync();

        (await store.RunSuccessfullyAsync(Adopt)).ShouldMatch($"(?s)  snapshot {older}\n.*  metadata/{source}/");

        var own = await BackUpAsync(store, "--keep", "1", "--with-root-key");
        Snapshots.ShouldBe([newer, own]);
        Directory.Exists(Path.Join(Target, "metadata", source)).ShouldBeFalse();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_later_complete_restore_leaves_the_backups_alone_unless_they_were_adopted(bool isAdopted)
    {
        await Original.StartAsync();
        var older = await BackUpSecretAsync();
        var store = await RestoreWithoutKeyAsync();
        await store.RunSuccessfullyAsync(isAdopted ? Adopt : Claim);
        var next = await RestoreCompletelyAsync(store);

        var output = await next.RunSuccessfullyAsync(Claim);

        output.Contains("was partial", StringComparison.Ordinal).ShouldBe(!isAdopted, output);
        await BackUpAsync(next, "--keep", "1");
        Directory.Exists(Path.Join(Target, "packs", older)).ShouldBe(!isAdopted);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_later_complete_restore_leaves_a_tier_alone_unless_the_store_has_used_it(bool isUsed)
    {
        UseTier();
        await Original.StartAsync();
        await PutTieredAsync(Original);
        await BackUpSecretAsync();
        var store = await RestoreWithoutKeyAsync();
        await store.RunSuccessfullyAsync(Adopt);
        if (isUsed)
        {
            await store.RunSuccessfullyAsync("storage", "claim", "--tier", "cold", "--force");
            await PutTieredAsync(store);
        }

        var next = await RestoreCompletelyAsync(store);

        (await next.RunSuccessfullyAsync(Claim)).ShouldContain(
            isUsed ? "Claimed tier cold" : "The original keeps its tiers"
        );
    }

    [Fact]
    public async Task A_later_complete_restore_leaves_an_unused_tier_alone_although_the_store_has_used_another()
    {
        UseTier();
        Original.Settings["storage.tiers.1.name"] = "archive";
        Original.Settings["storage.tiers.1.classes"] = "ONEZONE_IA";
        Original.Settings["storage.tiers.1.backend"] = "local";
        Original.Settings["storage.tiers.1.local.root_dir"] = PathOf("archive");
        await Original.StartAsync();
        await PutTieredAsync(Original, "ONEZONE_IA");
        await BackUpSecretAsync();
        var store = await RestoreWithoutKeyAsync();
        await store.RunSuccessfullyAsync(Adopt);
        await store.RunSuccessfullyAsync("storage", "claim", "--tier", "cold", "--force");
        await PutTieredAsync(store);
        var next = await RestoreCompletelyAsync(store);

        var output = await next.RunSuccessfullyAsync(Claim);

        output.ShouldNotContain("Claimed tier archive");
        output.ShouldContain("The original keeps its tiers");
    }

    private void UseTier()
    {
        Original.Settings["storage.min_free"] = "0";
        foreach (var (key, value) in TieredBucket.TierSettings("local", ("root_dir", PathOf("tier"))))
        {
            Original.Settings[key] = value;
        }
    }

    private static async Task PutTieredAsync(TestDeployment store, string storageClass = TieredBucket.Infrequent)
    {
        using var bucket = new TieredBucket(() => store.Server.Endpoint);
        await bucket.PutAsync("tiered", storageClass);
    }

    private async Task<string> BackUpSecretAsync()
    {
        await PutEncryptedAsync("secret");
        await Original.StopAsync();
        return await BackUpWithoutKeyAsync(Original);
    }

    private async Task<TestDeployment> RestoreWithoutKeyAsync()
    {
        var store = AddHost("new");
        await ExpectAsync(store, ExitCodes.DamageFound, "restore", Target, "--without-root-key");
        await store.StartAsync();
        await BackUpAsync(store);
        return store;
    }

    private async Task<TestDeployment> RestoreCompletelyAsync(TestDeployment store)
    {
        await BackUpAsync(store);
        await store.StopAsync();
        var next = AddHost("next");
        await next.RunSuccessfullyAsync("restore", Target, "--root-key", KeyOf(store));
        await next.StartAsync();
        return next;
    }

    private async Task<TestDeployment> MoveAsync(TestDeployment store)
    {
        var moved = await CopyAsync(store, "moved");
        await moved.StartAsync();
        await moved.RunSuccessfullyAsync(Claim);
        await BackUpAsync(moved, "--keep", "1");
        return moved;
    }

    private async Task<(string Older, string Source, string Newer)> BackUpThriceAsync()
    {
        await Original.StartAsync();
        await PutEncryptedAsync("secret");
        var older = await BackUpWithoutKeyAsync(Original);
        await Original.PutAsync("plain", [1]);
        var source = await BackUpWithoutKeyAsync(Original);
        await Original.DeleteAsync("secret");
        var newer = await BackUpAsync(Original);
        await Original.StopAsync();
        return (older, source, newer);
    }
}

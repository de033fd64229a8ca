using BleepStore.Tests.Maintenance.Ownership;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary><c>storage claim --all --adopt-backups</c> (ADR 95).</summary>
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

        var own = await BackUpAsync(store, "--keep", "1");
        Snapshots.ShouldBe([newer, own]);
        Directory.Exists(Path.Join(Target, "metadata", source)).ShouldBeFalse();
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
        var older = await BackUpAsync(Original);
        await Original.PutAsync("plain", [1]);
        var source = await BackUpAsync(Original);
        await Original.DeleteAsync("secret");
        var newer = await BackUpAsync(Original);
        await Original.StopAsync();
        return (older, source, newer);
    }
}

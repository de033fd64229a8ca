using BleepStore.S3.Authentication.Signatures;
using BleepStore.Tests.EndToEnd.Tiers;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>The operator learns which root key to save before a restore needs it.</summary>
public sealed class RootKeyNoticeTests
{
    [Fact]
    public async Task Each_step_names_the_key_that_the_target_lacks_and_verify_tests_the_saved_copy()
    {
        await using var site = await TieredSite.StartAsync(hasTier: false);
        var store = site.Store;
        var file = Path.Join(store.Home, "root.key");
        var saved = site.Join("saved.key");
        File.Copy(file, saved);
        var id = RootKey.Parse(await File.ReadAllTextAsync(saved, TestContext.Current.CancellationToken), saved).Id;
        string[] verify = ["backup", "verify", site.Backups];

        await store.Server.Log.WaitForAsync($"root key {id} from {file}");
        (await store.RunSuccessfullyAsync("backup", site.Backups)).ShouldContain($"needs root key {id} from {file}");
        (await store.RunSuccessfullyAsync(verify)).ShouldContain(
            $"root key {id}, which the target lacks (it comes from {file})"
        );
        (await store.RunSuccessfullyAsync([.. verify, "--root-key", saved])).ShouldContain(
            $"the saved root key {id} opens"
        );
        (await store.RunAsync([.. verify, "--root-key", site.Join("absent")])).ExitCode.ShouldBe(ExitCodes.Usage);

        (await store.RunSuccessfullyAsync("key", "rotate")).ShouldContain("saved copy of the root key is outdated");
        await store.StopAsync();
        (await store.RunSuccessfullyAsync("backup", site.Backups)).ShouldContain($"root key {id} is outdated");
        (await site.FailAsync([.. verify, "--root-key", saved])).ShouldContain($"The saved key is {id}, but");
        (await store.RunSuccessfullyAsync([.. verify, "--root-key", file])).ShouldContain($"retired-{id}.key");

        (await store.RunSuccessfullyAsync("backup", site.Backups, "--with-root-key")).ShouldNotContain("root key");
        (await store.RunSuccessfullyAsync("backup", site.Backups)).ShouldNotContain("root key");
    }
}

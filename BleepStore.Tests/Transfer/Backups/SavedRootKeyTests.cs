using BleepStore.Cli.Backups;
using BleepStore.Configuration;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary><c>restore --root-key</c>.</summary>
[Part(Parts.Slow)]
public sealed class SavedRootKeyTests : RestoreScenario
{
    [Fact]
    public async Task A_full_restore_installs_the_key_in_a_new_directory()
    {
        await BackUpSecretAsync();
        var host = AddHost("new");

        await host.RunSuccessfullyAsync("restore", Target, "--root-key", KeyOf(Original));

        await host.StartAsync();
        await host.ShouldHaveAsync("secret", Body);
    }

    [Fact]
    public async Task A_full_restore_rejects_a_wrong_key_and_never_replaces_another()
    {
        await BackUpSecretAsync();
        var host = AddHost("new");
        var other = RootKey.Generate().ToHex();
        await File.WriteAllTextAsync(PathOf("other.key"), other, Token);

        await ExpectAsync(host, ExitCodes.Usage, "restore", Target, "--root-key", PathOf("absent.key"));
        (
            await ExpectAsync(
                host,
                ExitCodes.StoreUnavailable,
                "restore",
                Target,
                "--root-key",
                PathOf("other.key"),
                "--without-root-key"
            )
        ).ShouldContain("needs the root key");
        Directory.Exists(host.Home).ShouldBeFalse();

        Directory.CreateDirectory(host.Home);
        File.Copy(PathOf("other.key"), KeyOf(host));
        (
            await ExpectAsync(host, ExitCodes.StoreUnavailable, "restore", Target, "--root-key", KeyOf(Original))
        ).ShouldContain("never replaces");
        (await File.ReadAllTextAsync(KeyOf(host), Token)).ShouldBe(other);
        File.Exists(host.Database).ShouldBeFalse();
    }

    [Fact]
    public async Task A_bucket_restore_returns_encrypted_objects_once_the_key_is_found()
    {
        await BackUpSecretAsync();
        var host = AddHost("new");
        var keyless = await ExpectAsync(host, ExitCodes.DamageFound, "restore", Target, "--without-root-key");
        await host.StartAsync();
        var ownKey = await File.ReadAllTextAsync(KeyOf(host), Token);
        keyless.ShouldContain($"new root key {RootKey.Parse(ownKey, "the test").Id}, from {KeyOf(host)}. Save a copy");
        var found = (await File.ReadAllTextAsync(KeyOf(Original), Token)).Trim();
        string[] restore = ["restore", Target, "--bucket", Bucket];
        (await ExpectAsync(host, ExitCodes.DamageFound, restore)).ShouldContain("--root-key FILE");
        (await ExpectAsync(host, ExitCodes.Failure, [.. restore, "--root-key", KeyOf(host)])).ShouldContain(
            "needs root key"
        );

        var output = await host.RunSuccessfullyAsync([.. restore, "--root-key", KeyOf(Original)]);

        await host.Server.Log.WaitForAsync("Bucket restore ended (Done): 1 versions checked, 900000");
        (output + string.Join('\n', host.Server.Log.Lines)).ShouldNotContain(found);
        await host.StartAsync();
        await host.ShouldHaveAsync("secret", Body);
        (await File.ReadAllTextAsync(KeyOf(host), Token)).ShouldBe(ownKey);
        Directory.GetFiles(host.Home, "*.key*").ShouldBe([KeyOf(host)]);
    }

    [Fact]
    public async Task A_restore_tells_an_outdated_key_from_one_that_is_too_new()
    {
        await BackUpSecretAsync();
        var older = Snapshots[0];
        var host = AddHost("new");
        Directory.CreateDirectory(host.Home);
        File.Copy(KeyOf(Original), KeyOf(host));
        await Original.RunSuccessfullyAsync("key", "rotate");
        await BackUpWithoutKeyAsync(Original);
        var needed = RootKey.Parse(await File.ReadAllTextAsync(KeyOf(Original), Token), "the test").Id;
        var retired = Path.GetFileName(Directory.GetFiles(Original.Home, "retired-*.key").Single());

        string[] outdated =
        [
            await ExpectAsync(host, ExitCodes.StoreUnavailable, "restore", Target),
            await ExpectAsync(host, ExitCodes.StoreUnavailable, "restore", Target, "--root-key", KeyOf(host)),
            await ExpectAsync(
                Original,
                ExitCodes.Failure,
                "restore",
                Target,
                "--bucket",
                Bucket,
                "--root-key",
                KeyOf(host)
            ),
        ];
        var tooNew = await host.RunAsync("restore", Target, "--snapshot", older, "--root-key", KeyOf(Original));

        foreach (var output in outdated)
        {
            output.ShouldMatch($"root key {needed}.* is outdated, so .*--snapshot {older}");
            output.ShouldNotContain("retired-");
        }

        tooNew.Output.ShouldContain($"so use {retired}");
        await host.RunSuccessfullyAsync("restore", Target, "--snapshot", older);
    }

    [Fact]
    public void The_key_may_be_sent_only_over_TLS_or_loopback()
    {
        RemoteBackup.RequirePrivate(new Uri("https://store.example:9001"));
        RemoteBackup.RequirePrivate(new Uri("http://[::1]:9001"));

        Should.Throw<ConfigurationException>(() => RemoteBackup.RequirePrivate(new Uri("http://store.example:9001")));
    }

    private async Task BackUpSecretAsync()
    {
        await Original.StartAsync();
        await PutEncryptedAsync("secret");
        await BackUpWithoutKeyAsync(Original);
    }
}

using BleepStore.Configuration.Sections;
using BleepStore.Provisioning.RootKeys;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Transfer.Backups;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>A generated root key travels with its backups, and a placed one does not (ADR 118).</summary>
[Part(Parts.Slow)]
public sealed class SealedRootKeyTests : RestoreScenario
{
    private const string Secret = "the-first-root-secret-of-the-store";
    private const string NextSecret = "the-second-root-secret-of-the-store";

    private string[] Seals => Directory.GetFiles(Target, "*.key", SearchOption.AllDirectories);

    [Fact]
    public async Task The_root_secret_and_one_intact_seal_restore_encrypted_objects()
    {
        await StartAsync(Secret);
        await BackUpAsync(Original, "--keep", "1");
        await Original.StopAsync();

        // The command takes the secret from the store.
        Original.Settings.Remove("auth.secret_key");
        await BackUpAsync(Original, "--keep", "1");

        Seals.Length.ShouldBe(2);
        var key = RootKeyFile.Read(KeyOf(Original))!.ToHex();
        foreach (var file in Directory.GetFiles(Target, "*", SearchOption.AllDirectories))
        {
            Convert.ToHexStringLower(await File.ReadAllBytesAsync(file, Token)).ShouldNotContain(key);
            (await File.ReadAllTextAsync(file, Token)).ShouldNotContain(key);
        }

        await File.WriteAllTextAsync(Seals.Max(StringComparer.Ordinal)!, "damaged", Token);
        var host = AddHost("new");
        host.Settings["auth.secret_key"] = NextSecret;
        (await ExpectAsync(host, ExitCodes.StoreUnavailable, "restore", Target)).ShouldContain("another root secret");
        host.Settings["auth.secret_key"] = Secret;
        await ShouldRestoreAsync(host);
    }

    [Fact]
    public async Task A_new_secret_opens_the_earlier_snapshots_and_the_old_one_expires_with_them()
    {
        await StartAsync(Secret);
        var first = await BackUpAsync(Original);
        await StartAsync(NextSecret);
        await BackUpAsync(Original);

        await ShouldRestoreAsync(AddHost("new"), "--snapshot", first);

        await BackUpAsync(Original, "--keep", "1");
        var thief = AddHost("thief");
        thief.Settings["auth.secret_key"] = Secret;
        await ExpectAsync(thief, ExitCodes.StoreUnavailable, "restore", Target);
    }

    [Theory]
    [InlineData("nineteen-characters")]
    [InlineData("replace-with-your-own-secret")]
    public async Task A_weak_secret_fails_the_backup_but_its_snapshot_counts(string secret)
    {
        await StartAsync(secret);
        await BackUpWithoutKeyAsync(Original);

        var output = await ExpectAsync(Original, ExitCodes.Failure, "backup", Target, "--keep", "1");

        output.ShouldMatch("auth.secret_key.*--with-root-key.*encryption.root_key_file");
        output.ShouldContain(Snapshots.ShouldHaveSingleItem());
        Seals.ShouldBeEmpty();
        await ExpectAsync(Original, ExitCodes.Failure, "status");
        await ShouldRestoreAsync(AddHost("new"), "--root-key", KeyOf(Original));
    }

    [Theory]
    [InlineData("file")]
    [InlineData("variable")]
    [InlineData("link")]
    public async Task A_placed_key_stays_out_of_the_target(string place)
    {
        var key = RootKey.Generate();
        RootKeyFile.Restore(PathOf("placed.key"), key);
        switch (place)
        {
            case "file":
                Original.Settings["encryption.root_key_file"] = PathOf("placed.key");
                break;
            case "variable":
                Original.Variables[EncryptionOptions.RootKeyVariable] = key.ToHex();
                break;
            default:
                Directory.CreateDirectory(Original.Home);
                File.CreateSymbolicLink(KeyOf(Original), PathOf("placed.key"));
                break;
        }

        await StartAsync(Secret);

        (await Original.RunSuccessfullyAsync("backup", Target)).ShouldContain($"needs root key {key.Id}");

        Seals.ShouldBeEmpty();
    }

    [Fact]
    public async Task The_key_of_a_chart_travels_to_a_release_that_has_generated_another()
    {
        UseChartKey(Original);
        await StartAsync(Secret);
        await BackUpAsync(Original);
        var host = AddHost("new");
        UseChartKey(host);

        await ShouldRestoreAsync(host);

        File.Exists(KeyOf(host)).ShouldBeFalse();

        static void UseChartKey(TestDeployment store)
        {
            var key = RootKey.Generate().ToHex();
            foreach (var variables in new[] { store.Variables, store.CommandVariables })
            {
                variables[EncryptionOptions.RootKeyVariable] = key;
                variables[EncryptionOptions.GeneratedKeyVariable] = "true";
            }
        }
    }

    [Fact]
    public async Task A_retired_key_restores_a_snapshot_under_the_placed_key_that_replaced_it()
    {
        var file = Path.Join(Directory.CreateDirectory(PathOf("keys")).FullName, "root.key");
        Original.Settings["encryption.root_key_file"] = file;
        await StartAsync(Secret);
        await BackUpAsync(Original);
        await Original.RunSuccessfullyAsync("key", "rotate");
        await Original.StopAsync();
        var current = await File.ReadAllTextAsync(file, Token);
        RootKeyFile.RemovePrevious(file);

        await ShouldRestoreAsync(
            AddHost("new"),
            "--root-key",
            Directory.GetFiles(PathOf("keys"), "retired-*").Single()
        );

        (await File.ReadAllTextAsync(file, Token)).ShouldBe(current);
    }

    [Theory]
    [InlineData("c3c3c3c3c3c3c3c3c3c3c3c3c3c3c3c3c3c3c3c3c3c3c3c3c3c3c3c3c3c3c3c3")]
    [InlineData("a cluster secret need not be hexadecimal")]
    [InlineData("the trailing space is part of this cluster secret ")]
    public async Task The_secret_of_a_cluster_serves_as_its_saved_key(string secret)
    {
        Original.Variables[EncryptionOptions.RootKeyVariable] = BleepStore.Cluster.ClusterNode.DeriveRootKey(secret);
        await StartAsync(Secret);
        await BackUpAsync(Original);
        await File.WriteAllTextAsync(PathOf("saved"), secret + "\n", Token);
        string[] saved = ["--root-key", PathOf("saved")];
        var other = AddHost("other");
        await other.StartAsync();

        await other.RunSuccessfullyAsync(["backup", "verify", Target, .. saved]);
        await other.RunSuccessfullyAsync(["restore", Target, "--bucket", Bucket, .. saved]);

        await other.ShouldHaveAsync("secret", Body);
        await ShouldRestoreAsync(AddHost("new"), saved);
    }

    [Fact]
    public void A_space_that_was_added_to_the_saved_secret_of_a_cluster_is_ignored()
    {
        var key = RootKey.Parse(BleepStore.Cluster.ClusterNode.DeriveRootKey(Secret), "the cluster");

        RootKeySources.ParseSaved(Secret + " \r\n", "the file").Ids.ShouldContain(key.Id);
    }

    [Fact]
    public async Task A_saved_key_that_is_not_text_is_rejected_with_the_name_of_its_file()
    {
        await StartAsync(Secret);
        await BackUpAsync(Original);
        var file = PathOf("saved");
        await File.WriteAllBytesAsync(file, System.Text.Encoding.Unicode.GetBytes(Secret), Token);

        var output = await ExpectAsync(AddHost("new"), ExitCodes.Usage, "restore", Target, "--root-key", file);

        output.ShouldContain($"{file}: the file contains invalid bytes or a NUL character");
    }

    [Fact]
    public async Task A_bucket_restore_opens_the_seal_with_the_secret_of_its_server()
    {
        await StartAsync(Secret);
        await BackUpAsync(Original);
        var other = AddHost("other");
        await other.StartAsync();

        await other.RunSuccessfullyAsync("restore", Target, "--bucket", Bucket);

        await other.ShouldHaveAsync("secret", Body);
    }

    [Fact]
    public async Task A_seal_of_the_first_version_opens()
    {
        var seal = RootKeySeal.Parse(
            Convert.FromBase64String(
                "AQABAgMEBQYHCAkKCwwNDg8AAQIDBAUGBwgJCgsMDQ4PEBESExQVFhcYGRobHB0eH8oDkDm9FxsrrrQ7RbMc7IKNY8y7k7JuqlvNgW7ZbuzS"
                    + "IQn/CSDXAPR5u381+MAI9ow+0qJlLaU9ZAf1Rxepu0w1+kbd2BYmGhz4kX/Tl+SzvzSErFdvaBv5WbNdVLI1NSa90BAPL7h6s1MkqMIZIx0="
            )
        )!;

        (await seal.TryOpenAsync(Secret))!.ToHex().ShouldBe(new string('a', 64));
    }

    private async Task ShouldRestoreAsync(TestDeployment host, params string[] options)
    {
        await host.RunSuccessfullyAsync(["restore", Target, .. options]);
        await host.StartAsync();
        await host.ShouldHaveAsync("secret", Body);
    }

    private async Task StartAsync(string secret)
    {
        Original.Settings["auth.secret_key"] = secret;
        await Original.StartAsync();
        await PutEncryptedAsync("secret");
    }
}

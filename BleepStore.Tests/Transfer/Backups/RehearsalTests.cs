using BleepStore.Cluster;
using BleepStore.Configuration.Sections;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary><c>backup test</c>.</summary>
[Part(Parts.Slow)]
public sealed class RehearsalTests : RestoreScenario
{
    private const string ClusterSecret = "the-secret-of-a-cluster-that-was-lost";

    private string Scratch => Directory.CreateDirectory(PathOf("scratch")).FullName;

    private string[] Test => ["backup", "test", Target, "--dir", Scratch];

    [Fact]
    public async Task A_cluster_secret_passes_the_test_on_a_host_whose_database_is_unreachable()
    {
        Original.Variables[EncryptionOptions.RootKeyVariable] = ClusterNode.DeriveRootKey(ClusterSecret);
        await BackUpObjectsAsync();
        await File.WriteAllTextAsync(PathOf("secret"), ClusterSecret, Token);
        var host = AddHost("new");
        host.Settings["metadata.sqlite.path"] = Path.Join(PathOf("secret"), "metadata.db");

        (await ExpectAsync(host, ExitCodes.Failure, Test)).ShouldContain("needs root key");
        var output = await host.RunSuccessfullyAsync([.. Test, "--root-key", PathOf("secret")]);

        output.ShouldMatch("test: 2 objects and parts, .* no damage found");
        Directory.GetFileSystemEntries(Scratch).ShouldBeEmpty();
        Directory.Exists(host.Home).ShouldBeFalse();
    }

    [Fact]
    public async Task Damage_fails_the_test_and_names_the_object()
    {
        await BackUpObjectsAsync("--with-root-key");
        File.Delete(
            Directory
                .GetFiles(Path.Join(Target, "packs"), "*", SearchOption.AllDirectories)
                .MaxBy(file => new FileInfo(file).Length)!
        );

        (await ExpectAsync(AddHost("new"), ExitCodes.DamageFound, Test)).ShouldContain("files/secret");

        Directory.GetFileSystemEntries(Scratch).ShouldBeEmpty();
    }

    [Fact]
    public async Task Too_little_space_fails_the_test_before_it_restores()
    {
        await BackUpObjectsAsync("--with-root-key");
        var host = AddHost("new");
        host.Settings["storage.min_free"] = "900TiB";

        (await ExpectAsync(host, ExitCodes.Failure, Test)).ShouldContain("Name another directory with --dir");

        Directory.GetFileSystemEntries(Scratch).ShouldBeEmpty();
    }

    private async Task BackUpObjectsAsync(params string[] options)
    {
        await Original.StartAsync();
        await PutEncryptedAsync("secret");
        await Original.PutAsync("small", Body[..100]);
        await BackUpAsync(Original, options);
    }
}

using BleepStore.Provisioning.RootKeys;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Tests.Transfer.Backups;

namespace BleepStore.Tests.Provisioning.RootKeys;

/// <summary>A rotation keeps the root key where the operator has placed it, or changes nothing.</summary>
[Part(Parts.Slow)]
public sealed class KeyFileRotationTests : RestoreScenario
{
    private string Placed => Path.Join(PathOf("keys"), "root.key");

    [Fact]
    public async Task A_rotation_replaces_the_target_of_a_link()
    {
        var old = RootKey.Generate();
        RootKeyFile.Restore(Placed, old);
        Directory.CreateDirectory(Original.Home);
        File.CreateSymbolicLink(KeyOf(Original), Placed);
        await Original.StartAsync();
        await PutEncryptedAsync("secret");

        await Original.RunSuccessfullyAsync("key", "rotate");

        new FileInfo(KeyOf(Original)).LinkTarget.ShouldBe(Placed);
        Directory.GetFiles(Original.Home, "*.key*").ShouldBe([KeyOf(Original)]);
        RootKeyFile.Read(Placed)!.Id.ShouldNotBe(old.Id);
        await Original.StartAsync();
        await Original.ShouldHaveAsync("secret", Body);
    }

    [Fact]
    public async Task A_key_file_that_cannot_be_replaced_stops_the_rotation_before_it_changes_anything()
    {
        RootKeyFile.Restore(Placed, RootKey.Generate());
        Original.Settings["encryption.root_key_file"] = Placed;
        await Original.StartAsync();
        await PutEncryptedAsync("secret");
        File.Move(Placed, PathOf("saved.key"));

        (await ExpectAsync(Original, ExitCodes.Failure, "key", "rotate")).ShouldContain("was not rotated");

        Directory.GetFiles(PathOf("keys")).ShouldBeEmpty();
        File.Move(PathOf("saved.key"), Placed);
        await Original.StartAsync();
        await Original.ShouldHaveAsync("secret", Body);
    }
}

using BleepStore.Tests.EndToEnd.Upgrades;
using BleepStore.Tests.Maintenance.Integrity;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>A target that two releases use.</summary>
[Part(Parts.Upgrades)]
public sealed class TargetUpgradeTests
{
    [Fact]
    public async Task The_previous_release_verifies_and_extends_a_target_that_this_build_has_written_to()
    {
        var previous = await PreviousRelease.GetExecutableAsync();
        using var fixture = new BackupFixture();
        await fixture.Source.ServeOneObjectAsync();
        await RunPreviousAsync("backup", fixture.Target);
        await fixture.Source.ServeAsync(client => IntegrityFixture.PutAsync(client, "b"));
        await fixture.BackUpAsync(server: null, "--with-root-key");

        await RunPreviousAsync("backup", "verify", fixture.Target);
        await RunPreviousAsync("backup", fixture.Target, "--with-root-key", "--keep", "1");

        await fixture.RestoreAsync();
        fixture.Restored.BlobFiles().Length.ShouldBe(2);

        Task<ToolResult> RunPreviousAsync(params string[] arguments) =>
            ToolProcess.RunSuccessfullyAsync(
                new ToolCommand(previous, arguments) { Environment = fixture.Source.Environment },
                TestContext.Current.CancellationToken
            );
    }
}

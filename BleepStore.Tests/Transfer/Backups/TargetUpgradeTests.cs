using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Tests.EndToEnd.Upgrades;
using BleepStore.Tests.Maintenance.Integrity;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Storage.Local;
using BleepStore.Tests.Support.Processes;
using BleepStore.Transfer.Backups;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>A target that two releases use.</summary>
[Part(Parts.Services)]
public sealed class TargetUpgradeTests : StoreTest<DynamoEngine>
{
    [Fact]
    public async Task A_target_keeps_its_format_while_a_server_of_an_earlier_release_runs()
    {
        await using var disk = new LocalStore();
        await using var upgraded = new InterruptedTarget();
        await using var shared = new InterruptedTarget();
        var runner = new BackupRunner(Store, disk.Storage, new ReaderRegistry(), rootKey: null, TimeProvider.System);
        (await BackUpAsync(upgraded)).Format.ShouldBe(4);

        var old = new ServerRecord
        {
            Boot = 0,
            Beat = 1,
            FeatureLevel = 3,
        };
        await ExecuteAsync(
            new StartBoot
            {
                Time = Now(),
                Node = 0,
                RootHighestBoot = 0,
                Server = old,
            }
        );

        (await BackUpAsync(shared)).Format.ShouldBe(2);
        (await BackUpAsync(upgraded)).Format.ShouldBe(4);

        Task<SnapshotManifest> BackUpAsync(InterruptedTarget target) =>
            runner.RunAsync(target, new BackupSettings(), new CheckRun("backup", Now()), Cancellation);
    }

    [Fact]
    [Part(Parts.Upgrades)]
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
                Cancellation
            );
    }
}

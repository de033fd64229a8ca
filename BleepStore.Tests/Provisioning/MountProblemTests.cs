using BleepStore.Provisioning.Store;

namespace BleepStore.Tests.Provisioning;

/// <summary>An unwritable directory that has lost its drive needs a mount, not another owner.</summary>
public sealed class MountProblemTests
{
    [Fact]
    public void Only_an_existing_stores_empty_directory_looks_unmounted()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux has a mount table.");
        using var disk = new TemporaryDirectory();

        MountProblems.Find(disk.Path, hasMetadata: false).ShouldBeNull();
        MountProblems.Find(disk.Path, hasMetadata: true).ShouldEndWith("Check that its drive is mounted.");
        MountProblems.Find(disk.Join("objects"), hasMetadata: true).ShouldEndWith("Check that its drive is mounted.");

        File.WriteAllText(disk.Join("store.json"), "{}");
        MountProblems.Find(disk.Path, hasMetadata: true).ShouldBeNull();
    }
}

using BleepStore.Api.Store;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Api.Hosting;

/// <summary>A start says when the store lies on a network file system.</summary>
public sealed class NetworkFileSystemTests
{
    [Theory]
    [InlineData("metadata")]
    [InlineData("objects")]
    public void A_directory_on_a_network_file_system_is_named_with_its_kind(string network)
    {
        var options = new TestServerOptions { DataDirectory = "/mnt" }
            .Set("metadata.sqlite.path", "/mnt/metadata/metadata.db").Set("storage.local.root_dir", "/mnt/objects").Load(ownedDirectory: null);

        NetworkFileSystem.Find(options, path => Path.GetFileName(path) == network ? (DriveType.Network, "nfs") : (DriveType.Fixed, "ext4")).ShouldBe(($"/mnt/{network}", "nfs"));
        NetworkFileSystem.Find(options, _ => (DriveType.Fixed, "ext4")).ShouldBeNull();
    }

    [Fact]
    public void A_local_directory_is_not_taken_for_one()
    {
        var options = new TestServerOptions { DataDirectory = Path.GetTempPath() }.Load(ownedDirectory: null);

        NetworkFileSystem.Find(options).ShouldBeNull();
    }
}

using BleepStore.Storage.FileSystem;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.Storage.FileSystem;

/// <summary>Only a Windows filter driver can create other reparse points than links, so these tests supply their attributes.</summary>
public sealed class SymbolicLinkTests
{
    [Fact]
    public void A_deduplicated_file_and_a_synchronized_directory_are_not_links()
    {
        using var directory = new TemporaryDirectory();
        var file = directory.Join("1.pack");
        File.WriteAllText(file, "data");

        SymbolicLink.IsAt(file, FileAttributes.ReparsePoint | FileAttributes.SparseFile).ShouldBeFalse();
        SymbolicLink.IsAt(directory.Path, FileAttributes.ReparsePoint | FileAttributes.Directory).ShouldBeFalse();
    }

    [Fact]
    public void No_other_code_interprets_the_reparse_point_attribute() =>
        RepositoryFiles
            .Find(".cs")
            .Where(path => File.ReadAllText(path).Contains("FileAttributes.ReparsePoint", StringComparison.Ordinal))
            .Select(path => Path.GetFileNameWithoutExtension(path))
            .ShouldBe([nameof(SymbolicLink), nameof(SymbolicLinkTests)], ignoreOrder: true);
}

namespace BleepStore.Tests.Storage.FileSystem;

public sealed class DurableFileTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    private string FilePath => _directory.Join("file");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void A_failed_write_keeps_the_old_content_and_leaves_no_temporary_file()
    {
        DurableFile.Write(FilePath, "old");

        Should.Throw<IOException>(() => DurableFile.Write(FilePath, file =>
            {
                file.Write("new"u8);
                throw new IOException("The source failed.");
            }));

        File.ReadAllText(FilePath).ShouldBe("old");
        Directory.GetFiles(_directory.Path).ShouldBe([FilePath]);
    }

    [Fact]
    public void An_existing_file_is_replaced_only_if_the_caller_allows_it()
    {
        DurableFile.Write(FilePath, "first");
        Should.Throw<IOException>(() => DurableFile.Write(FilePath, "second", overwrite: false));
        File.ReadAllText(FilePath).ShouldBe("first");

        DurableFile.Write(FilePath, "third");
        File.ReadAllText(FilePath).ShouldBe("third");
    }

    [Fact]
    public void A_symbolic_link_at_the_temporary_path_is_not_followed()
    {
        TestLinks.RequireSymbolicLinks();
        var other = _directory.Join("other");
        File.WriteAllText(other, "kept");
        File.CreateSymbolicLink(FilePath + ".new", other);

        DurableFile.Write(FilePath, "secret", isPrivate: true);

        (File.ReadAllText(other), File.ReadAllText(FilePath)).ShouldBe(("kept", "secret"));
    }
}

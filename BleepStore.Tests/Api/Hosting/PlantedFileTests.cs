using BleepStore.Metadata;
using BleepStore.Provisioning.Startup;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Api.Hosting;

/// <summary>Files and symbolic links planted at paths that the server uses must not make it read or overwrite anything outside the store.</summary>
public sealed class PlantedFileTests : IDisposable
{
    private const string Precious = "precious";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("bleepstore-planted-");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Victim => Path.Combine(_directory.FullName, "victim");

    private string Data => Path.Combine(_directory.FullName, "data");

    public void Dispose() => _directory.Delete(recursive: true);

    [Theory]
    [InlineData("objects/store.lock")]
    [InlineData("objects/store.json")]
    [InlineData("objects/store.json.next")]
    [InlineData("objects/.tmp")]
    [InlineData("objects/.multipart")]
    [InlineData("objects/packs")]
    [InlineData("objects/.tmp/planted")]
    [InlineData("lock")]
    [InlineData("reserve")]
    [InlineData("reserve.new")]
    [InlineData("metadata.db")]
    [InlineData("metadata.db-wal")]
    [InlineData("metadata.db-shm")]
    public async Task Startup_does_not_write_through_a_planted_symbolic_link(string name)
    {
        TestLinks.RequireSymbolicLinks();
        await File.WriteAllTextAsync(Victim, Precious, Token);
        var link = Path.Combine(Data, name);
        Directory.CreateDirectory(Path.GetDirectoryName(link)!);
        File.CreateSymbolicLink(link, Victim);
        await StartAndUseAsync();
        (await File.ReadAllTextAsync(Victim, Token)).ShouldBe(Precious);
    }

    [Theory]
    [InlineData("objects/store.lock")]
    [InlineData("objects/store.json.next")]
    [InlineData("lock")]
    [InlineData("reserve.new")]
    [InlineData("metadata.db")]
    [InlineData("metadata.db-wal")]
    [InlineData("metadata.db-shm")]
    public async Task A_dangling_symbolic_link_creates_no_file_elsewhere(string name)
    {
        TestLinks.RequireSymbolicLinks();
        var link = Path.Combine(Data, name);
        Directory.CreateDirectory(Path.GetDirectoryName(link)!);
        File.CreateSymbolicLink(link, Victim);
        await StartAndUseAsync();
        File.Exists(Victim).ShouldBeFalse();
    }

    [Fact]
    public async Task Files_planted_at_temporary_paths_block_no_write_and_are_never_served()
    {
        for (var number = 0; number < 200; number++)
        {
            foreach (var directory in new[] { ".tmp", ".multipart" })
            {
                Directory.CreateDirectory(Path.Combine(Data, "objects", directory));
                await File.WriteAllTextAsync(
                    Path.Combine(
                        Data,
                        "objects",
                        directory,
                        number.ToString("x16", System.Globalization.CultureInfo.InvariantCulture)
                    ),
                    Precious,
                    Token
                );
            }
        }

        await File.WriteAllTextAsync(Path.Combine(Data, "lock"), Precious, Token);
        await File.WriteAllTextAsync(Path.Combine(Data, "reserve.new"), Precious, Token);
        (await StartAndUseAsync()).ShouldBeTrue();
        Directory
            .EnumerateFiles(Path.Combine(Data, "objects", ".tmp"), "0*")
            .Count()
            .ShouldBe(200, "files that BleepStore did not write are kept");
    }

    /// <summary>Starts a server on the directory and stores an object of each size. Returns false if startup fails.</summary>
    private async Task<bool> StartAndUseAsync()
    {
        try
        {
            await using var server = await TestServer.StartAsync(options =>
            {
                options.IsDurable = true;
                options.DataDirectory = Data;
            });
            await server.Client.PutBucketAsync("bucket", Token);
            foreach (var size in new[] { 10, 100_000, 1_000_000 })
            {
                using var body = new MemoryStream(new byte[size]);
                await server.Client.PutObjectAsync(
                    new()
                    {
                        BucketName = "bucket",
                        Key = "key",
                        InputStream = body,
                    },
                    Token
                );
                using var read = await server.Client.GetObjectAsync("bucket", "key", Token);
                read.ContentLength.ShouldBe(size);
            }

            return true;
        }
        catch (Exception e)
            when (e is CommandException or IOException or InvalidDataException or MetadataUnavailableException)
        {
            e.Message.ShouldNotContain(Precious);
            return false;
        }
    }
}

using System.Formats.Tar;
using System.IO.Compression;
using System.Text.Json;

namespace BleepStore.Tests.Deployment.Packaging;

/// <summary>Tests the image that <c>dotnet publish /t:PublishContainer</c> builds on a test base image.</summary>
public sealed class ContainerImageTests
{
    private const int User = 1654;

    [Fact]
    public async Task The_image_runs_as_a_user_who_can_write_only_to_the_data_directory()
    {
        using var home = new TemporaryDirectory();
        var archive = Path.Combine(home.Path, "image.tar");
        var etcd = Path.Combine(home.Path, "etcd-linux");
        await File.WriteAllTextAsync(etcd, "executable", TestContext.Current.CancellationToken);
        await using (var registry = await BaseImageRegistry.StartAsync())
        {
            await DotnetCommand.OfServerAsync(
                "publish", home.Path, registry.Authority, "-t:PublishContainer", $"-p:ContainerBaseImage={registry.Image}", $"-p:ContainerArchiveOutputPath={archive}",
                $"-p:EtcdPath={etcd}");
        }

        var files = ReadTar(File.OpenRead(archive));
        using var index = JsonDocument.Parse(files["manifest.json"].Content);
        var image = index.RootElement[0];
        image.GetProperty("RepoTags").EnumerateArray().Select(tag => tag.GetString()).ShouldContain("bleepstore:latest");
        using var document = JsonDocument.Parse(files[image.GetProperty("Config").GetString()!].Content);
        var config = document.RootElement.GetProperty("config");
        config.GetProperty("User").GetString().ShouldBe($"{User}");
        config.GetProperty("WorkingDir").GetString().ShouldBe("/app/");
        config.GetProperty("ExposedPorts").EnumerateObject().Select(port => port.Name).ShouldBe(["9000/tcp", "9001/tcp"], ignoreOrder: true);
        config.GetProperty("Entrypoint").EnumerateArray().Select(part => part.GetString()).ShouldBe(["dotnet", "/app/bleepstore.dll"]);
        config.GetProperty("Env").EnumerateArray().Select(variable => variable.GetString()).ShouldContain("ASPNETCORE_HTTP_PORTS=9000");
        config.GetProperty("Labels").GetProperty("org.opencontainers.image.licenses").GetString().ShouldBe("Apache-2.0");

        var layers = image.GetProperty("Layers").EnumerateArray().Select(layer => files[layer.GetString()!].Content).ToArray();
        layers.Length.ShouldBe(2);
        var own = ReadTar(new GZipStream(new MemoryStream(layers[1]), CompressionMode.Decompress));
        own["app/data"].Type.ShouldBe(TarEntryType.Directory);
        own["app/data"].Owner.ShouldBe(User);
        own["app/bleepstore"].Mode.HasFlag(UnixFileMode.OtherExecute).ShouldBeTrue();
        own["app/etcd"].Mode.HasFlag(UnixFileMode.OtherExecute).ShouldBeTrue();
        own.Keys.Where(name => name.Contains("/win-", StringComparison.Ordinal) || name.StartsWith("app/data/", StringComparison.Ordinal)).ShouldBeEmpty();
    }

    private static Dictionary<string, (TarEntryType Type, int Owner, UnixFileMode Mode, byte[] Content)> ReadTar(Stream stream)
    {
        var entries = new Dictionary<string, (TarEntryType, int, UnixFileMode, byte[])>(StringComparer.Ordinal);
        using var reader = new TarReader(stream);
        while (reader.GetNextEntry() is { } entry)
        {
            using var content = new MemoryStream();
            entry.DataStream?.CopyTo(content);
            entries[entry.Name.TrimEnd('/')] = (entry.EntryType, entry.Uid, entry.Mode, content.ToArray());
        }

        return entries;
    }
}

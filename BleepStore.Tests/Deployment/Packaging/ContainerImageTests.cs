using System.Formats.Tar;
using System.Text;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.Deployment.Packaging;

/// <summary>Tests the image that <c>dotnet publish /t:PublishContainer</c> builds on a test base image.</summary>
[Part(Parts.Packages)]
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
                "publish",
                home.Path,
                registry.Authority,
                "-t:PublishContainer",
                $"-p:ContainerBaseImage={registry.Image}",
                $"-p:ContainerArchiveOutputPath={archive}",
                $"-p:EtcdPath={etcd}"
            );
        }

        var (image, config, own) = ImageArchive.Read(archive);
        image
            .GetProperty("RepoTags")
            .EnumerateArray()
            .Select(tag => tag.GetString())
            .ShouldContain("bleepstore:latest");
        config.GetProperty("User").GetString().ShouldBe($"{User}");
        config.GetProperty("WorkingDir").GetString().ShouldBe("/app/");
        config
            .GetProperty("ExposedPorts")
            .EnumerateObject()
            .Select(port => port.Name)
            .ShouldBe(["9000/tcp", "9001/tcp"], ignoreOrder: true);
        config
            .GetProperty("Entrypoint")
            .EnumerateArray()
            .Select(part => part.GetString())
            .ShouldBe(["dotnet", "/app/bleepstore.dll"]);
        config
            .GetProperty("Env")
            .EnumerateArray()
            .Select(variable => variable.GetString())
            .ShouldContain("ASPNETCORE_HTTP_PORTS=9000");
        config
            .GetProperty("Labels")
            .GetProperty("org.opencontainers.image.licenses")
            .GetString()
            .ShouldBe("Apache-2.0");

        image.GetProperty("Layers").GetArrayLength().ShouldBe(2);
        own["app/data"].Type.ShouldBe(TarEntryType.Directory);
        own["app/data"].Owner.ShouldBe(User);
        own["app/bleepstore"].Mode.HasFlag(UnixFileMode.OtherExecute).ShouldBeTrue();
        own["app/etcd"].Mode.HasFlag(UnixFileMode.OtherExecute).ShouldBeTrue();
        own.Keys.Where(name =>
                name.Contains("/win-", StringComparison.Ordinal)
                || name.StartsWith("app/data/", StringComparison.Ordinal)
            )
            .ShouldBeEmpty();
    }

    [Fact]
    public async Task An_image_built_on_an_Arm_Mac_has_a_command_for_Arm_Linux()
    {
        const int ElfMachineOffset = 18,
            ElfMachineArm64 = 183;
        using var home = new TemporaryDirectory();
        await using var registry = await BaseImageRegistry.StartAsync();

        // A Debug build skips ReadyToRun, whose compiler for macOS cannot run here.
        await ReleaseBuild.RunAsync(
            home.Path,
            [("DOTNET_CONTAINER_INSECURE_REGISTRIES", registry.Authority)],
            "dotnet",
            "publish",
            RepositoryFiles.Absolute("BleepStore.Api"),
            "-t:PublishContainer",
            "--configuration",
            "Debug",
            "--artifacts-path",
            home.Join("artifacts"),
            "-p:NETCoreSdkRuntimeIdentifier=osx-arm64",
            "-p:NETCoreSdkPortableRuntimeIdentifier=osx-arm64",
            $"-p:ContainerBaseImage={registry.Image}",
            $"-p:ContainerArchiveOutputPath={home.Join("image.tar")}"
        );

        var files = ImageArchive.Read(home.Join("image.tar")).Files;
        foreach (var name in (string[])["app/bleepstore", "app/libe_sqlite3.so"])
        {
            Encoding.ASCII.GetString(files[name].Content, 1, 3).ShouldBe("ELF");
            ((int)files[name].Content[ElfMachineOffset]).ShouldBe(ElfMachineArm64);
        }
    }
}

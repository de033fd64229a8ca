using System.Net;
using System.Reflection.PortableExecutable;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Deployment.Packaging;

/// <summary>Checks the files that <c>release.sh</c> writes.</summary>
[Part(Parts.Packages)]
public sealed class ReleasedFileTests(ReleaseBuild release)
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_checksums_cover_every_file_and_every_package_is_present()
    {
        var directory = await release.GetDirectoryAsync();
        var files = Directory
            .GetFiles(directory)
            .Select(path => Path.GetFileName(path))
            .Where(name => name != "SHA256SUMS")
            .ToArray();

        var verified = await ReleaseBuild.RunAsync(
            directory,
            [("LC_ALL", "C")],
            "sha256sum",
            "--check",
            "--strict",
            "SHA256SUMS"
        );

        verified
            .Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .ShouldBe(files.Select(name => name + ": OK"), ignoreOrder: true);
        string[] libraries = ["Aspire.Client", "Aspire.Hosting", "TestServer"];
        files
            .Where(name => name.EndsWith(".nupkg", StringComparison.Ordinal))
            .ShouldBe(
                libraries
                    .Select(name => "BleepStore." + name)
                    .Append("bleepstore")
                    .Select(name => $"{name}.{BuildInformation.Version}.nupkg"),
                ignoreOrder: true
            );
    }

    [Theory]
    [InlineData("bleepstore", "pkg:nuget/runtimepack.Microsoft.NETCore.App.Runtime")]
    [InlineData("bleepstore-image", "pkg:deb/")]
    [InlineData("bleepstore-minio-image", "pkg:deb/")]
    public async Task A_bill_of_materials_lists_the_libraries_and_the_platform(string name, string platform)
    {
        var file = $"{name}-{BuildInformation.Version}-{ReleaseBuild.LinuxRuntime}.spdx.json";

        var sbom = await File.ReadAllTextAsync(Path.Join(await release.GetDirectoryAsync(), file), Token);

        sbom.ShouldContain("pkg:nuget/AWSSDK.Core@");
        sbom.ShouldContain("pkg:nuget/SQLitePCLRaw.lib.e_sqlite3@");
        sbom.ShouldContain(platform);
    }

    [Fact]
    public async Task The_archives_and_the_images_are_compiled_ahead_of_time()
    {
        foreach (var runtime in (string[])[ReleaseBuild.LinuxRuntime, "win-x64"])
        {
            IsReadyToRun(
                    await File.ReadAllBytesAsync(
                        Path.Join(await release.ExtractAsync(runtime), "BleepStore.S3.dll"),
                        Token
                    )
                )
                .ShouldBeTrue(runtime);
        }

        foreach (var name in (string[])["bleepstore", "bleepstore-minio"])
        {
            IsReadyToRun(ImageArchive.Read(await release.GetImageAsync(name)).Files["app/BleepStore.S3.dll"].Content)
                .ShouldBeTrue(name);
        }
    }

    [Fact]
    public async Task The_Linux_archive_and_the_images_share_one_composite_image()
    {
        var directory = await release.ExtractAsync(ReleaseBuild.LinuxRuntime);
        var composite = await File.ReadAllBytesAsync(Path.Join(directory, "bleepstore.r2r.dll"), Token);

        foreach (var name in (string[])["bleepstore", "bleepstore-minio"])
        {
            var files = ImageArchive.Read(await release.GetImageAsync(name)).Files;
            files["app/bleepstore.r2r.dll"].Content.AsSpan().SequenceEqual(composite).ShouldBeTrue(name);
            files.Keys.ShouldContain("app/libcoreclr.so", name);
        }
    }

    [Fact]
    public async Task The_Linux_archive_serves_a_request_with_its_own_runtime()
    {
        var directory = await release.ExtractAsync(ReleaseBuild.LinuxRuntime);
        (await File.ReadAllTextAsync(Path.Join(directory, "bleepstore.runtimeconfig.json"), Token)).ShouldContain(
            "includedFrameworks"
        );

        await using var server = await ServerProcess.StartAsync(
            new ServerProcessOptions { Executable = Path.Join(directory, "bleepstore") },
            Token
        );
        using var client = new CrashClient { Endpoint = server.S3Url, Name = "photos" };
        (await client.SendAsync("PUT", "/photos", [], Token)).Expect(HttpStatusCode.OK);
        (await client.PutAsync("a", SeededBytes.Create(300_000, seed: 1), Token)).Expect(HttpStatusCode.OK);
        (await client.SendAsync("GET", "/photos/a", [], Token))
            .Expect(HttpStatusCode.OK)
            .Body.ShouldBe(SeededBytes.Create(300_000, seed: 1));
    }

    private static bool IsReadyToRun(byte[] assembly)
    {
        using var reader = new PEReader(new MemoryStream(assembly));
        return reader.PEHeaders.CorHeader!.ManagedNativeHeaderDirectory.Size > 0;
    }
}

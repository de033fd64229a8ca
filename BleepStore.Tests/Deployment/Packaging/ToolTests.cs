using System.IO.Compression;
using System.Xml.Linq;
using BleepStore.Aspire.Client;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.Deployment.Packaging;

/// <summary>Tests <c>dotnet tool install bleepstore</c>, from packing to an object that survives a restart.</summary>
[Part(Parts.Packages)]
public sealed class ToolTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_packed_tool_is_installed_from_a_folder_and_serves_checks_and_restores()
    {
        using var home = new TemporaryDirectory();
        var (source, tools) = (Path.Combine(home.Path, "source"), Path.Combine(home.Path, "tools"));
        await DotnetCommand.OfServerAsync("pack", home.Path, registry: null, "--output", source);
        ShouldDescribeItself(Directory.GetFiles(source).ShouldHaveSingleItem());
        await DotnetCommand.RunAsync(
            home.Path,
            registry: null,
            "tool",
            "install",
            "bleepstore",
            "--tool-path",
            tools,
            "--source",
            source
        );

        await using var server = await ServerProcess.StartAsync(
            new ServerProcessOptions
            {
                Executable = Path.Combine(tools, "bleepstore"),
                Environment = new Dictionary<string, string?> { ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "0" },
            },
            Token
        );
        using (var client = Connect(server))
        {
            await client.PutBucketAsync("photos", Token);
            await client.PutObjectAsync(
                new()
                {
                    BucketName = "photos",
                    Key = "a.txt",
                    ContentBody = "hello",
                },
                Token
            );
        }

        (await RunAsync("health", "--url", server.S3Url.ToString())).ShouldContain("\"status\":\"ok\"");
        (await RunAsync("user", "create", "ann", "--url", server.AdminUrl!.ToString())).ShouldContain("ann");
        var (backups, restored) = (Path.Combine(home.Path, "backups"), Path.Combine(home.Path, "restored"));
        await RunAsync("backup", backups, "--with-root-key", "--url", server.AdminUrl.ToString());
        (await server.StopAsync(Token)).ShouldBe(0);
        await RunAsync("check", "--deep", server.DataDirectory);

        await RunAsync("restore", backups, "--data", restored);
        await using var second = await ServerProcess.StartAsync(
            new ServerProcessOptions { Executable = Path.Combine(tools, "bleepstore"), DataDirectory = restored },
            Token
        );
        using (var client = Connect(second))
        {
            using var answer = await client.GetObjectAsync("photos", "a.txt", Token);
            using var reader = new StreamReader(answer.ResponseStream);
            (await reader.ReadToEndAsync(Token)).ShouldBe("hello");
        }

        async Task<string> RunAsync(params string[] arguments) =>
            (
                await ToolProcess.RunSuccessfullyAsync(
                    new ToolCommand(Path.Combine(tools, "bleepstore"), arguments)
                    {
                        WorkingDirectory = home.Path,
                        Environment = new Dictionary<string, string>
                        {
                            ["DOTNET_ROOT"] = Environment.GetEnvironmentVariable("DOTNET_ROOT") ?? "",
                        },
                    },
                    Token
                )
            ).StandardOutput;
    }

    [Fact]
    public void Every_package_has_descriptive_metadata()
    {
        var packable = RepositoryFiles
            .Projects.Where(path => Path.GetFileName(path).StartsWith("BleepStore.", StringComparison.Ordinal))
            .Select(path =>
                (
                    Name: Path.GetFileNameWithoutExtension(path),
                    Properties: XDocument
                        .Load(path)
                        .Descendants("PropertyGroup")
                        .Elements()
                        .ToLookup(
                            property => property.Name.LocalName,
                            property => property.Value,
                            StringComparer.Ordinal
                        ),
                    IsServerLibrary: File.ReadAllText(path).Contains("ServerLibrary.props", StringComparison.Ordinal)
                )
            )
            .Where(project => !project.Properties["IsPackable"].Contains("false") && !project.IsServerLibrary)
            .ToArray();
        packable
            .Select(project => project.Name)
            .Order(StringComparer.OrdinalIgnoreCase)
            .ShouldBe([
                "BleepStore.Api",
                "BleepStore.Aspire.Client",
                "BleepStore.Aspire.Hosting",
                "BleepStore.TestServer",
            ]);
        packable
            .Where(project => !project.Properties["Description"].Any() || !project.Properties["PackageTags"].Any())
            .Select(project => project.Name)
            .ShouldBeEmpty();
    }

    private static EndpointS3Client Connect(ServerProcess server) =>
        new(ServerProcess.AccessKey, ServerProcess.SecretKey, new EndpointS3Config(server.S3Url, ServerProcess.Region));

    private static void ShouldDescribeItself(string package)
    {
        using var archive = ZipFile.OpenRead(package);
        using var stream = archive.GetEntry("bleepstore.nuspec")!.Open();
        var about = XDocument
            .Load(stream)
            .Descendants()
            .ToLookup(element => element.Name.LocalName, StringComparer.Ordinal);
        about["license"].Single().Value.ShouldBe("Apache-2.0");
        about["packageType"].Single().Attribute("name")!.Value.ShouldBe("DotnetTool");
        about["description"].Single().Value.ShouldContain("S3-compatible object store");
        archive.GetEntry(about["readme"].Single().Value).ShouldNotBeNull();
        archive
            .Entries.Where(entry =>
                entry.Name.EndsWith(".a", StringComparison.Ordinal)
                || entry.FullName.Contains("android", StringComparison.Ordinal)
            )
            .ShouldBeEmpty();
    }
}

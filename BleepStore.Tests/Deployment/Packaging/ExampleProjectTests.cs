using System.IO.Compression;
using System.Text.Json.Nodes;
using System.Xml.Linq;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.Deployment.Packaging;

/// <summary>Adds the released test server to projects outside the checkout.</summary>
[Part(Parts.Packages)]
public sealed class ExampleProjectTests(ReleaseBuild release) : IDisposable
{
    private const string LibraryTests = """
        using BleepStore.Testing;
        using Microsoft.EntityFrameworkCore;
        using Xunit;

        public class LibraryTests
        {
            [Fact]
            public async Task The_application_keeps_its_own_libraries()
            {
                await using var s3 = await BleepStoreServer.StartAsync(new() { DataDirectory = "data" });
                using var sqlite = new Orders(new DbContextOptionsBuilder().UseSqlite("Data Source=orders.db").Options);
                using var postgres = new Orders(new DbContextOptionsBuilder().UseNpgsql().Options);
                sqlite.Database.EnsureCreated();
                sqlite.Add(new Order());
                await s3.Client.PutBucketAsync("photos");

                Assert.Equal(1, sqlite.SaveChanges());
                Assert.Equal("3.41.2", sqlite.Database.GetDbConnection().ServerVersion);
                Assert.Contains("CREATE TABLE", postgres.Database.GenerateCreateScript());
                Assert.True(new RabbitMQ.Client.ConnectionFactory { DispatchConsumersAsync = true }.DispatchConsumersAsync);
            }

            public class Order { public int Id { get; set; } }

            public class Orders(DbContextOptions options) : DbContext(options) { public DbSet<Order> All => Set<Order>(); }
        }
        """;

    private const string Presigning = """
        await using var other = await BleepStoreServer.StartAsync(new() { Region = "eu-central-1", DataDirectory = "data" });
        await other.Client.PutBucketAsync("photos");
        await other.Client.PutObjectAsync(new() { BucketName = "photos", Key = "a", ContentBody = "hello" });
        var url = other.Client.GetPreSignedURL(new() { BucketName = "photos", Key = "a", Expires = DateTime.UtcNow.AddHours(1) });
        Console.WriteLine(await new HttpClient().GetStringAsync(url));
        """;

    private static readonly string TestServerPackage = Package("BleepStore.TestServer", BuildInformation.Version);

    private readonly TemporaryDirectory _home = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_photo_tests_pass_beside_older_libraries_and_no_version_changes()
    {
        string[] testItems =
        [
            Package("xunit.v3"),
            Package("Microsoft.AspNetCore.Mvc.Testing"),
            "<ProjectReference Include='../Photos.Web/Photos.Web.csproj' />",
            $"<None Include='{RepositoryFiles.Absolute("examples/Photos.AppHost/seed")}/*' LinkBase='seed' CopyToOutputDirectory='Always' />",
        ];
        await WriteProjectAsync(
            "Photos.Web",
            "Microsoft.NET.Sdk.Web",
            Package("BleepStore.Aspire.Client", BuildInformation.Version),
            Package("AWSSDK.S3", "4.0.23.3"),
            Package("Npgsql.EntityFrameworkCore.PostgreSQL", "8.0.11"),
            Package("Microsoft.EntityFrameworkCore.Sqlite", "8.0.8"),
            Package("RabbitMQ.Client", "6.8.1")
        );
        await WriteProjectAsync("Photos.Tests", "Microsoft.NET.Sdk", testItems);
        foreach (var source in new[] { "Photos.Web/Program.cs", "Photos.Tests/PhotoTests.cs" })
            File.Copy(RepositoryFiles.Absolute("examples/" + source), _home.Join(source));
        await File.WriteAllTextAsync(_home.Join("Photos.Tests", "LibraryTests.cs"), LibraryTests, Token);
        await RunAsync("restore", "Photos.Tests");
        var before = ListResolved();

        await WriteProjectAsync("Photos.Tests", "Microsoft.NET.Sdk", [.. testItems, TestServerPackage]);
        var output = await RunAsync("run", "--project", "Photos.Tests", "--", "-noColor");

        ListResolved().ShouldBe([.. before, $"BleepStore.TestServer/{BuildInformation.Version}"], ignoreOrder: true);
        output.ShouldMatch(@"Total: [1-9]\d*, Errors: 0, Failed: 0, Skipped: 0");
    }

    [Fact]
    public async Task The_test_in_the_README_and_presigning_work_in_a_published_program()
    {
        var readme = await File.ReadAllTextAsync(RepositoryFiles.Absolute("README.md"), Token);
        var test = readme.Split("```csharp")[1].Split("```")[0];
        await WriteProjectAsync("User", "Microsoft.NET.Sdk", TestServerPackage, Package("xunit.v3.assert", "3.2.2"));
        await File.WriteAllTextAsync(
            _home.Join("User", "Program.cs"),
            "using BleepStore.Testing; using Xunit;" + test + Presigning,
            Token
        );

        await RunAsync("publish", "User", "--output", "out");

        (await RunAsync("out/User.dll")).Trim().ShouldBe("hello");
    }

    [Theory]
    [InlineData("BleepStore.TestServer")]
    [InlineData("BleepStore.Aspire.Hosting")]
    public async Task A_package_offers_no_build_files_to_an_older_framework(string name)
    {
        var path = Path.Join(await release.GetDirectoryAsync(), $"{name}.{BuildInformation.Version}.nupkg");
        await using var package = await ZipFile.OpenReadAsync(path, Token);

        // Any such file makes NuGet accept the package, and the compiler then reports only a missing namespace.
        package
            .Entries.Select(entry => entry.FullName)
            .Where(file => file.StartsWith("build", StringComparison.Ordinal))
            .ShouldBe([$"buildTransitive/net11.0/{name}.targets"]);
    }

    public void Dispose() => _home.Dispose();

    private static string Package(string name, string? version = null)
    {
        version ??= XDocument
            .Load(RepositoryFiles.Absolute("Directory.Packages.props"))
            .Descendants("PackageVersion")
            .Single(package => package.Attribute("Include")?.Value == name)
            .Attribute("Version")!
            .Value;
        return $"<PackageReference Include='{name}' Version='{version}' />";
    }

    private Task<string> RunAsync(params string[] arguments) =>
        ReleaseBuild.RunAsync(_home.Path, [], "dotnet", arguments);

    private string[] ListResolved()
    {
        var assets = JsonNode.Parse(File.ReadAllText(_home.Join("Photos.Tests", "obj", "project.assets.json")))!;
        return [.. assets["libraries"]!.AsObject().Select(library => library.Key)];
    }

    private async Task WriteProjectAsync(string name, string sdk, params string[] items)
    {
        Directory.CreateDirectory(_home.Join(name));
        await File.WriteAllTextAsync(
            _home.Join(name, name + ".csproj"),
            $"""
            <Project Sdk="{sdk}">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <NuGetAudit>false</NuGetAudit>
                <RunAnalyzers>false</RunAnalyzers>
                <RestoreAdditionalProjectSources>{await release.GetDirectoryAsync()}</RestoreAdditionalProjectSources>
                <RestorePackagesPath>{release.PackageCache}</RestorePackagesPath>
              </PropertyGroup>
              <ItemGroup>{string.Concat(items)}</ItemGroup>
            </Project>
            """,
            Token
        );
    }
}

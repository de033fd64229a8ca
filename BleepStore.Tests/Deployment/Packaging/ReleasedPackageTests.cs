using System.Net;
using System.Xml.Linq;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.Deployment.Packaging;

/// <summary>Uses the released packages and the native binary outside the checkout.</summary>
[Release]
public sealed class ReleasedPackageTests(ReleaseBuild release)
{
    private const string RoundTrip = """
        await client.PutBucketAsync("photos");
        await client.PutObjectAsync(new() { BucketName = "photos", Key = "a.txt", ContentBody = "hello from " + args[0] });
        using var response = await client.GetObjectAsync("photos", "a.txt");
        Console.WriteLine(await new StreamReader(response.ResponseStream).ReadToEndAsync());
        """;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public Task The_testing_package_serves_a_request() => RunProgramAsync(
        "Microsoft.NET.Sdk",
        "BleepStore.Testing",
        """
        await using var server = await BleepStore.Testing.BleepStoreServer.StartAsync();
        var client = server.Client;
        """);

    [Fact]
    public Task The_Aspire_package_serves_a_request() => RunProgramAsync(
        XDocument.Load(RepositoryFiles.Absolute("BleepStore.AppHost/BleepStore.AppHost.csproj")).Root!.Attribute("Sdk")!.Value,
        "BleepStore.Aspire.Hosting",
        """
        var builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions { DisableDashboard = true });
        var store = builder.AddBleepStore("s3", secretKey: builder.AddParameter("secret", "a-long-enough-secret"));
        await using var application = builder.Build();
        await application.StartAsync();
        await application.ResourceNotifications.WaitForResourceHealthyAsync("s3");
        using var client = new Amazon.S3.AmazonS3Client(
            "bleepstore", "a-long-enough-secret", new Amazon.S3.AmazonS3Config { ServiceURL = store.GetEndpoint("s3").Url, ForcePathStyle = true });
        """);

    [Fact]
    public async Task The_native_binary_serves_a_request()
    {
        using var home = new TemporaryDirectory();
        await RunSdkAsync(
            home.Path,
            "publish", RepositoryFiles.Absolute("BleepStore.Api"), "-p:PublishAot=true", "-p:RunAnalyzers=false",
            "--artifacts-path", home.Join("artifacts"), "--output", home.Join("native"));

        await using var server = await ServerProcess.StartAsync(new ServerProcessOptions { Executable = home.Join("native", "bleepstore") }, Token);
        using var client = new CrashClient { Endpoint = server.S3Url, Name = "photos" };
        (await client.SendAsync("PUT", "/photos", [], Token)).Expect(HttpStatusCode.OK);
        (await client.PutAsync("a", SeededBytes.Create(300_000, seed: 1), Token)).Expect(HttpStatusCode.OK);
        (await client.SendAsync("GET", "/photos/a", [], Token)).Expect(HttpStatusCode.OK).Body.ShouldBe(SeededBytes.Create(300_000, seed: 1));
    }

    private static Task<string> RunSdkAsync(string directory, params string[] arguments) => ReleaseBuild.RunAsync(directory, [], "dotnet", arguments);

    private async Task RunProgramAsync(string sdk, string package, string createClient)
    {
        using var project = new TemporaryDirectory();
        var client = XDocument.Load(RepositoryFiles.Absolute("Directory.Packages.props")).Descendants("PackageVersion")
            .Single(version => version.Attribute("Include")!.Value == "AWSSDK.S3").Attribute("Version")!.Value;

        // A package folder of its own keeps this build of the packages out of the user's cache.
        await File.WriteAllTextAsync(
            project.Join("User.csproj"),
            $"""
            <Project Sdk="{sdk}">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net10.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <NoWarn>ASPIRE010;NU1900</NoWarn>
                <RestoreAdditionalProjectSources>{await release.GetDirectoryAsync()}</RestoreAdditionalProjectSources>
                <RestorePackagesPath>{release.PackageCache}</RestorePackagesPath>
              </PropertyGroup>
              <ItemGroup>
                <PackageReference Include="{package}" Version="{BuildInformation.Version}" />
                <PackageReference Include="AWSSDK.S3" Version="{client}" />
              </ItemGroup>
            </Project>
            """,
            Token);
        await File.WriteAllTextAsync(project.Join("Program.cs"), createClient + "\n" + RoundTrip, Token);

        (await RunSdkAsync(project.Path, "run", "--", package)).ShouldContain("hello from " + package);
    }
}

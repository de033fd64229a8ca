using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.Faults.Tiering;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.Deployment.Packaging;

/// <summary>Uses the released packages and the native binary outside the checkout.</summary>
[Part(Parts.Packages)]
public sealed class ReleasedPackageTests(ReleaseBuild release)
{
    private const string OldestAspire = "13.4.6";
    private const string NewestAspire = "17.0.0";

    private const string AspireApplication = """
        using Microsoft.Extensions.DependencyInjection;
        using Microsoft.Extensions.Hosting;

        var builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions { DisableDashboard = true });
        var store = builder.AddBleepStore("s3", secretKey: builder.AddParameter("secret", "a-long-enough-secret"));
        var photos = store.AddBucket("photos").WithVersioning().WithSeedFolder(Directory.CreateDirectory("seed").FullName);
        File.WriteAllText("seed/seeded.txt", "seeded");
        await using var application = builder.Build();
        await application.StartAsync();
        await application.ResourceNotifications.WaitForResourceHealthyAsync("photos", WaitBehavior.StopOnResourceUnavailable);

        var consumer = Host.CreateEmptyApplicationBuilder(null);
        consumer.Configuration["ConnectionStrings:photos"] = await photos.Resource.ConnectionStringExpression.GetValueAsync(default);
        consumer.AddBleepStoreClient("photos");
        var client = consumer.Build().Services.GetRequiredService<Amazon.S3.IAmazonS3>();
        await client.GetObjectMetadataAsync("photos", "seeded.txt");
        """;

    private const string RoundTrip = """
        await client.PutObjectAsync(new() { BucketName = "photos", Key = "a.txt", ContentBody = "hello from " + args[0] });
        using var response = await client.GetObjectAsync("photos", "a.txt");
        Console.WriteLine(await new StreamReader(response.ResponseStream).ReadToEndAsync());
        """;

    private static readonly string[] AspirePackages = ["BleepStore.Aspire.Hosting", "BleepStore.Aspire.Client"];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public Task The_test_server_package_serves_a_request() =>
        RunProgramAsync(
            "Microsoft.NET.Sdk",
            ["BleepStore.TestServer"],
            """
            await using var server = await BleepStore.Testing.BleepStoreServer.StartAsync();
            var client = server.Client;
            await client.PutBucketAsync("photos");
            """
        );

    [Fact]
    public Task The_Aspire_packages_serve_a_request_under_the_oldest_Aspire() =>
        RunProgramAsync($"Aspire.AppHost.Sdk/{OldestAspire}", AspirePackages, AspireApplication);

    [Fact]
    public async Task The_Aspire_packages_serve_a_request_under_the_newest_Aspire()
    {
        // This version's AppHost gets its orchestrator from the Aspire CLI.
        using var home = new TemporaryDirectory();
        await RunSdkAsync(home.Path, "tool", "install", $"Aspire.Cli@{NewestAspire}", "--tool-path", home.Path);

        await RunProgramAsync(
            $"Aspire.AppHost.Sdk/{NewestAspire}",
            AspirePackages,
            AspireApplication,
            ("PATH", home.Path + Path.PathSeparator + Environment.GetEnvironmentVariable("PATH")),
            ("ASPIRE_HOME", home.Join("state")),
            ("ASPIRE_CLI_TELEMETRY_OPTOUT", "true")
        );
    }

    [Fact]
    public async Task The_native_binary_serves_and_compresses_through_kills_and_restores()
    {
        using var home = new TemporaryDirectory();
        await RunSdkAsync(
            home.Path,
            "publish",
            RepositoryFiles.Absolute("BleepStore.Api"),
            "-p:PublishAot=true",
            "-p:RunAnalyzers=false",
            "--artifacts-path",
            home.Join("artifacts"),
            "--output",
            home.Join("native")
        );

        await using var journey = new CompressionJourney(home.Join("native", "bleepstore"));
        await journey.RunAsync();
    }

    private static Task<string> RunSdkAsync(string directory, params string[] arguments) =>
        ReleaseBuild.RunAsync(directory, [], "dotnet", arguments);

    private async Task RunProgramAsync(
        string sdk,
        string[] packages,
        string createClient,
        params (string Name, string Value)[] variables
    )
    {
        using var project = new TemporaryDirectory();
        var references = packages.Select(package =>
            $"<PackageReference Include='{package}' Version='{BuildInformation.Version}' />"
        );

        // A package folder of its own keeps this build of the packages out of the user's cache.
        await File.WriteAllTextAsync(
            project.Join("User.csproj"),
            $"""
            <Project Sdk="{sdk}">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <NoWarn>ASPIRE010;NU1900</NoWarn>
                <RestoreAdditionalProjectSources>{await release.GetDirectoryAsync()}</RestoreAdditionalProjectSources>
                <RestorePackagesPath>{release.PackageCache}</RestorePackagesPath>
              </PropertyGroup>
              <ItemGroup>
                {string.Concat(references)}
              </ItemGroup>
            </Project>
            """,
            Token
        );
        await File.WriteAllTextAsync(project.Join("Program.cs"), createClient + "\n" + RoundTrip, Token);

        // "dotnet run" can hand an AppHost to the Aspire CLI, which hides its output.
        await ReleaseBuild.RunAsync(project.Path, variables, "dotnet", "build", "--output", "out");
        var output = await ReleaseBuild.RunAsync(project.Path, variables, "dotnet", "out/User.dll", packages[0]);
        output.ShouldContain("hello from " + packages[0]);
    }
}

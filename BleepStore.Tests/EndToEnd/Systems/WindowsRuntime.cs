using System.Security.Cryptography;
using System.Text;
using BleepStore.Tests.Deployment.Packaging;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.EndToEnd.Systems;

/// <summary>Installs .NET for Windows from its NuGet packages, so that portable assemblies run under Wine without another build.</summary>
internal static class WindowsRuntime
{
    private const string Host = "Microsoft.NETCore.App.Host.win-x64";

    private static readonly string Version = Environment.Version.ToString(3);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Installs the version that runs this process, and creates the executable of an assembly beside it.</summary>
    /// <param name="root">The directory for <c>DOTNET_ROOT</c>.</param>
    public static async Task InstallAsync(string root, string assembly)
    {
        var packages = await DownloadAsync();
        foreach (var framework in (string[])["Microsoft.NETCore.App", "Microsoft.AspNetCore.App"])
        {
            var package = PathOf(packages, $"{framework}.Runtime.win-x64");
            foreach (var file in Directory.GetFiles(package, "*", SearchOption.AllDirectories))
            {
                var name = Path.GetFileName(file);
                var parent = name == "hostfxr.dll" ? "host/fxr" : $"shared/{framework}";
                File.Copy(file, Path.Join(Directory.CreateDirectory(Path.Join(root, parent, Version)).FullName, name));
            }
        }

        await CopyKafkaAsync(Path.GetDirectoryName(assembly)!);
        var template = Path.Join(PathOf(packages, Host), "native", "apphost.exe");
        var host = await File.ReadAllBytesAsync(template, Token);
        SetEntryAssembly(host, Path.GetFileName(assembly));
        await File.WriteAllBytesAsync(Path.ChangeExtension(assembly, ".exe"), host, Token);
    }

    /// <summary>Adds the Kafka library, as a build on Windows does.</summary>
    private static async Task CopyKafkaAsync(string output)
    {
        const string Native = "runtimes/win-x64/native";
        var package = await GetPropertyAsync(RepositoryFiles.Absolute("BleepStore.Events"), "Pkglibrdkafka_redist");
        foreach (var file in Directory.GetFiles(Path.Join(package, Native)))
            File.Copy(file, Path.Join(output, Native, Path.GetFileName(file)), overwrite: true);
    }

    private static async Task<string> GetPropertyAsync(string project, string name) =>
        (await ReleaseBuild.RunAsync(project, [], "dotnet", "msbuild", $"-getProperty:{name}")).Trim();

    /// <summary>Replaces the host's placeholder, as the SDK does.</summary>
    private static void SetEntryAssembly(Span<byte> host, string name)
    {
        var placeholder = Encoding.ASCII.GetBytes(Convert.ToHexStringLower(SHA256.HashData("foobar"u8)));
        var field = host.Slice(host.IndexOf(placeholder), placeholder.Length);
        field.Clear();
        Encoding.UTF8.GetBytes(name, field);
    }

    private static string PathOf(string packages, string id) =>
        Path.Join(packages, id.ToLowerInvariant(), Version, "runtimes", "win-x64");

    /// <summary>Restores the packages from the user's feeds, and returns the package folder.</summary>
    private static async Task<string> DownloadAsync()
    {
        using var project = new TemporaryDirectory();
        var text = $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <TargetFramework>net11.0</TargetFramework>
              </PropertyGroup>
              <ItemGroup>
                <PackageDownload Include="Microsoft.NETCore.App.Runtime.win-x64" Version="[{Version}]" />
                <PackageDownload Include="Microsoft.AspNetCore.App.Runtime.win-x64" Version="[{Version}]" />
                <PackageDownload Include="{Host}" Version="[{Version}]" />
              </ItemGroup>
            </Project>
            """;
        await File.WriteAllTextAsync(project.Join("Runtime.csproj"), text, Token);
        await ReleaseBuild.RunAsync(project.Path, [], "dotnet", "restore");
        return await GetPropertyAsync(project.Path, "NuGetPackageRoot");
    }
}

using System.Reflection.PortableExecutable;
using System.Runtime.Loader;
using System.Text.Json.Nodes;
using BleepStore.S3.Pipeline;
using BleepStore.Testing;
using BleepStore.Tests.Support.Repository;
using Microsoft.AspNetCore.Http;
using Mono.Cecil;

namespace BleepStore.Tests.Testing;

/// <summary>The test server stays out of the application, and its controls stay out of the executable.</summary>
public sealed class PrivateServerTests
{
    private static string[] ServerFiles =>
        Directory.GetFiles(Path.Join(AppContext.BaseDirectory, "bleepstore-server"), "*.dll");

    [Fact]
    public async Task The_server_runs_in_its_own_load_context()
    {
        await using var s3 = await ServerShortcuts.StartAsync();

        var context = AssemblyLoadContext.All.Single(context => context.Name == "BleepStore");

        context.Assemblies.Select(assembly => assembly.GetName().Name).ShouldContain("BleepStore.S3");
    }

    [Fact]
    public void The_package_needs_only_an_early_AWS_SDK()
    {
        var locked = JsonNode.Parse(
            File.ReadAllText(RepositoryFiles.Absolute("integrations/BleepStore.TestServer/packages.lock.json"))
        )!;
        var libraries = locked["dependencies"]!["net11.0"]!
            .AsObject()
            .Where(package => !package.Key.Contains("Analyzer", StringComparison.Ordinal))
            .Where(package => package.Key != "Microsoft.DotNet.ApiCompat.Task")
            .Select(package => $"{package.Key} {package.Value!["resolved"]}");

        libraries.ShouldBe(["AWSSDK.S3 4.0.23.3", "AWSSDK.Core 4.0.7.1"]);
    }

    [Fact]
    public void No_private_file_duplicates_an_assembly_of_the_framework() =>
        new[] { typeof(object), typeof(HttpContext) }
            .SelectMany(type => Directory.GetFiles(Path.GetDirectoryName(type.Assembly.Location)!))
            .Select(Path.GetFileName)
            .Intersect(ServerFiles.Select(Path.GetFileName))
            .ShouldBeEmpty();

    [Fact]
    public void No_assembly_leads_a_coverage_collector_to_the_symbols_in_the_clone()
    {
        ServerFiles
            .Where(path => Path.GetFileName(path).StartsWith("bleepstore", StringComparison.OrdinalIgnoreCase))
            .Append(typeof(BleepStoreServer).Assembly.Location)
            .SelectMany(ReadSymbolPaths)
            .Where(File.Exists)
            .ShouldBeEmpty();

        static string[] ReadSymbolPaths(string path)
        {
            using var file = File.OpenRead(path);
            using var reader = new PEReader(file);
            var entries = reader.ReadDebugDirectory().Where(entry => entry.Type == DebugDirectoryEntryType.CodeView);
            return [.. entries.Select(entry => reader.ReadCodeViewDebugDirectoryData(entry).Path)];
        }
    }

    [Fact]
    public void The_executable_contains_no_request_interceptor()
    {
        ServerFiles
            .Where(path => Path.GetFileName(path).StartsWith("bleepstore", StringComparison.OrdinalIgnoreCase))
            .Where(HasInterceptor)
            .Select(Path.GetFileName)
            .ShouldBe(["BleepStore.TestHost.dll"]);

        static bool HasInterceptor(string path)
        {
            using var module = ModuleDefinition.ReadModule(path);
            return module
                .GetTypes()
                .SelectMany(type => type.Interfaces)
                .Any(implemented => implemented.InterfaceType.Name == nameof(IRequestInterceptor));
        }
    }
}

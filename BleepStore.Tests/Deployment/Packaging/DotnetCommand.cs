using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Deployment.Packaging;

/// <summary>Runs the .NET SDK on what this build made. Its outputs go where the test says, so that nothing of the working copy changes.</summary>
internal static class DotnetCommand
{
    /// <summary>Runs <c>dotnet</c> with these arguments, and fails with its output unless it ends well.</summary>
    /// <param name="home">Folder for what the SDK keeps of a user.</param>
    /// <param name="registry">Host and port of a registry of this machine; null for none.</param>
    /// <param name="arguments">What stands behind <c>dotnet</c>.</param>
    public static async Task<string> RunAsync(string home, string? registry, params IEnumerable<string> arguments)
    {
        var command = new ToolCommand("dotnet", [.. arguments])
        {
            WorkingDirectory = home,
            Environment = new Dictionary<string, string>
            {
                ["PATH"] = Environment.GetEnvironmentVariable("PATH") ?? "",
                ["HOME"] = home,
                ["DOTNET_CLI_HOME"] = home,
                // Images of registries on this machine come over plain HTTP.
                ["DOTNET_CONTAINER_INSECURE_REGISTRIES"] = registry ?? "",
                ["DOTNET_CLI_TELEMETRY_OPTOUT"] = "1",
                ["DOTNET_GENERATE_ASPNET_CERTIFICATE"] = "false",
                ["DOTNET_NOLOGO"] = "1",
                ["DOTNET_ROOT"] = Environment.GetEnvironmentVariable("DOTNET_ROOT") ?? "",
                ["MSBUILDDISABLENODEREUSE"] = "1",
                ["NUGET_PACKAGES"] = Path.Combine(home, "packages"),
            },
        };
        return (await ToolProcess.RunSuccessfullyAsync(command, TestContext.Current.CancellationToken)).StandardOutput;
    }

    /// <summary>Packs or publishes the server as it was built for these tests.</summary>
    /// <param name="verb"><c>pack</c> or <c>publish</c>.</param>
    /// <param name="home">Folder for everything that comes of it.</param>
    /// <param name="registry">As above.</param>
    /// <param name="arguments">Further arguments.</param>
    public static Task<string> OfServerAsync(string verb, string home, string? registry, params IEnumerable<string> arguments)
        => RunAsync(
            home,
            registry,
            [
                verb, Path.Combine(RepositoryPaths.Root, "BleepStore.Api"), "--no-build", "--nologo", "--configuration", RepositoryPaths.Configuration,
                $"-p:PublishDir={Path.Combine(home, "publish")}/", .. arguments,
            ]);
}

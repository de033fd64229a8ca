using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.Deployment.Packaging;

/// <summary>Restores a copy of one project with a user's own NuGet configuration. All packages come from the cache.</summary>
[Part(Parts.Processes)]
public sealed class UserBuildTests
{
    [Theory]
    [InlineData("true", "true")]
    [InlineData("", "false")]
    public async Task A_second_feed_is_accepted_and_warnings_are_errors_only_in_CI(string ci, string areWarningsErrors)
    {
        const string Project = "BleepStore.Common";
        var port = TestPorts.Allocate();
        var feeds = $"""
            <configuration><packageSources><clear />
              <add key="mirror" value="https://127.0.0.1:{port}/mirror/index.json" />
              <add key="company" value="https://127.0.0.1:{port}/company/index.json" />
            </packageSources></configuration>
            """;
        using var directory = new TemporaryDirectory();
        var clone = directory.Join("my clone");
        Directory.CreateDirectory(Path.Join(clone, Project));
        var sources = Directory.GetFiles(RepositoryFiles.Absolute(Project));
        foreach (var file in Directory.GetFiles(RepositoryFiles.Root, "Directory.*").Concat(sources))
        {
            File.Copy(file, Path.Join(clone, RepositoryFiles.Relative(file)));
        }

        File.Delete(Path.Join(clone, "Directory.Build.user.props"));
        await File.WriteAllTextAsync(directory.Join("nuget.config"), feeds, TestContext.Current.CancellationToken);
        string[] restore =
        [
            "msbuild",
            Project,
            "-t:Restore",
            "-p:NuGetAudit=false",
            "-getProperty:TreatWarningsAsErrors",
        ];

        var output = await ReleaseBuild.RunAsync(clone, [("CI", ci), ("TreatWarningsAsErrors", "")], "dotnet", restore);

        output.Trim().ShouldBe(areWarningsErrors);
    }
}

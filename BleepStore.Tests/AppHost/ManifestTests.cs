using BleepStore.Tests.Support.Golden;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.AppHost;

/// <summary>The committed manifest matches the output of Aspire's publisher for the default profile.</summary>
/// <remarks>Runs alone because it creates a temporary file in the repository, which other tests scan.</remarks>
[Collection(nameof(NonParallel))]
public sealed class ManifestTests
{
    [Fact]
    [Part(Parts.Processes)]
    public async Task The_committed_manifest_matches_the_graph()
    {
        // Write it next to the committed manifest, because its paths are relative.
        var written = Path.Combine(RepositoryPaths.Root, $"aspire-manifest.{Path.GetRandomFileName()}.json");
        try
        {
            using var run = AppHostRun.Start("--publisher", "manifest", "--output-path", written);
            await run.ExitedAsync();
            run.ExitCode.ShouldBe(0, run.Log.ToString());
            var manifest = await File.ReadAllTextAsync(written, TestContext.Current.CancellationToken);
            GoldenFile.ShouldMatchAt(
                Path.Combine(RepositoryPaths.Root, "aspire-manifest.json"),
                manifest.TrimEnd() + "\n"
            );
        }
        finally
        {
            File.Delete(written);
        }
    }

    [Fact]
    public void Azd_finds_the_apphost_that_azure_yaml_names()
    {
        var line = File.ReadLines(Path.Combine(RepositoryPaths.Root, "azure.yaml"))
            .Single(text => text.Contains("project:", StringComparison.Ordinal));
        File.Exists(Path.Combine(RepositoryPaths.Root, line.Split(':')[1].Trim())).ShouldBeTrue();
    }
}

using System.Collections.Concurrent;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Repository;
using BleepStore.Tests.WebConsole;

namespace BleepStore.Tests.EndToEnd.Documentation;

/// <summary>Builds the manual with MkDocs, and reads it in a browser that has no network.</summary>
[Part(Parts.Integrations)]
public sealed class ManualSiteTests(ConsoleFixture console)
{
    [Fact]
    public async Task The_site_builds_without_warnings_and_its_diagrams_and_search_work_offline()
    {
        using var site = new TemporaryDirectory();
        await BuildAsync(site.Path);
        var browser = await console.GetBrowserAsync();
        await using var context = await browser.NewContextAsync(new() { Offline = true });
        var requests = new ConcurrentQueue<string>();
        context.Request += (_, request) => requests.Enqueue(request.Url);
        var page = await context.NewPageAsync();

        foreach (var path in (string[])["ARCHITECTURE.html", "docs/start/concepts.html"])
        {
            await page.GotoAsync(new Uri(site.Join(path)).AbsoluteUri);
            // The theme replaces the diagram's source with this element only if Mermaid has rendered it.
            await page.Locator("div.mermaid").WaitForAsync();
        }

        await page.GetByPlaceholder("Search").PressSequentiallyAsync("nextcloud");
        await page.Locator(".md-search-result__link[href*='use/recipes.html']").First.WaitForAsync();
        requests.Where(url => url.StartsWith("http", StringComparison.Ordinal)).ShouldBeEmpty();
    }

    private static async Task BuildAsync(string directory)
    {
        TestRequirement.Program("mkdocs", "conda-forge's mkdocs-material");
        if (!Directory.Exists(RepositoryFiles.Absolute("docs/site/node_modules")))
            TestRequirement.Missing("The site's scripts were not found. Run: npm ci --prefix docs/site");
        var command = new ToolCommand("mkdocs", "build", "--strict", "--site-dir", directory)
        {
            WorkingDirectory = RepositoryFiles.Root,
            Environment = new Dictionary<string, string>(StringComparer.Ordinal) { ["LANG"] = "C.UTF-8" },
        };
        await ToolProcess.RunSuccessfullyAsync(command, TestContext.Current.CancellationToken);
    }
}

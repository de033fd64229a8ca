using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.WebConsole;

/// <summary>The console's main tasks work in Debian's Firefox. Puppeteer drives it, because Playwright needs commands that it lacks.</summary>
[Part(Parts.Integrations)]
public sealed class FirefoxTests(ConsoleFixture fixture) : ConsoleTest(fixture)
{
    private const string Firefox = "/usr/bin/firefox-esr";

    private static readonly string Folder = RepositoryFiles.Absolute("BleepStore.Tests/WebConsole/firefox");

    [Fact]
    public async Task Files_and_settings_can_be_changed()
    {
        if (!File.Exists(Firefox))
            TestRequirement.Missing($"{Firefox} was not found. Install the firefox-esr package.");
        if (!Directory.Exists(Path.Combine(Folder, "node_modules")))
            TestRequirement.Missing($"The puppeteer-core package was not found. Run: npm ci --prefix {Folder}");
        await EnableVersioningAsync();
        await PutAsync("a.txt", "first draft");
        await PutAsync("docs/b.txt");

        var result = await ToolProcess.RunAsync(
            new ToolCommand(
                "node",
                Path.Combine(Folder, "tasks.mjs"),
                Firefox,
                $"{Console}console/#/buckets/{Bucket}/objects/",
                ServerProcess.AccessKey,
                ServerProcess.SecretKey
            ),
            Token
        );

        result.ExitCode.ShouldBe(0, result.Describe());
        (await KeysAsync()).ShouldBe(["a.txt", "papers/b.txt", "papers/package.json"]);
        var lifecycle = await S3.GetLifecycleConfigurationAsync(Bucket, Token);
        lifecycle.Configuration.Rules.ShouldHaveSingleItem().Expiration.Days.ShouldBe(7);
    }
}

using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>Checks the settings and administration pages with axe on a phone screen: labels, roles, contrast and order.</summary>
[Part(Parts.Clients)]
public sealed class SettingsAccessibilityTests(ConsoleFixture bed) : ConsoleTest(bed)
{
    protected override BrowserNewContextOptions ContextOptions =>
        new()
        {
            Locale = "de-DE",
            ViewportSize = new() { Width = 390, Height = 844 },
            HasTouch = true,
        };

    [Fact]
    public async Task Axe_finds_nothing_and_nothing_is_wider_than_a_phone()
    {
        await SignInAsync();
        string[] pages =
        [
            $"buckets/{Bucket}/settings",
            $"buckets/{Bucket}/access",
            $"buckets/{Bucket}/lifecycle",
            "buckets/new",
            "users/",
            "users/accounts",
            "users/you",
            "server/",
            "server/metrics",
            "server/jobs",
            "server/configuration",
        ];
        var faults = new List<string>();
        foreach (var page in pages)
        {
            await Page.EvaluateAsync(
                "hash => { document.querySelector('main').replaceChildren(); location.hash = hash; }",
                "#/" + page
            );
            await Page.Locator("main h1").WaitForAsync();
            await Page.WaitForFunctionAsync("() => !document.querySelector('main [aria-busy=true]')");
            faults.AddRange(await FindBarriersAsync(page));
        }

        faults.ShouldBeEmpty();
    }
}

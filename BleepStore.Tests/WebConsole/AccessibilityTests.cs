using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>Checks the main pages for screen reader support, contrast and narrow screens.</summary>
[Part(Parts.Clients)]
public sealed class AccessibilityTests(ConsoleFixture bed) : ConsoleTest(bed)
{
    protected override BrowserNewContextOptions ContextOptions =>
        new()
        {
            ViewportSize = new() { Width = 360, Height = 740 },
            IsMobile = true,
            HasTouch = true,
            Locale = "de-DE",
            TimezoneId = "Europe/Berlin",
        };

    [Fact]
    public async Task Pages_are_accessible_and_fit_a_phone_screen()
    {
        await PutAsync("folder/file.txt");
        await PutAsync(
            "a-file-with-a-name-that-is-longer-than-any-telephone-is-wide-so-that-it-has-to-be-cut.txt",
            new string('x', 1536)
        );
        await Page.GotoAsync(Console.ToString());
        await Button("Sign in").WaitForAsync();
        await CheckAsync("sign in");
        await OpenBucketAsync();
        await Row("1,5").WaitForAsync();
        await CheckAsync("folder");
        await Row("1,5").GetByRole(AriaRole.Link).TapAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Edit tags" }).WaitForAsync();
        await CheckAsync("file");
        await Button("Share").TapAsync();
        await Button("Copy link").WaitForAsync();
        await CheckAsync("share");
    }

    private async Task CheckAsync(string page) => (await FindBarriersAsync(page)).ShouldBeEmpty();
}

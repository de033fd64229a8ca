using BleepStore.Tests.Support.Processes;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>Open tabs share the temporary session, and nothing else.</summary>
[Part(Parts.Clients)]
public sealed class TabTests(ConsoleFixture fixture) : ConsoleTest(fixture)
{
    private const string Stored = "JSON.parse(sessionStorage['bleepstore.session'])";

    private const string ReaderLink =
        $"#sign-in?access_key={ConsoleFixture.Reader}&secret_key={ConsoleFixture.ReaderSecret}";

    // The second channel is created after the console's, so it receives each message after the console does.
    private const string RecordMessages = """
        window.messages = [];
        window.recorder = new BroadcastChannel('bleepstore.tabs:/console/');
        recorder.onmessage = e => messages.push(e.data);
        undefined
        """;

    private string Folder => $"#/buckets/{Bucket}/objects/";

    [Theory]
    [Part(Parts.Lengthy)]
    [InlineData("127.0.0.1", true)]
    [InlineData(ConsoleFixture.InsecureHost, false)]
    public async Task A_new_tab_gets_only_the_temporary_session_and_signing_out_ends_all_tabs(
        string host,
        bool isSecure
    )
    {
        Console = new UriBuilder(Console) { Host = host }.Uri;
        var waiting = await OpenTabAsync(Folder);
        await Button("Sign in").WaitForAsync();
        await Page.EvaluateAsync(RecordMessages);
        var first = await OpenTabAsync();
        await SignInAsync();
        var added = await OpenTabAsync(Folder);

        await added.GetByText("Drop files here").WaitForAsync();
        await waiting.GetByText("Drop files here").WaitForAsync();
        (await added.EvaluateAsync<bool>("isSecureContext")).ShouldBe(isSecure);
        var messages = await waiting.EvaluateAsync<string>("JSON.stringify(messages)");
        messages.ShouldContain(await added.EvaluateAsync<string>($"{Stored}.token"));
        messages.ShouldNotContain(ServerProcess.SecretKey);
        (await added.EvaluateAsync<int>("localStorage.length")).ShouldBe(0);
        var cookies = await added.Context.CookiesAsync();
        cookies.Select(cookie => $"{cookie.Name}={cookie.Value}").ShouldBe([$"bleepstore-console-{Console.Port}=1"]);
        await Link("Users").ClickAsync();
        await Dialog.GetByText("Re-enter your secret key").WaitForAsync();

        Page = waiting;
        await SignOutAsync();
        foreach (var tab in (IPage[])[first, added, await OpenTabAsync(Folder)])
            await ShouldBeSignedOutAsync(tab);
    }

    [Fact]
    public async Task The_session_outlives_its_first_tab_and_ends_with_the_last()
    {
        await SignInAsync();
        var first = Page;
        var second = await OpenTabAsync(Folder);
        await Button("Upload").WaitForAsync();
        await first.CloseAsync();
        var third = await OpenTabAsync(Folder);
        await Button("Upload").WaitForAsync();

        await second.CloseAsync();
        await third.CloseAsync();

        await ShouldBeSignedOutAsync(await OpenTabAsync(Folder));
    }

    [Fact]
    public async Task A_tab_that_was_unloaded_during_the_sign_out_does_not_bring_the_session_back()
    {
        await SignInAsync();
        var first = Page;
        var away = await OpenTabAsync(Folder);
        await Button("Upload").WaitForAsync();
        await away.GotoAsync("about:blank");

        Page = first;
        await SignOutAsync();
        await away.GoBackAsync();

        await ShouldBeSignedOutAsync(away);
    }

    [Fact]
    public async Task Storage_that_the_browser_restores_does_not_resume_a_closed_tabs_session()
    {
        await OpenBucketAsync();
        await Page.GotoAsync("about:blank");
        await Page.GoBackAsync();
        await Button("Upload").WaitForAsync();

        // The page notes the time at which it is unloaded.
        await Page.EvaluateAsync("{ const earlier = Date.now() - 120_000; Date.now = () => earlier; } undefined");
        await Page.GotoAsync("about:blank");
        await Page.GoBackAsync();

        await Page.GetByText("Your session has expired. Sign in again.").WaitForAsync();
    }

    [Fact]
    public async Task Signing_out_asks_about_another_tabs_tasks_and_that_tab_cannot_stay()
    {
        await Page.Clock.InstallAsync();
        await OpenBucketAsync();
        var busy = Page;
        busy.Dialog += (_, question) => _ = question.DismissAsync();
        await busy.EvaluateAsync(
            "import('./lib/tasks.js').then(({ run }) => { run('Upload', 'upload', () => new Promise(() => {})); })"
        );
        await OpenTabAsync(Folder);
        await Button("Account").ClickAsync();

        // Stop the clock, so that the other tab has time to answer.
        await Page.Clock.PauseAtAsync(TimeProvider.System.GetUtcNow().AddSeconds(40).UtcDateTime);
        await Page.EvaluateAsync(RecordMessages);
        await Page.GetByRole(AriaRole.Menuitem, new() { Name = "Sign out" }).ClickAsync();
        await TestTimeout.UntilAsync(() => Page.EvaluateAsync<bool>("messages.length > 0"), "the answer");
        await Page.Clock.ResumeAsync();
        await Dialog.GetByText("Cancel running tasks?").WaitForAsync();
        await Button("Sign out").ClickAsync();

        await ShouldBeSignedOutAsync(busy);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_tab_that_holds_the_secret_renews_the_session_for_the_others(bool hasSlept)
    {
        await Page.Clock.InstallAsync();
        await SignInForTenMinutesAsync();
        await OpenTabAsync(Folder);
        await Button("Upload").WaitForAsync();
        var token = await Page.EvaluateAsync<string>($"{Stored}.token");

        if (hasSlept)
            await Page.Clock.SetSystemTimeAsync(TimeProvider.System.GetUtcNow().AddMinutes(11).UtcDateTime);
        else
            await Page.Clock.FastForwardAsync("06:00");
        await Link("Settings").ClickAsync();

        await Page.GetByText("Danger zone").WaitForAsync();
        await TestTimeout.UntilAsync(
            async () => await Page.EvaluateAsync<string>($"{Stored}.token") != token,
            "the renewal"
        );
        await Dialog.WaitForAsync(new() { State = WaitForSelectorState.Detached });
    }

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task An_expired_session_is_not_passed_on_and_one_prompt_renews_it_for_every_tab()
    {
        await SignInForTenMinutesAsync();
        var first = Page;
        await first.ReloadAsync();
        await Button("Upload").WaitForAsync();
        var second = await OpenTabAsync(Folder);
        await Button("Upload").WaitForAsync();
        await Page.Clock.SetSystemTimeAsync(TimeProvider.System.GetUtcNow().AddMinutes(11).UtcDateTime);
        foreach (var tab in (IPage[])[first, second])
        {
            await tab.GetByRole(AriaRole.Link, new() { Name = "Settings" }).ClickAsync();
            await tab.GetByText("Your session has expired.").WaitForAsync();
        }

        // Replacing the settings removes the Date header, from which the new tab would correct the clock.
        await Page.Context.RouteAsync("**/settings.json", async route =>
            await route.FulfillAsync(new() { Body = await (await route.FetchAsync()).TextAsync() })
        );
        var third = await OpenTabAsync(Folder + "a/");
        await ShouldBeSignedOutAsync(third);

        await second.GetByLabel("Secret key for").FillAsync(ServerProcess.SecretKey);
        await second.Keyboard.PressAsync("Enter");
        await first.GetByText("Danger zone").WaitForAsync();
        (await first.GetByRole(AriaRole.Dialog).CountAsync()).ShouldBe(0);
        await third.GetByText("Drop files here").WaitForAsync();
    }

    [Fact]
    public async Task A_session_that_the_server_rejects_is_not_passed_on()
    {
        await SignInAsync();
        await Page.EvaluateAsync(
            $"sessionStorage['bleepstore.session'] = JSON.stringify({{ ...{Stored}, secret: 'revoked' }})"
        );
        await Page.ReloadAsync();
        await Button("Account").WaitForAsync();

        await ShouldBeSignedOutAsync(await OpenTabAsync(Folder));
    }

    [Fact]
    public async Task A_link_for_another_user_changes_only_its_own_tab()
    {
        await OpenBucketAsync();
        var root = Page;
        var token = await root.EvaluateAsync<string>($"{Stored}.token");
        await root.EvaluateAsync(RecordMessages);

        await OpenTabAsync(ReaderLink + "-wrong");
        await Page.GetByText("the secret key is incorrect").WaitForAsync();
        await Page.GotoAsync($"{Console}console/{ReaderLink}");
        await Page.Locator(".account").GetByText(ConsoleFixture.Reader).WaitForAsync();
        Page.Url.ShouldNotContain(ConsoleFixture.ReaderSecret);

        await root.WaitForFunctionAsync("() => messages.some(message => message.keys?.accessKey === 'reader')");
        (await root.EvaluateAsync<string>($"{Stored}.token")).ShouldBe(token);
        await SignOutAsync();
        await ShouldBeSignedOutAsync(root);
    }

    private static async Task ShouldBeSignedOutAsync(IPage tab)
    {
        await tab.GetByRole(AriaRole.Button, new() { Name = "Sign in" }).WaitForAsync();
        (await tab.EvaluateAsync<int>("sessionStorage.length")).ShouldBe(0);
        (await tab.GetByText("expired").CountAsync()).ShouldBe(0);
    }

    // A short session can expire within the clock skew that signatures allow.
    private async Task SignInForTenMinutesAsync()
    {
        await Page.RouteAsync(
            "**/s3/",
            async route =>
            {
                var answer = await route.FetchAsync();
                var body = await answer.TextAsync();
                var until = body.Split("<Expiration>")[1].Split('<')[0];
                var soon = $"{TimeProvider.System.GetUtcNow().AddMinutes(10):yyyy-MM-ddTHH:mm:ssZ}";
                await route.FulfillAsync(
                    new() { Response = answer, Body = body.Replace(until, soon, StringComparison.Ordinal) }
                );
            },
            new() { Times = 1 }
        );
        await OpenBucketAsync();
        await Button("Upload").WaitForAsync();
    }
}

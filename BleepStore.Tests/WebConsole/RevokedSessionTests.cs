using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>The console signs out a user whose credentials the server rejects, and keeps one whom only a policy denies.</summary>
[Part(Parts.Clients)]
public sealed class RevokedSessionTests(ConsoleFixture fixture) : ConsoleTest(fixture)
{
    private static readonly (string, string) Ann = ("UserName", "ann");

    private (string AccessKey, string Secret) _key;

    [Theory]
    [InlineData("deactivated", true)]
    [InlineData("deactivated", false)]
    [InlineData("removed", false)]
    public async Task A_user_without_a_working_key_is_signed_out(string change, bool reloads)
    {
        await using var server = await SignInAsAnnAsync();
        var root = new QueryClient(server);
        if (change == "deactivated")
        {
            await SetStatusAsync(server, "Inactive");
        }
        else
        {
            (await root.IamAsync("DeleteAccessKey", Ann, ("AccessKeyId", _key.AccessKey))).Ok();
            (await root.IamAsync("DeleteUserPolicy", Ann, ("PolicyName", "all"))).Ok();
            (await root.IamAsync("DeleteUser", Ann)).Ok();
        }

        await (reloads ? Page.ReloadAsync() : OpenSettingsAsync());

        await ShouldHaveEndedAsync();
    }

    [Fact]
    public async Task A_download_that_is_rejected_ends_the_session_and_signing_in_returns_to_the_page()
    {
        await using var server = await SignInAsAnnAsync();
        await Button("Actions for letter.txt").ClickAsync();
        await SetStatusAsync(server, "Inactive");

        await Page.GetByRole(AriaRole.Menuitem, new() { Name = "Download" }).ClickAsync();
        await ShouldHaveEndedAsync();

        await SetStatusAsync(server, "Active");
        await Page.GetByLabel("Access key").FillAsync(_key.AccessKey);
        await Page.GetByLabel("Secret key").FillAsync(_key.Secret);
        await Button("Sign in").ClickAsync();
        await Row("letter.txt").WaitForAsync();
    }

    [Fact]
    public async Task A_session_that_cannot_be_renewed_ends()
    {
        await using var server = await SignInAsAnnAsync();
        await SetStatusAsync(server, "Inactive");

        // The session seems to have expired while the computer slept. The signature's date must stay within the server's tolerance.
        await Page.EvaluateAsync(
            "() => { const parse = Date.parse; Date.parse = text => parse(text) - 13 * 3600 * 1000; }"
        );
        await OpenSettingsAsync();

        await ShouldHaveEndedAsync();
    }

    [Fact]
    public async Task Another_users_tab_stays_signed_in_and_is_not_joined()
    {
        await using var server = await SignInAsAnnAsync();
        var ann = Page;
        var root = await OpenTabAsync($"#sign-in?access_key={server.AccessKey}&secret_key={server.SecretKey}");
        await Link("files").WaitForAsync();
        await SetStatusAsync(server, "Inactive");

        Page = ann;
        await OpenSettingsAsync();
        await ShouldHaveEndedAsync();

        Page = root;
        await Link("files").ClickAsync();
        await Row("letter.txt").WaitForAsync();
    }

    [Fact]
    public async Task A_denial_by_a_policy_keeps_the_session()
    {
        await using var server = await SignInAsAnnAsync();
        (await new QueryClient(server).IamAsync("DeleteUserPolicy", Ann, ("PolicyName", "all"))).Ok();

        await Page.ReloadAsync();

        await Page.GetByText("Access denied.").WaitForAsync();
        (await Button("Account").CountAsync()).ShouldBe(1);
    }

    [Fact]
    public async Task A_wrong_secret_in_the_prompt_keeps_the_session()
    {
        await SignInAsync();
        await Page.ReloadAsync();
        await Link("Users").ClickAsync();

        await Dialog.GetByLabel("Secret key for").FillAsync("a-wrong-secret");
        await Page.Keyboard.PressAsync("Enter");

        await Dialog.GetByText("the secret key is incorrect").WaitForAsync();
    }

    private async Task<TestServer> SignInAsAnnAsync()
    {
        var server = await TestServer.StartAsync(options => options.Set("server.buckets", "files"));
        var root = new QueryClient(server);
        await root.S3Async("PUT", "/files/letter.txt", "text");
        _key = await root.CreateUserWithKeyAsync("ann");
        var policy = ("PolicyDocument", QueryClient.Allow("s3:*"));
        (await root.IamAsync("PutUserPolicy", Ann, ("PolicyName", "all"), policy)).Ok();
        Console = server.AdminEndpoint!;
        await SignInAsync("#/buckets/files/objects/", _key.AccessKey, _key.Secret);
        await Row("letter.txt").WaitForAsync();

        // A request that is still in flight would end the session before the test acts.
        await Page.WaitForFunctionAsync(
            "() => performance.getEntriesByType('resource').some(entry => entry.name.includes('file-marks'))"
        );
        return server;
    }

    private async Task SetStatusAsync(TestServer server, string status) =>
        (
            await new QueryClient(server).IamAsync(
                "UpdateAccessKey",
                Ann,
                ("AccessKeyId", _key.AccessKey),
                ("Status", status)
            )
        ).Ok();

    private Task OpenSettingsAsync() => Link("Settings").ClickAsync();

    private async Task ShouldHaveEndedAsync()
    {
        await Page.GetByText("Your session has ended").WaitForAsync();
        await Button("Sign in").WaitForAsync();
        (await Page.EvaluateAsync<int>("sessionStorage.length")).ShouldBe(0);
    }
}

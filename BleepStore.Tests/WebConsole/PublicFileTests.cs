using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>Copying a public file's URL, and renaming or moving what the bucket policy makes public.</summary>
[Collection(ConsoleFixture.Clipboard)]
[Part(Parts.Clients)]
public sealed class PublicFileTests(ConsoleFixture fixture) : ConsoleTest(fixture)
{
    private const string Warning = "The old name stays public";

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData(ConsoleFixture.InsecureHost)]
    public async Task Only_a_public_file_has_a_URL_to_copy(string host)
    {
        const string Name = "a+b #1?ü.txt";
        await Task.WhenAll(PutAsync(Name, "for everyone"), PutAsync("private.txt"));
        await AllowEveryoneAsync("a*");
        Console = new UriBuilder(Console) { Host = host }.Uri;
        await OpenBucketAsync("private.txt");
        await Button("Share").WaitForAsync();
        (await Button("Copy URL").CountAsync()).ShouldBe(0);

        await Button("Previous file").ClickAsync();
        await Button("Copy URL").ClickAsync();
        await Page.GetByText("URL copied").WaitForAsync();
        await CheckPageAsync("public-file");
        await Page.Keyboard.PressAsync("Escape");
        await Row(Name).GetByText("Public").WaitForAsync();
        await Button($"Actions for {Name}").ClickAsync();
        await Page.GetByRole(AriaRole.Menuitem, new() { Name = "Copy URL" }).WaitForAsync();
        await Page.Keyboard.PressAsync("Escape");

        await Page.GetByLabel("Find files").PressAsync("ControlOrMeta+V");
        var url = await Page.GetByLabel("Find files").InputValueAsync();
        url.ShouldBe($"http://{host}:{new Uri(S3.Config.ServiceURL).Port}/{Bucket}/a%2Bb%20%231%3F%C3%BC.txt");
        using var anybody = new HttpClient();
        (await anybody.GetStringAsync(new UriBuilder(url) { Host = "127.0.0.1" }.Uri, Token)).ShouldBe("for everyone");
    }

    [Theory]
    [InlineData("site/*", "site", true)]
    [InlineData("site/img/*", "site", true)]
    [InlineData("si*", "site", true)]
    [InlineData("a${*}/*", "a*", true)]
    [InlineData("logo.png", "logo.png", true)]
    [InlineData("site/*", "site2", false)]
    [InlineData("*", "site", false)]
    public async Task Renaming_warns_if_the_policy_makes_the_old_name_public(string resource, string name, bool warns)
    {
        await Task.WhenAll(PutAsync("site/img/a"), PutAsync("site2/a"), PutAsync("a*/a"), PutAsync("logo.png"));
        await AllowEveryoneAsync(resource);
        await OpenBucketAsync();

        // Submit the form before the policy has been read.
        var submitted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await Page.RouteAsync(
            url => url.Contains("?policy", StringComparison.Ordinal),
            async route =>
            {
                await submitted.Task;
                await route.ContinueAsync();
            }
        );
        await ChooseAsync(name, "Rename");
        await Dialog.GetByLabel("Name", new() { Exact = true }).FillAsync("renamed");
        await Button("Rename").ClickAsync();
        submitted.SetResult();

        if (warns)
        {
            await Dialog.GetByText(Warning).WaitForAsync();
            await Button("Rename").ClickAsync();
        }

        await Link("renamed").WaitForAsync();
    }

    [Fact]
    public async Task Moving_warns_too_and_so_does_renaming_by_a_user_who_cannot_read_the_policy()
    {
        await PutAsync("site/index.html");
        await AllowEveryoneAsync("site/*");
        await OpenBucketAsync();
        await ChooseAsync("site", "Move to…");
        await Dialog.GetByText(Warning).WaitForAsync();
        await CheckPageAsync("move-public");
        await Button("Cancel").ClickAsync();
        await SignOutAsync();

        await SignInAsync($"#/buckets/{Bucket}/objects/", ConsoleFixture.Writer, ConsoleFixture.WriterSecret);
        await ChooseAsync("site", "Rename");
        await Dialog.GetByText("site/ contains public files.").WaitForAsync();
        await CheckPageAsync("rename-public");
    }

    [Fact]
    public async Task An_upload_to_a_public_name_waits_for_a_confirmation()
    {
        await AllowEveryoneAsync("site/*");
        await OpenBucketAsync("site/");

        await ChooseFileAsync("private.txt");
        await Button("Cancel").ClickAsync();
        await ChooseFileAsync("index.txt");
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Upload" }).ClickAsync();

        await Link("index.txt").WaitForAsync();
        (await KeysAsync()).ShouldBe(["site/index.txt"]);
    }

    private async Task ChooseFileAsync(string name)
    {
        var file = new FilePayload
        {
            Name = name,
            MimeType = "text/plain",
            Buffer = "text"u8.ToArray(),
        };
        await Page.GetByLabel("Files to upload").SetInputFilesAsync(file);
        await Dialog.GetByText($"read site/{name} without credentials").WaitForAsync();
    }

    private async Task AllowEveryoneAsync(string resource) =>
        await S3.PutBucketPolicyAsync(
            Bucket,
            $$"""
            {"Version":"2012-10-17","Statement":[
            {"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::{{Bucket}}/{{resource}}"}]}
            """,
            Token
        );
}

using Amazon.S3;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>Changes to files and settings end with the true result over a connection that drops.</summary>
[Part(Parts.Clients)]
public sealed class LostResponseTests(ConsoleFixture fixture) : ConsoleTest(fixture)
{
    private const int RequestsPerNewBucket = 3;

    // The server handles each request. The page sees a network error instead of the chosen response, and retries without its usual delays.
    private const string LossyLine = """
        const { open, send } = XMLHttpRequest.prototype, wait = setTimeout;
        window.untilLoss = 0;
        XMLHttpRequest.prototype.open = function (method, url) { this.method = method; this.url = url; open.call(this, method, url); };
        XMLHttpRequest.prototype.send = function (body) {
          if (--window.untilLoss === 0 || (window.lostUrl && this.url.includes(window.lostUrl))) this.onload = this.onerror;
          if (this.method === 'PUT' && window.lostWrites-- > 0) this.onload = this.onerror;
          send.call(this, body);
        };
        window.setTimeout = (act, delay) => wait(act, Number.isInteger(delay ?? 0) ? delay : 1);
        """;

    private ILocator Tray => Page.GetByLabel("Progress");

    [Theory]
    [Part(Parts.Lengthy)]
    [InlineData("rename", "to/a.txt", 2)]
    [InlineData("delete", null, 2)]
    [InlineData("upload", "from/a.txt new.txt", 2)]
    public async Task Losing_any_one_response_changes_nothing_about_the_result(
        string action,
        string? keys,
        int versions
    )
    {
        await EnableVersioningAsync();
        await Page.AddInitScriptAsync(LossyLine);
        await OpenBucketAsync();
        var lost = 0;
        do
        {
            var folder = $"{++lost}-run/";
            await PutAsync(folder + "from/a.txt");
            await Page.GotoAsync($"{Console}console/#/buckets/{Bucket}/objects/{folder}");
            await Page.Locator($"a[href$='/{folder}from/']").WaitForAsync();
            await Page.EvaluateAsync("lost => { window.untilLoss = lost; }", lost);

            await (
                action switch
                {
                    "rename" => RenameOneAsync(),
                    "delete" => DeleteAsync(),
                    _ => UploadAsync(),
                }
            );

            (await KeysAsync())
                .Where(key => key.StartsWith(folder, StringComparison.Ordinal))
                .ShouldBe(keys?.Split(' ').Select(key => folder + key) ?? []);
            var history = await S3.ListVersionsAsync(Bucket, action == "rename" ? folder + "from" : folder, Token);
            history.Versions.Count.ShouldBe(versions, $"response {lost}");
        } while (
            await Page.EvaluateAsync<bool>("() => { const wasLost = untilLoss <= 0; untilLoss = 0; return wasLost; }")
        );

        lost.ShouldBeGreaterThan(2);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_interrupted_rename_is_finished_by_Try_again_or_by_repeating_it(bool reloads)
    {
        await Task.WhenAll(PutAsync("from/a.txt", "a"), PutAsync("from/b.txt", "b"));
        await Page.AddInitScriptAsync(LossyLine);
        await OpenBucketAsync();
        await Page.EvaluateAsync("window.lostUrl = '/to/'");
        await RenameAsync();
        await Tray.GetByText("0 files moved so far").WaitForAsync();
        (await KeysAsync()).ShouldBe(["from/a.txt", "from/b.txt", "to/a.txt", "to/b.txt"]);
        await PutAsync("to/b.txt", "x");

        if (reloads)
        {
            await Page.ReloadAsync();
            await RenameAsync();
        }
        else
        {
            await Page.EvaluateAsync("window.lostUrl = ''");
            await Button("Try again").ClickAsync();
        }

        await Tray.Locator("li.failed").GetByText("1 failed").WaitForAsync();
        (await KeysAsync()).ShouldBe(["from/b.txt", "to/a.txt", "to/b.txt"]);
        (await ReadAsync("from/b.txt"), await ReadAsync("to/b.txt")).ShouldBe(("b", "x"));
    }

    [Fact]
    public async Task A_new_bucket_gets_its_settings_whichever_response_is_lost()
    {
        await Page.AddInitScriptAsync(LossyLine);
        await SignInAsync();
        for (var lost = 1; lost <= RequestsPerNewBucket; lost++)
        {
            var name = $"{Bucket}-{lost}";
            await Page.GotoAsync($"{Console}console/#/buckets/new");
            await Page.GetByLabel("Name", new() { Exact = true }).FillAsync(name);
            await Page.EvaluateAsync("lost => { window.untilLoss = lost; }", lost);

            await Button("Create bucket").ClickAsync();

            await Page.GetByRole(AriaRole.Heading, new() { Name = name }).WaitForAsync();
            var versioning = await S3.GetBucketVersioningAsync(name, Token);
            versioning.VersioningConfig.Status.ShouldBe(VersionStatus.Enabled, $"response {lost}");
            (await Page.EvaluateAsync<int>("window.untilLoss")).ShouldBeLessThan(0);
        }
    }

    [Fact]
    public async Task A_folder_that_became_public_without_a_response_is_shown_as_public()
    {
        await OpenPublicAccessAsync();

        await Page.EvaluateAsync("window.lostWrites = 1");
        await Button("Make public").ClickAsync();

        await Page.GetByText("from/ is now public").WaitForAsync();
        var policy = await S3.GetBucketPolicyAsync(Bucket, Token);
        policy.Policy.Split("from/*").Length.ShouldBe(2);
    }

    [Fact]
    public async Task A_change_that_is_never_answered_is_reported_as_unknown()
    {
        await OpenPublicAccessAsync();

        await Page.EvaluateAsync("window.lostWrites = 100");
        await Button("Make public").ClickAsync();

        await Dialog.GetByText("It may have made the change").WaitForAsync();
        (await S3.GetBucketPolicyAsync(Bucket, Token)).Policy.ShouldContain("from/*");
    }

    private async Task OpenPublicAccessAsync()
    {
        await PutAsync("from/a.txt");
        await Page.AddInitScriptAsync(LossyLine);
        await OpenBucketAsync();
        await ChooseAsync("from", "Public access…");
    }

    private async Task RenameAsync()
    {
        await ChooseAsync("from", "Rename");
        await Dialog.GetByLabel("Name", new() { Exact = true }).FillAsync("to");
        await Button("Rename").ClickAsync();
    }

    private async Task RenameOneAsync()
    {
        await RenameAsync();
        await CloseTrayAsync("1 file moved");
    }

    private async Task DeleteAsync()
    {
        await ChooseAsync("from", "Delete");
        await Button("Undo").WaitForAsync();
        await Page.Locator(".notice").GetByLabel("Close").ClickAsync();
    }

    private async Task UploadAsync()
    {
        var file = new FilePayload
        {
            Name = "new.txt",
            MimeType = "text/plain",
            Buffer = "new"u8.ToArray(),
        };
        await Page.GetByLabel("Files to upload").SetInputFilesAsync(file);
        await CloseTrayAsync("3 B uploaded");
    }

    private async Task CloseTrayAsync(string result)
    {
        await Tray.Locator("li.done").GetByText(result).WaitForAsync();
        await Tray.GetByLabel("Close").ClickAsync();
    }
}

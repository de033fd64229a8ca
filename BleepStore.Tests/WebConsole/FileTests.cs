using System.Globalization;
using System.IO.Compression;
using System.Text.RegularExpressions;
using System.Web;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Tests.Support.Processes;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>Tests previewing, editing and sharing a file.</summary>
[Collection(ConsoleFixture.Clipboard)]
[Part(Parts.Clients)]
public sealed class FileTests(ConsoleFixture bed) : ConsoleTest(bed)
{
    private const string Picture =
        """<svg xmlns="http://www.w3.org/2000/svg" width="40" height="30"><script>parent.hacked = top.hacked = 1</script><rect width="40" height="30"/></svg>""";

    [Fact]
    public async Task The_list_shows_another_clients_uploads_after_Refresh_and_on_focus()
    {
        await OpenBucketAsync();
        await Page.GetByText("Drop files here").WaitForAsync();

        await PutAsync("first.txt");
        await Button("Refresh").ClickAsync();
        await Row("first.txt").WaitForAsync();

        await PutAsync("second.txt");
        await Page.EvaluateAsync("dispatchEvent(new Event('focus'))");
        await Row("second.txt").WaitForAsync();
    }

    [Fact]
    public async Task Previews_show_file_content_without_executing_it()
    {
        await PutAsync("drawing.svg", Picture, "image/svg+xml");
        await PutAsync("page.html", "<script>top.hacked = 1</script><h1>Hello</h1>", "text/html");
        await PutAsync("song.mp3", "no music", "audio/mpeg");
        await PutAsync("text.xml", "<a>b</a>", "application/xml");
        await PutAsync("unknown.bin", "?", "application/octet-stream");
        await PutAsync("z.pdf", "%PDF-1.4", "application/pdf");
        await OpenBucketAsync();
        await OpenAsync("drawing.svg");
        (
            await Dialog
                .GetByAltText("drawing.svg")
                .EvaluateAsync<int>("image => image.decode().then(() => image.naturalWidth)")
        ).ShouldBe(40);
        await NextAsync("page.html");
        await Dialog.GetByText("<script>top.hacked = 1</script><h1>Hello</h1>").WaitForAsync();
        await NextAsync("song.mp3");
        await Dialog.GetByText("The browser cannot show this file").WaitForAsync();
        await NextAsync("text.xml");
        await Dialog.GetByText("<a>b</a>").WaitForAsync();
        await NextAsync("unknown.bin");
        await Dialog.GetByText("There is no preview").WaitForAsync();
        await NextAsync("z.pdf");
        (await Dialog.Locator("iframe").GetAttributeAsync("src"))!.ShouldContain(
            "response-content-type=application%2Fpdf"
        );
        (await Page.EvaluateAsync<bool>("'hacked' in window")).ShouldBeFalse();
    }

    [Fact]
    public async Task Untrusted_names_tags_and_metadata_are_rendered_as_text()
    {
        const string Markup = "<img src=x onerror=top.hacked=1>";
        await S3.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = Bucket,
                Key = $"{Markup}/{Markup}.txt",
                ContentBody = "text",
                Metadata = { ["note"] = Markup },
                TagSet = [new Tag { Key = "kind", Value = "=@tag" }],
            },
            Token
        );
        await OpenBucketAsync();
        await Page.GetByRole(AriaRole.Link, new() { Name = Markup }).ClickAsync();
        await Page.GetByRole(AriaRole.Heading, new() { Name = Markup }).WaitForAsync();
        await OpenAsync(Markup + ".txt");
        await Dialog.GetByText("kind: =@tag").WaitForAsync();
        await Dialog
            .GetByRole(AriaRole.Definition)
            .GetByText(Markup, new() { Exact = true })
            .Or(Dialog.Locator("dd").GetByText(Markup, new() { Exact = true }))
            .First.WaitForAsync();
        (await Page.Locator("img[src=x]").CountAsync()).ShouldBe(0);
        (await Page.EvaluateAsync<bool>("'hacked' in window")).ShouldBeFalse();
    }

    [Fact]
    public async Task Metadata_and_tags_are_edited()
    {
        await PutAsync("file.txt");
        await OpenBucketAsync();
        await OpenAsync("file.txt");
        await Dialog.GetByText("Metadata", new() { Exact = true }).ClickAsync();
        await Button("Edit metadata").ClickAsync();
        await AddPairAsync("colour", "grün");
        await Dialog.Last.GetByLabel("Cache control").FillAsync("max-age=60");
        await Dialog.Last.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
        await Page.GetByText("Metadata saved").WaitForAsync();
        await Dialog.GetByText("grün").WaitForAsync();
        await Button("Edit tags").ClickAsync();
        await AddPairAsync("project", "harbour");
        await Dialog.Last.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
        await Dialog.GetByText("project: harbour").WaitForAsync();

        var head = await S3.GetObjectMetadataAsync(Bucket, "file.txt", Token);
        head.Metadata["colour"].ShouldBe("=?UTF-8?Q?gr=C3=BCn?=", "a non-ASCII value must be encoded as on AWS");
        head.Headers.CacheControl.ShouldBe("max-age=60");
        head.Headers.ContentType.ShouldBe("text/plain");
        (await S3.GetObjectTaggingAsync(new GetObjectTaggingRequest { BucketName = Bucket, Key = "file.txt" }, Token))
            .Tagging.Single()
            .Value.ShouldBe("harbour");
    }

    [Fact]
    public async Task A_version_can_get_a_legal_hold_and_a_retention_date()
    {
        var bucket = Bucket + "-lock";
        await S3.PutBucketAsync(new PutBucketRequest { BucketName = bucket, ObjectLockEnabledForBucket = true }, Token);
        await S3.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = bucket,
                Key = "contract.txt",
                ContentBody = "text",
            },
            Token
        );
        await SignInAsync($"#/buckets/{bucket}/objects/");
        await OpenAsync("contract.txt");
        await Button("Change").ClickAsync();
        await Dialog.Last.GetByLabel("Legal hold").CheckAsync();
        await Dialog.Last.GetByLabel("Retention mode").SelectOptionAsync("GOVERNANCE");
        await Dialog.Last.GetByLabel("Retain until", new() { Exact = true }).FillAsync("2099-01-02");
        await Dialog.Last.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
        await Dialog.GetByText("On (blocks deletion)").WaitForAsync();

        var head = await S3.GetObjectMetadataAsync(bucket, "contract.txt", Token);
        head.ObjectLockLegalHoldStatus.ShouldBe(ObjectLockLegalHoldStatus.On);
        head.ObjectLockMode.ShouldBe(ObjectLockMode.Governance);
        head.ObjectLockRetainUntilDate!.Value.ToUniversalTime().Year.ShouldBe(2099);
    }

    [Fact]
    public async Task A_share_link_works_without_credentials_until_it_expires()
    {
        await PutAsync("photo & co.txt", "shared");
        await OpenBucketAsync();
        await OpenAsync("photo & co.txt");
        await Button("Share").ClickAsync();
        await Dialog.Last.GetByLabel("Expires after").SelectOptionAsync("7 days");
        await Dialog.Last.GetByText("can read this file until").WaitForAsync();
        var link = Dialog.Last.GetByLabel("Link", new() { Exact = true });
        await Assertions
            .Expect(link)
            .ToHaveValueAsync(
                new Regex("X-Amz-Expires=604800", RegexOptions.None, TestTimeout.Limit),
                new() { Timeout = (float)TestTimeout.Limit.TotalMilliseconds }
            );
        using var anybody = new HttpClient();
        (await anybody.GetStringAsync(await link.InputValueAsync(), Token)).ShouldBe("shared");

        await Button("Copy link").ClickAsync();
        await Page.GetByText("Link copied").WaitForAsync();
    }

    [Fact]
    public async Task After_a_reload_a_share_link_lasts_for_the_session_and_only_a_longer_one_needs_the_secret()
    {
        await PutAsync("photo.txt", "shared");
        await OpenBucketAsync("photo.txt");
        await Page.ReloadAsync();
        await Button("Share").ClickAsync();

        var link = Dialog.GetByLabel("Link", new() { Exact = true });
        var url = new Uri(await link.InputValueAsync());
        var query = HttpUtility.ParseQueryString(url.Query);
        var expiry = DateTimeOffset
            .ParseExact(query["X-Amz-Date"]!, "yyyyMMdd'T'HHmmssK", CultureInfo.InvariantCulture)
            .AddSeconds(int.Parse(query["X-Amz-Expires"]!, CultureInfo.InvariantCulture));
        var sessionEnd = DateTimeOffset.Parse(
            await Page.EvaluateAsync<string>("JSON.parse(sessionStorage['bleepstore.session']).until"),
            CultureInfo.InvariantCulture
        );
        expiry.ShouldBe(sessionEnd, TimeSpan.FromSeconds(2));
        (await Dialog.GetByText("can read this file until").InnerTextAsync()).ShouldMatch(
            @"until \d+ \w+ \d{4}, \d+:\d\d"
        );
        using var anybody = new HttpClient();
        (await anybody.GetStringAsync(url, Token)).ShouldBe("shared");
        await CheckPageAsync("share-after-reload");

        await Dialog.GetByLabel("Expires after").SelectOptionAsync("7 days");
        await Dialog.GetByLabel("Secret key for").FillAsync(ServerProcess.SecretKey);
        await Page.Keyboard.PressAsync("Enter");
        await Dialog.GetByText("needs your secret key").WaitForAsync(new() { State = WaitForSelectorState.Hidden });
        (await link.InputValueAsync()).ShouldContain("X-Amz-Expires=604800");
        (await link.InputValueAsync()).ShouldNotContain("X-Amz-Security-Token");
    }

    [Fact]
    public async Task Stacked_dialogs_have_their_own_accessible_names()
    {
        await PutAsync("file.txt");
        await OpenBucketAsync("file.txt");
        await Button("Edit tags").ClickAsync();

        foreach (var name in (string[])["Edit tags", "file.txt"])
            (await Page.GetByRole(AriaRole.Dialog, new() { Name = name, Exact = true }).CountAsync()).ShouldBe(1, name);
    }

    [Fact]
    public async Task One_file_is_downloaded_as_it_is_and_many_as_one_archive()
    {
        await PutAsync("folder/one.txt", "1");
        await PutAsync("folder/inner/ü.txt", "2");
        await PutAsync("folder/../../escaped.txt", "3");
        await PutAsync("letter.txt", "words");
        await OpenBucketAsync();
        await OpenAsync("letter.txt");
        var letter = await Page.RunAndWaitForDownloadAsync(() => Button("Download").ClickAsync());
        letter.SuggestedFilename.ShouldBe("letter.txt");
        (await File.ReadAllTextAsync(await letter.PathAsync(), Token)).ShouldBe("words");
        await Page.Keyboard.PressAsync("Escape");

        await Page.GetByLabel("Select letter.txt").CheckAsync();
        await Page.GetByLabel("Select folder").CheckAsync();
        var download = await Page.RunAndWaitForDownloadAsync(() => Button("Download").ClickAsync());
        download.SuggestedFilename.ShouldBe(Bucket + ".zip");
        await using var archive = await ZipFile.OpenReadAsync(await download.PathAsync(), Token);
        archive
            .Entries.Select(entry => entry.FullName)
            .Order(StringComparer.Ordinal)
            .ShouldBe(["folder/_/_/escaped.txt", "folder/inner/ü.txt", "folder/one.txt", "letter.txt"]);
        using var reader = new StreamReader(await archive.GetEntry("folder/inner/ü.txt")!.OpenAsync(Token));
        (await reader.ReadToEndAsync(Token)).ShouldBe("2");
    }

    private async Task AddPairAsync(string name, string value)
    {
        await Dialog.Last.GetByRole(AriaRole.Button, new() { Name = "Add row" }).ClickAsync();
        await Dialog.Last.GetByLabel("Name", new() { Exact = true }).Last.FillAsync(name);
        await Dialog.Last.GetByLabel("Value", new() { Exact = true }).Last.FillAsync(value);
    }

    private Task OpenAsync(string name) =>
        Page.GetByRole(AriaRole.Link, new() { Name = name, Exact = true }).ClickAsync();

    private async Task NextAsync(string name)
    {
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Download" }).WaitForAsync();
        await Page.Keyboard.PressAsync("ArrowRight");
        await Dialog.GetByRole(AriaRole.Heading, new() { Name = name }).WaitForAsync();
    }
}

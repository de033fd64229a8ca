using System.Text.Json;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>The page that shows live requests.</summary>
[Part(Parts.Clients)]
public sealed class ActivityPageTests(ConsoleFixture bed) : ConsoleTest(bed)
{
    [Fact]
    public async Task Only_other_clients_requests_for_an_absent_setting_are_errors()
    {
        await OpenBucketAsync();
        await Page.GetByText("Drop files here").WaitForAsync();
        await Should.ThrowAsync<Amazon.S3.AmazonS3Exception>(() =>
            S3.GetObjectLockConfigurationAsync(new() { BucketName = Bucket }, Token)
        );

        await Page.GetByRole(AriaRole.Link, new() { Name = "Activity" }).ClickAsync();
        await Page.GetByText("Watching 1 server").WaitForAsync();

        var errors = Row(Bucket).Filter(new() { HasText = "GetObjectLockConfiguration" });
        await errors.First.WaitForAsync();
        (await errors.CountAsync()).ShouldBe(1);
    }

    [Fact]
    public async Task Requests_are_listed_charted_filtered_and_paused()
    {
        await SignInAsync("#/activity");
        await Page.GetByText("Watching 1 server").WaitForAsync();
        await FilterByBucketAsync(Bucket);

        await PutAsync("<b>\u202ea.txt");
        await Row(@"<b>\u202ea.txt").GetByText("PutObject").WaitForAsync();
        await Page.GetByText("Charts of the busiest buckets").ClickAsync();
        await Page.Locator(".legend").First.GetByText(Bucket).WaitForAsync();

        await Button("Pause").ClickAsync();
        await Should.ThrowAsync<Amazon.S3.AmazonS3Exception>(() => ReadAsync("absent"));
        await Page.GetByText("1 new request since you paused.").WaitForAsync();
        (await Row("absent").CountAsync()).ShouldBe(0);
        await Button("Resume").ClickAsync();
        await Row("absent").GetByText("NoSuchKey: ").WaitForAsync();

        (await FindBarriersAsync("activity")).ShouldBeEmpty();
        await Page.SetViewportSizeAsync(375, 700);
        (await FindBarriersAsync("activity on a phone")).ShouldBeEmpty();
        await Button("GetObject").ClickAsync();
        await Dialog.GetByText("Request ID").WaitForAsync();
    }

    [Fact]
    public async Task Earlier_errors_are_shown_once_with_their_details_and_a_filter_keeps_the_rows()
    {
        for (var i = 0; i < 6; i++)
        {
            await Should.ThrowAsync<Amazon.S3.AmazonS3Exception>(() => ReadAsync($"earlier-{i}"));
        }

        await SignInAsync("#/activity");
        await Row($"{Bucket}/earlier-0").WaitForAsync();
        await FilterByBucketAsync(Bucket);
        await PutAsync("live");
        await Row($"{Bucket}/live").WaitForAsync();
        (await Row("earlier-").CountAsync()).ShouldBe(6);

        await FilterByBucketAsync("another-bucket");
        (await Row(Bucket).CountAsync()).ShouldBe(0);
        await FilterByBucketAsync(Bucket);
        (await Row($"{Bucket}/live").CountAsync()).ShouldBe(1);

        await Page.GetByLabel("Errors only").CheckAsync();
        (await Row(Bucket).CountAsync()).ShouldBe(6);
        await Button("GetObject").First.ClickAsync();
        await Dialog.GetByText(new Uri(S3.Config.ServiceURL).Authority, new() { Exact = true }).WaitForAsync();
        await Dialog.GetByText("aws-sdk-dotnet").WaitForAsync();
        await Page.Keyboard.PressAsync("Escape");

        await Page.RunAndWaitForResponseAsync(() => Button("Clear").ClickAsync(), "**/admin/trace*");
        await Should.ThrowAsync<Amazon.S3.AmazonS3Exception>(() => ReadAsync("later"));
        await Row($"{Bucket}/later").WaitForAsync();
        (await Row(Bucket).CountAsync()).ShouldBe(1);
    }

    [Fact]
    public async Task Five_errors_with_long_reasons_fit_on_the_screen()
    {
        using var client = new HttpClient { BaseAddress = new Uri(S3.Config.ServiceURL) };
        for (var i = 0; i < 5; i++)
        {
            var path = new Uri($"{Bucket}/{new string('k', 500)}", UriKind.Relative);
            using var denied = await client.GetAsync(path, Token);
        }

        await SignInAsync("#/activity");
        await FilterByBucketAsync(Bucket);

        await Assertions
            .Expect(Row("AccessDenied").Nth(4))
            .ToBeInViewportAsync(new() { Ratio = 1, Timeout = (float)TestTimeout.Limit.TotalMilliseconds });
        (await Page.Locator("main").EvaluateAsync<int>("main => main.scrollTop + scrollY")).ShouldBe(0);
    }

    [Fact]
    public async Task Successes_do_not_displace_an_error_and_a_server_without_history_is_named()
    {
        const string Request =
            """{"type":"request","server":"a","method":"GET","bytes_in":0,"bytes_out":0,"duration_ms":1,""";
        string[] lines =
        [
            """{"type":"notice","server":"a","event":"watching","count":1}""",
            Request + """ "time":"2026-01-02T03:04:05Z","status":403,"earlier":true}""",
            .. Enumerable.Repeat(Request + """ "time":"2026-01-02T03:04:06Z","status":200}""", 2500),
            "",
        ];

        // A routed response would end at once, and the page forgets the servers when its stream ends.
        await Page.AddInitScriptAsync(
            $$"""
            const send = fetch, text = new TextEncoder().encode({{JsonSerializer.Serialize(string.Join('\n', lines))}});
            window.fetch = async (url, options) =>
              String(url).includes('/admin/trace') ? new Response(new ReadableStream({ start: body => body.enqueue(text) })) : send(url, options);
            """
        );
        await SignInAsync("#/activity");

        await Page.GetByText("Showing 201 of 2,501 requests").WaitForAsync();
        (await Row("403").CountAsync()).ShouldBe(1);
    }

    [Fact]
    public async Task Signing_out_closes_an_idle_stream()
    {
        var opened = Page.WaitForResponseAsync("**/admin/trace*");
        await SignInAsync("#/activity");
        (await opened).Status.ShouldBe(200);
        await Page.EvaluateAsync("window.isWatching = true");

        await Button("Account").ClickAsync();
        await Page.GetByRole(AriaRole.Menuitem, new() { Name = "Sign out" }).ClickAsync();

        // The browser closes the connections of a document that it unloads.
        await Button("Sign in").WaitForAsync();
        (await Page.EvaluateAsync<bool>("'isWatching' in window")).ShouldBeFalse();
    }

    [Fact]
    public async Task Lost_entries_and_a_revocation_are_shown_and_the_list_is_bounded()
    {
        const string Request =
            """{"type":"request","time":"2026-01-02T03:04:05Z","server":"a","method":"GET","status":200,"bytes_in":0,"bytes_out":0,"duration_ms":1}""";
        string[] lines =
        [
            """{"type":"notice","server":"a","event":"dropped","count":12}""",
            .. Enumerable.Repeat(Request, 500),
            "",
        ];
        var calls = 0;
        await Page.RouteAsync("**/admin/trace*", route =>
            route.FulfillAsync(calls++ == 0 ? new() { Body = string.Join('\n', lines) } : new() { Status = 403 })
        );

        await SignInAsync("#/activity");

        await Page.GetByText("Showing 200 of 500 requests").WaitForAsync();
        (await Page.Locator("tbody tr").CountAsync()).ShouldBe(200);
        await Page.GetByRole(AriaRole.Status).GetByText("12 requests arrived too fast").WaitForAsync();
        await Page.GetByText("The server no longer accepts your credentials.").WaitForAsync();
    }

    private Task<IResponse> FilterByBucketAsync(string bucket) =>
        Page.RunAndWaitForResponseAsync(
            async () =>
            {
                await Page.GetByLabel("Bucket", new() { Exact = true }).FillAsync(bucket);
                await Page.Keyboard.PressAsync("Enter");
            },
            response => response.Url.Contains("bucket=" + bucket, StringComparison.Ordinal)
        );
}

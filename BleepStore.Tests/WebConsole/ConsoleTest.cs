using System.Collections.Concurrent;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Processes;
using Deque.AxeCore.Commons;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>
/// A browser test with a fresh context and its own bucket. The test fails if the page reports an error,
/// so content security policy violations fail the test that caused them.
/// </summary>
/// <param name="bed">Server and browser.</param>
public abstract class ConsoleTest(ConsoleFixture bed) : IAsyncLifetime
{
    private readonly ConcurrentQueue<string> _errors = new();
    private IBrowserContext? _context;

    /// <summary>The tab that the test looks at.</summary>
    protected IPage Page { get; set; } = null!;

    /// <summary>A client with the root credential.</summary>
    protected AmazonS3Client S3 { get; private set; } = null!;

    /// <summary>The test's existing bucket.</summary>
    protected string Bucket { get; } = "test-" + TestContext.Current.Test!.UniqueID[..15];

    /// <summary>The console's address.</summary>
    protected Uri Console { get; set; } = null!;

    protected static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Substrings of the page errors that the test expects.</summary>
    protected ISet<string> Expected { get; } = new HashSet<string>(StringComparer.Ordinal);

    public async ValueTask InitializeAsync()
    {
        var browser = await bed.GetBrowserAsync();
        Console = (await bed.GetServerAsync()).Console;
        S3 = await bed.CreateClientAsync();
        await S3.PutBucketAsync(Bucket, Token);
        _context = await browser.NewContextAsync(ContextOptions);
        _context.SetDefaultTimeout((float)TestTimeout.Limit.TotalMilliseconds);
        await OpenTabAsync();
    }

    /// <summary>Opens another tab, optionally at a page of the console, and makes it the test's <see cref="Page"/>.</summary>
    protected async Task<IPage> OpenTabAsync(string? hash = null)
    {
        Page = await _context!.NewPageAsync();
        Page.PageError += (_, error) => _errors.Enqueue(error);
        Page.Console += (_, message) =>
        {
            // The browser also logs failed requests that the page handles.
            if (
                message.Type == "error"
                && !message.Text.StartsWith("Failed to load resource", StringComparison.Ordinal)
            )
            {
                _errors.Enqueue(message.Text);
            }
        };
        if (hash is not null)
            await Page.GotoAsync($"{Console}console/{hash}");
        return Page;
    }

    public async ValueTask DisposeAsync()
    {
        var errors = _errors.Where(error => !Expected.Any(error.Contains)).ToArray();
        if (
            Page is not null
            && TestContext.Current.TestState?.Result == TestResult.Failed
            && Environment.GetEnvironmentVariable("BLEEPSTORE_SCREENSHOTS") is { } folder
        )
        {
            await ShowAsync(folder, $"failed-{TestContext.Current.TestMethod?.MethodName}");
        }

        if (_context is not null)
            await _context.DisposeAsync();
        S3?.Dispose();
        GC.SuppressFinalize(this);
        errors.ShouldBeEmpty();
    }

    /// <summary>The browser context options: an English desktop browser.</summary>
    protected virtual BrowserNewContextOptions ContextOptions =>
        new()
        {
            Locale = "en-GB",
            TimezoneId = "UTC",
            ViewportSize = new() { Width = 1280, Height = 800 },
        };

    /// <summary>Signs in as the root credential, or with another key, and goes to a page of the console.</summary>
    protected async Task SignInAsync(
        string hash = "",
        string accessKey = ServerProcess.AccessKey,
        string secret = ServerProcess.SecretKey
    )
    {
        await Page.GotoAsync($"{Console}console/{hash}");
        await Page.GetByLabel("Access key").FillAsync(accessKey);
        await Page.GetByLabel("Secret key").FillAsync(secret);
        await Page.GetByRole(AriaRole.Button, new() { Name = "Sign in" }).ClickAsync();
        await Page.GetByRole(AriaRole.Navigation, new() { Name = "Main" }).WaitForAsync();
    }

    protected async Task SignOutAsync()
    {
        await Button("Account").ClickAsync();
        await Page.GetByRole(AriaRole.Menuitem, new() { Name = "Sign out" }).ClickAsync();
        await Page.GetByLabel("Secret key").WaitForAsync();
    }

    /// <summary>Signs in and opens the test's bucket or a folder in it.</summary>
    protected Task OpenBucketAsync(string prefix = "") => SignInAsync($"#/buckets/{Bucket}/objects/{prefix}");

    protected Task PutAsync(string key, string body = "text", string type = "text/plain") =>
        S3.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = Bucket,
                Key = key,
                ContentBody = body,
                ContentType = type,
            },
            Token
        );

    protected Task EnableVersioningAsync() =>
        S3.PutBucketVersioningAsync(
            new()
            {
                BucketName = Bucket,
                VersioningConfig = new() { Status = VersionStatus.Enabled },
            },
            Token
        );

    // The SDK would normalize some keys.
    protected async Task PutRawAsync(string key, string body = "content")
    {
        var endpoint = new Uri(S3.Config.ServiceURL);
        var path = string.Join('/', key.Split('/').Select(Uri.EscapeDataString));
        var request = new TestRequest("PUT", $"/{Bucket}/{path}", endpoint.Authority).WithBody(body);
        new TestSigner(ServerProcess.AccessKey, ServerProcess.SecretKey).SignHeader(
            request,
            TimeProvider.System.GetUtcNow()
        );
        (await RawConnection.SendAsync(endpoint, request, Token)).Status.ShouldBe(200, path);
    }

    protected async Task<string> ReadAsync(string key)
    {
        using var found = await S3.GetObjectAsync(Bucket, key, Token);
        using var reader = new StreamReader(found.ResponseStream);
        return await reader.ReadToEndAsync(Token);
    }

    protected async Task<string[]> KeysAsync() =>
        [
            .. (
                (await S3.ListObjectsV2Async(new ListObjectsV2Request { BucketName = Bucket }, Token)).S3Objects ?? []
            ).Select(found => found.Key),
        ];

    protected ILocator Button(string name, bool exact = true) =>
        Page.GetByRole(AriaRole.Button, new() { Name = name, Exact = exact });

    protected ILocator Link(string name) => Page.GetByRole(AriaRole.Link, new() { Name = name, Exact = true });

    protected ILocator Dialog => Page.GetByRole(AriaRole.Dialog);

    /// <summary>The row of a list that holds this text.</summary>
    protected ILocator Row(string text) => Page.GetByRole(AriaRole.Row).Filter(new() { HasText = text });

    /// <summary>The test's bucket in the bucket list, which also contains those of all other tests.</summary>
    protected async Task<ILocator> FindBucketAsync()
    {
        // The list renders only the rows in view.
        await Page.GetByLabel("Find buckets").FillAsync(Bucket[5..]);
        var link = Page.GetByRole(AriaRole.Link, new() { Name = Bucket, Exact = true });
        await link.WaitForAsync();
        return link;
    }

    /// <summary>Finds accessibility problems: all axe rules in the light theme, contrast in the dark theme, and horizontal overflow.</summary>
    protected async Task<IReadOnlyCollection<string>> FindBarriersAsync(string page)
    {
        if (!await Page.EvaluateAsync<bool>("'axe' in window"))
            await Page.EvaluateAsync(new BundledAxeScriptProvider().GetScript());
        var barriers = new List<string>();
        foreach (
            var (scheme, options) in new[]
            {
                (ColorScheme.Dark, "{ runOnly: ['color-contrast'] }"),
                (ColorScheme.Light, "{}"),
            }
        )
        {
            await Page.EmulateMediaAsync(new() { ColorScheme = scheme, ReducedMotion = ReducedMotion.Reduce });
            barriers.AddRange(
                await Page.EvaluateAsync<string[]>(
                    $$"""() => axe.run(document, {{options}}).then(all => all.violations.flatMap(rule => rule.nodes.map(node => `{{page}}, {{scheme}}: ${rule.id}: ${node.html}`)))"""
                )
            );
        }

        if (
            await Page.EvaluateAsync<bool>(
                "[document.documentElement, document.querySelector('main')].some(part => part && part.scrollWidth > part.clientWidth)"
            )
        )
        {
            barriers.Add($"{page}: wider than the screen");
        }

        return barriers;
    }

    /// <summary>Checks the page's accessibility, and saves a screenshot if <c>BLEEPSTORE_SCREENSHOTS</c> is set.</summary>
    protected async Task CheckPageAsync(string name)
    {
        (await FindBarriersAsync(name)).ShouldBeEmpty();
        if (Environment.GetEnvironmentVariable("BLEEPSTORE_SCREENSHOTS") is { } folder)
            await ShowAsync(folder, name);
    }

    protected async Task ChooseAsync(string item, string action)
    {
        await Button($"Actions for {item}").ClickAsync();
        await Page.GetByRole(AriaRole.Menuitem, new() { Name = action, Exact = true }).ClickAsync();
    }

    /// <summary>Saves a screenshot of the page.</summary>
    protected Task ShowAsync(string folder, string name) =>
        Page.ScreenshotAsync(new() { Path = Path.Combine(folder, name + ".png") });
}

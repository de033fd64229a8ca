using System.Net;
using Amazon.S3;
using BleepStore.Aspire.Client;
using BleepStore.S3.Rules.Policies;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.WebConsole;
using Microsoft.Playwright;

[assembly: AssemblyFixture(typeof(ConsoleFixture))]

namespace BleepStore.Tests.WebConsole;

/// <summary>One server and one browser for all console tests, started on first use.</summary>
public sealed class ConsoleFixture : IAsyncDisposable
{
    private const string Chromium = "/usr/bin/chromium-headless-shell";

    /// <summary>A user who can only read the test buckets and cannot list buckets.</summary>
    public const string Reader = "reader";

    /// <summary>Its secret.</summary>
    public const string ReaderSecret = "secret-of-reader";

    /// <summary>A user with the permissions of a write key for the test buckets.</summary>
    public const string Writer = "writer";

    /// <summary>Its secret.</summary>
    public const string WriterSecret = "secret-of-writer";

    /// <summary>A notification target that rejects every event.</summary>
    public const string Closed = "closed";

    /// <summary>A name for the loopback address at which pages are not secure contexts.</summary>
    public const string InsecureHost = "console.test";

    /// <summary>The collection of the tests that copy or paste. All contexts of the browser share one clipboard.</summary>
    public const string Clipboard = "Clipboard";

    private ServerProcessOptions Options =>
        new()
        {
            Environment = new Dictionary<string, string?>
            {
                ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "0",
                // Some tests sign in under the insecure host name.
                ["BLEEPSTORE__AUTH__ALLOW_DEFAULT_CREDENTIALS"] = "true",
                ["BLEEPSTORE__QUEUE__TARGETS__0__NAME"] = Closed,
                ["BLEEPSTORE__QUEUE__TARGETS__0__TYPE"] = "webhook",
                ["BLEEPSTORE__QUEUE__TARGETS__0__URL"] = _rejectingWebhook.Prefixes.Single(),
                ["BLEEPSTORE__QUEUE__TARGETS__0__ALLOW_PRIVATE"] = "true",
                ["BLEEPSTORE__QUEUE__MAX_ATTEMPTS"] = "1",
                ["BLEEPSTORE__AUTH__USERS__0__ACCESS_KEY"] = Reader,
                ["BLEEPSTORE__AUTH__USERS__0__SECRET_KEY"] = ReaderSecret,
                ["BLEEPSTORE__AUTH__USERS__0__ACCOUNT"] = ServerProcess.AccessKey,
                ["BLEEPSTORE__AUTH__USERS__0__POLICIES__0"] =
                    """{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["s3:GetObject","s3:ListBucket"],"Resource":"arn:aws:s3:::test-*"}]}""",
                ["BLEEPSTORE__AUTH__USERS__1__ACCESS_KEY"] = Writer,
                ["BLEEPSTORE__AUTH__USERS__1__SECRET_KEY"] = WriterSecret,
                ["BLEEPSTORE__AUTH__USERS__1__ACCOUNT"] = ServerProcess.AccessKey,
                ["BLEEPSTORE__AUTH__USERS__1__POLICIES__0"] =
                    $$"""{"Version":"2012-10-17","Statement":[{{string.Join(',', BucketKeyPolicy.CreateStatements(["test-*"], writes: true))}}]}""",
            },
        };

    private readonly SemaphoreSlim _startLock = new(1);
    private readonly HttpListener _rejectingWebhook = new();
    private ServerProcess? _server;
    private IPlaywright? _playwright;
    private IBrowser? _browser;

    /// <summary>The server's addresses.</summary>
    public async Task<(Uri S3, Uri Console)> GetServerAsync()
    {
        await _startLock.WaitAsync(TestContext.Current.CancellationToken);
        try
        {
            if (_server is null)
            {
                _rejectingWebhook.Prefixes.Add($"http://127.0.0.1:{TestPorts.Allocate()}/");
                _rejectingWebhook.Start();
                _ = RefuseAsync();
                _server = await ServerProcess.StartAsync(Options, TestContext.Current.CancellationToken);
            }

            return (_server.S3Url, _server.AdminUrl!);
        }
        finally
        {
            _startLock.Release();
        }
    }

    /// <summary>A browser; the test is skipped where there is none.</summary>
    public async Task<IBrowser> GetBrowserAsync()
    {
        if (!File.Exists(Chromium))
            TestRequirement.Missing($"{Chromium} was not found. Install the chromium-headless-shell package.");
        await _startLock.WaitAsync(TestContext.Current.CancellationToken);
        try
        {
            _playwright ??= await Playwright.CreateAsync();
            return _browser ??= await _playwright.Chromium.LaunchAsync(
                new()
                {
                    ExecutablePath = Chromium,
                    // Chromium's sandbox is unavailable to root.
                    ChromiumSandbox = !Environment.IsPrivilegedProcess,
                    Args =
                    [
                        "--disable-gpu",
                        "--disable-quic",
                        "--disable-dev-shm-usage",
                        "--no-proxy-server",
                        $"--host-resolver-rules=MAP {InsecureHost} 127.0.0.1",
                    ],
                }
            );
        }
        finally
        {
            _startLock.Release();
        }
    }

    /// <summary>A client for setting up and verifying state outside the console.</summary>
    public async Task<AmazonS3Client> CreateClientAsync() =>
        new EndpointS3Client(
            ServerProcess.AccessKey,
            ServerProcess.SecretKey,
            new EndpointS3Config((await GetServerAsync()).S3, ServerProcess.Region)
        );

    private async Task RefuseAsync()
    {
        while (_rejectingWebhook.IsListening)
        {
            try
            {
                var request = await _rejectingWebhook.GetContextAsync();
                request.Response.StatusCode = (int)HttpStatusCode.BadRequest;
                request.Response.Close();
            }
            catch (Exception e) when (e is HttpListenerException or ObjectDisposedException)
            {
                return;
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        _rejectingWebhook.Close();
        if (_browser is not null)
            await _browser.DisposeAsync();
        _playwright?.Dispose();
        if (_server is not null)
            await _server.DisposeAsync();
        _startLock.Dispose();
    }
}

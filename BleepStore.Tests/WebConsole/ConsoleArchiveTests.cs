using System.Globalization;
using System.IO.Compression;
using System.Text;
using System.Text.Json;
using BleepStore.Provisioning.Store;
using BleepStore.S3.Pipeline;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Storage;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;
using BleepStore.WebConsole;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.WebConsole;

/// <summary>Each file of a ZIP download is an ordinary GetObject request, and the form is limited.</summary>
public sealed class ConsoleArchiveTests
{
    private const string Skipped = "Not in this archive.txt";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Each_read_is_logged_with_its_key_status_and_size()
    {
        await using var server = await TestServer.StartAsync();
        var ann = await PrepareAsync(server);

        var files = Unzip(await PostAsync(server, ann, Form("a", "missing", "b", "a")));

        files.ShouldBe(
            new Dictionary<string, string>
            {
                ["a"] = "data",
                ["b"] = "data",
                [Skipped] = "missing: Access Denied\n",
            }
        );
        await server.Log.WaitForAsync(
            $"access_key=\"{ann.AccessKey}\" method=GET operation=GetObject bucket=\"files\" key=\"b\" status=200 error=- bytes_in=0 bytes_out=4"
        );
        await server.Log.WaitForAsync("operation=GetObject bucket=\"files\" key=\"missing\" status=403");
        await TestTimeout.UntilAsync(() => server.Services.GetRequiredService<MemoryBudget>().ReservedBytes == 0);
    }

    [Fact]
    public async Task A_large_file_that_cannot_be_opened_is_listed_as_skipped()
    {
        GatedStorage? storage = null;
        await using var server = await TestServer.StartAsync(options =>
            options.ConfigureServices = services =>
                services.AddSingleton<IObjectStorage>(provider =>
                    storage = new GatedStorage(provider.GetRequiredService<OpenedStore>().Storage)
                )
        );
        var ann = await PrepareAsync(server);
        var large = new string('x', 100_000);
        await new QueryClient(server).S3Async("PUT", "/files/a", large);
        Unzip(await PostAsync(server, ann, Form("a")))["a"].ShouldBe(large);
        storage.ShouldNotBeNull().Failure = new StorageUnavailableException("The disk is offline.");

        var files = Unzip(await PostAsync(server, ann, Form("a")));

        files.Keys.ShouldBe([Skipped]);
        files[Skipped].ShouldStartWith("a: The storage backend is unavailable.");
    }

    [Theory]
    [InlineData("DeleteAccessKey")]
    [InlineData("DeleteUserPolicy")]
    public async Task A_revocation_applies_to_the_next_file(string action)
    {
        using var gate = new Gate();
        await using var server = await TestServer.StartAsync(options =>
            options.ConfigureServices = services => services.AddSingleton<IRequestObserver>(gate)
        );
        var ann = await PrepareAsync(server);
        using var connection = await RawConnection.OpenAsync(server.AdminEndpoint!, Token);
        await connection.WriteAsync(Sign(server, ann, Form("a", "b")).ToBytes(), Token);
        await gate.Reached.Task.WaitAsync(TestTimeout.Limit, Token);

        (
            await new QueryClient(server).IamAsync(
                action,
                ("UserName", "ann"),
                action == "DeleteAccessKey" ? ("AccessKeyId", ann.AccessKey) : ("PolicyName", "p")
            )
        ).Ok();
        gate.Open.Set();

        await server.Log.WaitForAsync("operation=GetObject bucket=\"files\" key=\"b\" status=403");
        if (action == "DeleteAccessKey")
        {
            (await connection.ReadToEndAsync(Token))
                .AsSpan()
                .IndexOf("PK\u0005\u0006"u8)
                .ShouldBe(-1, "a partial archive must not have a central directory");
        }
        else
        {
            Unzip(await connection.ReadResponseAsync("POST", Token)).Keys.ShouldBe(["a", Skipped]);
        }
    }

    // The rate limiter refills on the system clock.
    [Fact]
    [Part(Parts.Slow)]
    public async Task A_rate_limit_slows_the_download_without_dropping_files()
    {
        await using var server = await TestServer.StartAsync(options =>
            options.Set("limits.requests_per_second", "10")
        );
        var ann = await PrepareAsync(server);

        var files = Unzip(await PostAsync(server, ann, Form([.. Numbers(29), "a"])));

        await server.Log.WaitForAsync("status=503 error=SlowDown");
        files["a"].ShouldBe("data");
        files[Skipped]
            .Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .ShouldAllBe(line => line.EndsWith("Access Denied"));
    }

    [Fact]
    public async Task A_list_that_exceeds_the_memory_budget_is_rejected()
    {
        await using var server = await TestServer.StartAsync(options => options.Set("limits.request_memory", "32MiB"));

        var response = await PostAsync(server, await PrepareAsync(server), Form(Numbers(20_000)));

        (response.Status, response.Text).ShouldBe(
            (400, "The list of files is too large for this server's memory. Select fewer folders.")
        );
    }

    [Fact]
    public void The_file_limit_is_exact()
    {
        ArchiveForm
            .Parse(Encoding.UTF8.GetBytes(Form(Numbers(ArchiveForm.MaxFiles))))
            .Keys.Count.ShouldBe(ArchiveForm.MaxFiles);
        Should
            .Throw<S3Exception>(() =>
                ArchiveForm.Parse(Encoding.UTF8.GetBytes(Form(Numbers(ArchiveForm.MaxFiles + 1))))
            )
            .Error.Message.ShouldContain("200,000");
    }

    [Theory]
    [InlineData("name=a")]
    [InlineData("keys=[1]")]
    [InlineData("keys=[\"\"]")]
    [InlineData("keys=[\"a\"")]
    [InlineData("keys=[\"a\"]x")]
    [InlineData("keys=[\"\\ud800\"]")]
    [InlineData("keys=[]&a&b&c&d&e&f&g&h")]
    public void A_malformed_form_is_rejected(string form) =>
        Should.Throw<S3Exception>(() => ArchiveForm.Parse(Encoding.UTF8.GetBytes(form))).Error.Status.ShouldBe(400);

    [Fact]
    public void Form_values_are_decoded()
    {
        var form = ArchiveForm.Parse("prefix=a+b%2F&keys=%5B%22a+b%2F%C3%A9%26%2B%22%5D&name=100%"u8.ToArray());

        (form.Name, form.Prefix, form.Keys.Single()).ShouldBe(("100%", "a b/", "a b/é&+"));
    }

    private static string[] Numbers(int count) =>
        [.. Enumerable.Range(0, count).Select(number => number.ToString(CultureInfo.InvariantCulture))];

    private static string Form(params string[] keys) => "name=all.zip&prefix=&keys=" + JsonSerializer.Serialize(keys);

    private static async Task<(string AccessKey, string Secret)> PrepareAsync(TestServer server)
    {
        var root = new QueryClient(server);
        await root.S3Async("PUT", "/files");
        await root.S3Async("PUT", "/files/a", "data");
        await root.S3Async("PUT", "/files/b", "data");
        var keys = await root.CreateUserWithKeyAsync("ann");
        (
            await root.IamAsync(
                "PutUserPolicy",
                ("UserName", "ann"),
                ("PolicyName", "p"),
                ("PolicyDocument", QueryClient.Allow("s3:GetObject"))
            )
        ).Ok();
        return keys;
    }

    private static TestRequest Sign(TestServer server, (string AccessKey, string Secret) keys, string form)
    {
        var request = new TestRequest("POST", "/console/archive?bucket=files", server.AdminEndpoint!.Authority)
            .With("Content-Type", "application/x-www-form-urlencoded")
            .WithBody(form);
        new TestSigner(keys.AccessKey, keys.Secret).SignHeader(request, TimeProvider.System.GetUtcNow());
        return request;
    }

    private static Task<RawResponse> PostAsync(
        TestServer server,
        (string AccessKey, string Secret) keys,
        string form
    ) => RawConnection.SendAsync(server.AdminEndpoint!, Sign(server, keys, form), Token);

    private static Dictionary<string, string> Unzip(RawResponse response)
    {
        response.Status.ShouldBe(200, response.Text);
        using var archive = new ZipArchive(new MemoryStream(response.Body));
        return archive.Entries.ToDictionary(
            entry => entry.FullName,
            entry =>
            {
                using var reader = new StreamReader(entry.Open());
                return reader.ReadToEnd();
            }
        );
    }

    /// <summary>Pauses a download after its first file.</summary>
    private sealed class Gate : IRequestObserver, IDisposable
    {
        public TaskCompletionSource Reached { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ManualResetEventSlim Open { get; } = new();

        public void Completed(in RequestSummary summary)
        {
            if (summary.Operation == "GetObject" && Reached.TrySetResult())
            {
                Open.Wait(TestTimeout.Limit, CancellationToken.None);
            }
        }

        public void Dispose() => Open.Dispose();
    }
}

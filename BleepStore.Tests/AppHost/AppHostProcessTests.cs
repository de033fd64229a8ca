using Amazon.S3;
using BleepStore.Aspire.Client;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.AppHost;

/// <summary>The AppHost as a user starts it.</summary>
[Part(Parts.Processes)]
public sealed class AppHostProcessTests
{
    [Fact]
    [Part(Parts.Lengthy)]
    public async Task The_users_own_secret_reaches_the_server_and_SIGKILL_leaves_nothing_running()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Requires Linux to find leftover processes in /proc.");
        var data = Directory.CreateTempSubdirectory("bleepstore-apphost-");
        try
        {
            var variables = new Dictionary<string, string> { ["BLEEPSTORE__AUTH__SECRET_KEY"] = "a-secret-of-my-own" };
            using var run = AppHostRun.Start(
                variables,
                "--no-dashboard",
                "--s3:port",
                "0",
                "--admin:port",
                "0",
                "--data:directory",
                data.FullName
            );
            var endpoint = await EndpointAsync(run);
            await ListBucketsAsync(endpoint, "a-secret-of-my-own");
            (
                await Should.ThrowAsync<AmazonS3Exception>(() => ListBucketsAsync(endpoint, "bleepstore-secret"))
            ).ErrorCode.ShouldBe("SignatureDoesNotMatch");

            run.Signal(ProcessSignal.Kill);
            await run.ExitedAsync();
            await run.NothingIsLeftAsync();
        }
        finally
        {
            data.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task The_default_command_prints_its_links_and_its_dashboard_requires_the_printed_token()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Requires Linux to find leftover processes in /proc.");
        var cancellationToken = TestContext.Current.CancellationToken;
        using var data = new TemporaryDirectory();
        var telemetry = $"http://localhost:{TestPorts.Allocate()}";
        using var run = AppHostRun.Start(
            new Dictionary<string, string> { ["ASPIRE_DASHBOARD_OTLP_HTTP_ENDPOINT_URL"] = telemetry },
            "--s3:port=0",
            "--admin:port=0",
            "--dashboard:port=0",
            "--containers=false",
            $"--data:directory={data.Path}"
        );
        await TestTimeout.UntilAsync(
            () => run.Log.ToString().Contains("More:", StringComparison.Ordinal),
            "the summary"
        );

        var summary = run
            .Log.Lines.TakeLast(6)
            .Select(line => line.Split(':', 2, StringSplitOptions.TrimEntries))
            .ToDictionary(words => words[0], words => words[1]);
        summary.Keys.ShouldBe(["Dashboard", "Console", "S3", "Access key", "Secret key", "More"]);
        summary["Access key"].ShouldBe("bleepstore");
        summary["More"].ShouldEndWith("cluster, stateless, clouds, brokers");
        await ListBucketsAsync(summary["S3"], summary["Secret key"]);

        var login = new Uri(summary["Dashboard"]);
        using var http = new HttpClient();
        using var anonymous = await http.GetAsync(new Uri(login, "/"), cancellationToken);
        anonymous.RequestMessage!.RequestUri!.AbsolutePath.ShouldBe("/login");
        using var signedIn = await http.GetAsync(login, cancellationToken);
        signedIn.RequestMessage!.RequestUri!.AbsolutePath.ShouldBe("/");

        using var sender = new HttpClient();
        using var noSpans = new ByteArrayContent([]) { Headers = { ContentType = new("application/x-protobuf") } };
        using var accepted = await sender.PostAsync(new Uri($"{telemetry}/v1/traces"), noSpans, cancellationToken);
        accepted.EnsureSuccessStatusCode();
    }

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task The_summary_has_the_real_address_and_no_keys_if_a_secret_file_replaces_the_default()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Requires a second loopback address, and /proc.");
        using var data = new TemporaryDirectory();
        await File.WriteAllTextAsync(data.Join("secret"), "a-secret-of-my-own", TestContext.Current.CancellationToken);
        var variables = new Dictionary<string, string>
        {
            ["BLEEPSTORE__AUTH__SECRET_KEY_FILE"] = data.Join("secret"),
            ["BLEEPSTORE__SERVER__HOST"] = "127.0.0.2",
        };
        using var run = AppHostRun.Start(
            variables,
            "--no-dashboard",
            "--s3:port=0",
            "--admin:port=0",
            $"--data:directory={data.Join("data")}"
        );
        await TestTimeout.UntilAsync(
            () => run.Log.ToString().Contains("  S3:  ", StringComparison.Ordinal),
            "the summary"
        );
        var address = run.Log.Lines.Single(line => line.Contains("  S3:  ", StringComparison.Ordinal)).Split(' ')[^1];

        address.ShouldStartWith("http://127.0.0.2:");
        await ListBucketsAsync(address, "a-secret-of-my-own");
        run.Signal(ProcessSignal.Terminate);
        await run.ExitedAsync();
        run.Log.ToString().ShouldNotContain("Secret key:");
        run.Log.ToString().ShouldNotContain("a-secret-of-my-own");
    }

    [Theory]
    [InlineData(
        2,
        "Unknown profile 'big'. Available profiles: embedded, events, gateway, clouds, cluster, sites, full.",
        "--profile",
        "big"
    )]
    public async Task An_unknown_profile_is_rejected_with_a_one_line_error(
        int code,
        string message,
        params string[] arguments
    )
    {
        using var run = AppHostRun.Start([.. arguments, "--s3:port", "0", "--admin:port", "0", "--no-dashboard"]);
        await run.ExitedAsync();
        run.ExitCode.ShouldBe(code);
        run.Log.StandardError.Where(line => line.Length > 0).ShouldBe([message]);
    }

    [Fact]
    public async Task Unrelated_environment_variables_with_common_names_are_ignored()
    {
        var variables = new Dictionary<string, string>
        {
            ["PROFILE"] = "production",
            ["CONTAINERS"] = "web db",
            ["PUBLISHER"] = "Contoso",
            ["OPERATION"] = "publish",
        };

        // The invalid port stops the AppHost after it has read the variables, and only if it is not publishing.
        using var run = AppHostRun.Start(variables, "--s3:port", "many");
        await run.ExitedAsync();

        run.ExitCode.ShouldBe(2);
        run.Log.StandardError.Where(line => line.Length > 0)
            .ShouldBe([
                "Ignoring the environment variable PROFILE, because its value is not valid for --profile.",
                "Ignoring the environment variable CONTAINERS, because its value is not valid for --containers.",
                "Invalid value 'many' for s3:port. Use a port from 0 to 65535.",
            ]);
    }

    [Fact]
    public async Task The_PROFILE_variable_still_selects_a_known_profile()
    {
        using var run = AppHostRun.Start(
            new Dictionary<string, string> { ["PROFILE"] = "gateway" },
            "--publisher",
            "manifest"
        );
        await run.ExitedAsync();
        run.ExitCode.ShouldBe(2);
        run.Log.ToString().ShouldContain("The 'gateway' profile runs locally");
    }

    private static async Task<string> EndpointAsync(AppHostRun run)
    {
        const string mark = "S3 endpoint ";
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        patience.CancelAfter(TestTimeout.Limit);
        while (true)
        {
            if (run.Log.Lines.FirstOrDefault(line => line.Contains(mark, StringComparison.Ordinal)) is { } found)
                return found[(found.IndexOf(mark, StringComparison.Ordinal) + mark.Length)..].Trim();

            patience.Token.IsCancellationRequested.ShouldBeFalse(run.Log.ToString());
            await Task.Delay(100, TestContext.Current.CancellationToken);
        }
    }

    private static async Task ListBucketsAsync(string endpoint, string secret)
    {
        using var s3 = new EndpointS3Client("bleepstore", secret, new EndpointS3Config(new Uri(endpoint), "us-east-1"));
        await s3.ListBucketsAsync(TestContext.Current.CancellationToken);
    }
}

using Amazon.Runtime;
using Amazon.S3;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.AppHost;

/// <summary>The AppHost as a user starts it without a dashboard.</summary>
[Part(Parts.Processes)]
public sealed class AppHostProcessTests
{
    [Fact]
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
        using var s3 = new AmazonS3Client(
            new BasicAWSCredentials("bleepstore", secret),
            new AmazonS3Config { ServiceURL = endpoint, ForcePathStyle = true }
        );
        await s3.ListBucketsAsync(TestContext.Current.CancellationToken);
    }
}

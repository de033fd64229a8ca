using System.IO.Pipes;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using BleepStore.Api.CommandLine;
using BleepStore.Provisioning.Restart;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Provisioning.RootKeys;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Provisioning.Restart;

/// <summary>The result of the restart check reaches the health, the status, the metrics and the command.</summary>
public sealed class RestartCheckTests : IAsyncDisposable
{
    private readonly RestartBed _bed = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _bed.DisposeAsync();

    [Fact]
    public async Task A_confirmed_failure_degrades_the_server_until_it_is_fixed()
    {
        _bed.Configure = options => options.Time = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        await _bed.StartAsync();
        var monitor = _bed.Server.Services.GetRequiredService<RestartMonitor>();
        var http = _bed.Server.CreateHttpClient();
        File.Move(_bed.PathOf("data", "root.key"), _bed.PathOf("moved.key"));

        await _bed.Server.RunJobAsync("restart_check");
        monitor.FindProblem().ShouldBeNull();
        await _bed.Server.RunJobAsync("restart_check");

        var health = JsonNode.Parse(await http.GetStringAsync("/health", Token))!;
        ((string?)health["status"]).ShouldBe("degraded");
        ((string?)health["checks"]!["restart"]!["message"]).ShouldBe(
            "A restart would fail to load the root key. Run 'bleepstore restart check' for the cause."
        );
        (await http.GetAsync("/readyz", Token)).StatusCode.ShouldBe(HttpStatusCode.OK);
        (await http.GetStringAsync("/metrics", Token)).ShouldContain(
            "bleepstore_restart_check_failed{step=\"root_key\"} 1"
        );
        foreach (var command in new[] { "status", "restart check" })
        {
            var (exitCode, output) = await RunAsync(command);
            exitCode.ShouldBe(1, output);
            output.ShouldContain("A restart would fail");
            output.ShouldContain("root.key");
        }

        File.Move(_bed.PathOf("moved.key"), _bed.PathOf("data", "root.key"));
        await _bed.Server.RunJobAsync("restart_check");
        monitor.FindProblem().ShouldBeNull();
        var (code, text) = await RunAsync("restart check");
        code.ShouldBe(0, text);
        text.ShouldStartWith("A restart would succeed.");
    }

    [Fact]
    public async Task The_job_repeats_a_warning_instead_of_reading_an_idle_disk()
    {
        for (var disk = 0; disk < 3; disk++)
        {
            _bed.Edit($"storage.disks.{disk}", Directory.CreateDirectory(_bed.PathOf($"disk{disk}")).FullName);
        }

        _bed.Configure = options =>
        {
            options.Time = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
            options.ConfigureDisks = settings => settings with { StallProbes = int.MaxValue };
        };
        await _bed.StartAsync();
        var monitor = _bed.Server.Services.GetRequiredService<RestartMonitor>();
        var disks = _bed.Server.Services.GetRequiredService<LocalDiskSet>();
        var obstacle = _bed.PathOf("disk0", StorageRoot.NextIdentityFile);
        File.Delete(obstacle);

        // A check that reads the disk sees that the obstacle is gone. Only the work that follows the start may cause such a check.
        await TestTimeout.UntilAsync(async () =>
        {
            Directory.CreateDirectory(obstacle);
            (await _bed.CheckAsync()).Warnings.ShouldHaveSingleItem().ShouldContain("would reject writes");
            Directory.Delete(obstacle);
            for (var probe = 0; probe < 2 * DiskHealth.IdleSeconds; probe++)
            {
                await disks.ProbeAsync();
            }

            await _bed.Server.RunJobAsync("restart_check");
            return monitor.Report is { Warnings.Length: 1 };
        });

        (await _bed.CheckAsync()).Warnings.ShouldBeEmpty();
    }

    [Fact]
    public async Task Without_the_job_only_the_command_reports_a_failure()
    {
        _bed.Settings["observability.restart_check"] = "false";
        await _bed.StartAsync();
        File.Delete(_bed.PathOf("data", "root.key"));

        (await RunAsync("restart check")).ExitCode.ShouldBe(1);
        (await RunAsync("status")).ExitCode.ShouldBe(0);
    }

    [Fact]
    public async Task A_secret_from_a_pipe_is_not_read_again()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "The test needs /dev/fd.");
        await using var writer = new AnonymousPipeServerStream(PipeDirection.Out);
        using var reader = writer.ClientSafePipeHandle;
        _bed.Settings["auth.secret_key_file"] = "/dev/fd/" + writer.GetClientHandleAsString();
        await writer.WriteAsync(Encoding.UTF8.GetBytes(RestartBed.Secret), Token);
        writer.SafePipeHandle.Dispose();
        await _bed.StartAsync();
        _bed.Edit("auth.secret_key_file", _bed.PathOf("secret"));

        var (exitCode, output) = await RunAsync("restart check");

        exitCode.ShouldBe(0, output);
        output.ShouldContain("came from a pipe");
    }

    [Fact]
    public async Task A_KMS_key_that_a_restart_would_lose_is_a_warning()
    {
        _bed.Settings["encryption.kms.keys.0.id"] = "documents";
        _bed.Settings["encryption.kms.keys.0.material"] = Convert.ToBase64String(new byte[32]);
        await _bed.StartAsync();
        (await _bed.CheckAsync()).Warnings.ShouldBeEmpty();

        _bed.Edit("encryption.kms.keys.0.material", Convert.ToBase64String([1, .. new byte[31]]));
        (await _bed.CheckAsync()).Warnings.ShouldHaveSingleItem().ShouldContain("documents has other material");

        _bed.Edit("encryption.kms.", value: null);
        (await _bed.CheckAsync())
            .Warnings.ShouldHaveSingleItem()
            .ShouldContain("documents is no longer in encryption.kms.keys");
    }

    [Fact]
    [Part(Parts.Services)]
    public async Task A_Vault_token_that_ends_soon_is_a_warning()
    {
        await using var vault = await VaultServer.StartAsync("main");
        vault.Configure(_bed.Settings, VaultServer.Root, "main");
        await _bed.StartAsync();
        (await _bed.CheckAsync()).Warnings.ShouldBeEmpty();

        var token = await vault.PostAsync(
            "auth/token/create",
            new() { ["policies"] = new JsonArray("bleepstore"), ["explicit_max_ttl"] = "48h" }
        );
        await File.WriteAllTextAsync(vault.TokenFile, (string)token["auth"]!["client_token"]!, Token);

        foreach (var command in new[] { "restart check", "status" })
        {
            var (exitCode, output) = await RunAsync(command);
            exitCode.ShouldBe(0, output);
            output.ShouldContain("encryption.root_key_service.vault.token_file");
        }

        (await _bed.Server.CreateHttpClient().GetStringAsync("/metrics", Token)).ShouldContain(
            "bleepstore_vault_credential_expiry_timestamp_seconds{setting="
        );
    }

    [Fact]
    [Part(Parts.Cluster)]
    public async Task The_command_asks_every_node_of_a_cluster()
    {
        await using var cluster = new InProcessCluster(count: 3);
        var (first, second, third) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        TestServerOptions? edited = null;
        first.Configure = options => options.HasRestartCheck = true;
        second.Configure = options => (edited = options).HasRestartCheck = true;
        third.Configure = options => options.HasRestartCheck = true;
        await cluster.StartAsync();

        var output = await first.RunSuccessfullyAsync("restart", "check");
        output.ShouldContain("n0: A restart would succeed.");
        output.ShouldContain("n1: A restart would succeed.");
        output.ShouldContain("n2: A restart would succeed.");

        edited!.Set("server.domains", "s3.example.com");
        (await first.RunSuccessfullyAsync("restart", "check")).ShouldContain(
            "n1: A restart would apply: server.domains"
        );

        edited.Set("cluster.secret", "a-mistyped-secret-of-this-test-cluster-0123");
        (var exitCode, output) = await first.RunAsync("restart", "check");
        exitCode.ShouldBe(1, output);
        output.ShouldContain("n1: A restart would fail to load the root key.");
        output.ShouldContain("n1: Next: Restore the key file, the cluster secret");

        edited.Set("cluster.secret", InProcessCluster.Secret);
        await third.StopAsync();
        await TestTimeout.UntilAsync(async () =>
            await first.RunAsync("restart", "check") is (1, var text)
            && text.Contains("n2: The node did not report", StringComparison.Ordinal)
        );
    }

    private async Task<(int ExitCode, string Output)> RunAsync(string command)
    {
        await using var output = new StringWriter();
        string[] arguments =
        [
            .. command.Split(' '),
            "--config",
            _bed.ConfigFile,
            "--url",
            _bed.Server.AdminEndpoint!.AbsoluteUri,
        ];
        return (
            await CommandLineApp.RunAsync(arguments, new Dictionary<string, string>(), output, output),
            output.ToString().Trim()
        );
    }
}

using BleepStore.Maintenance.Integrity;
using BleepStore.Provisioning.Startup;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Storage;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Cluster;

/// <summary>Runs the procedures in docs/operate/cluster.md on a one-node cluster with encrypted objects.</summary>
[Part(Parts.Cluster)]
public sealed class ClusterProcedureTests : IAsyncDisposable
{
    private const string NewSecret = "another-secret-for-this-cluster-0123456789";

    private readonly InProcessCluster _cluster = new(count: 1);
    private int _objects;

    public ClusterProcedureTests() => Node.Settings["encryption.default"] = "sse-s3";

    private TestDeployment Node => _cluster.Nodes[0];

    private IntegrityChecks Checks => Node.Server.Services.GetRequiredService<IntegrityChecks>();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public async Task A_store_converts_to_a_cluster_and_back_twice_without_losing_writes(
        bool hasExternalEtcd,
        bool isGateway
    )
    {
        await using var provider = await TestServer.StartAsync(_ => { });
        if (isGateway)
        {
            await Node.UseProviderAsync(provider);
        }

        await using var etcd = hasExternalEtcd ? await EtcdServer.StartForClusterAsync() : null;
        if (etcd is not null)
        {
            Node.Settings["cluster.etcd.endpoints"] = etcd.Endpoint.ToString();
        }

        await RestartAndWriteAsync(isClustered: false);
        for (var round = 0; round < 2; round++)
        {
            await RestartAndWriteAsync(isClustered: true);
            (await Node.RunAsync("cluster", "to-standalone")).ExitCode.ShouldBe(
                ExitCodes.StoreUnavailable,
                "the server is running"
            );
            await Node.StopAsync();
            await Node.RunSuccessfullyAsync("cluster", "to-standalone");
            await RestartAndWriteAsync(isClustered: false);
        }

        await Node.StopAsync();
        await Node.RunSuccessfullyAsync("check");
    }

    [Theory]
    [InlineData("")]
    [InlineData("This is not a SQLite database.")]
    public async Task An_empty_or_unreadable_database_does_not_replace_the_cluster_metadata(string content)
    {
        await RestartAndWriteAsync(isClustered: true);
        await Node.StopAsync();
        await Node.RunSuccessfullyAsync("cluster", "to-standalone");
        await File.WriteAllTextAsync(Node.Database, content, TestContext.Current.CancellationToken);

        (await Node.RunAsync("cluster", "to-standalone")).ExitCode.ShouldBe(ExitCodes.StoreUnavailable);

        File.Delete(Node.Database);
        await RestartAndWriteAsync(isClustered: true, expectedHealth: "degraded");
    }

    [Fact]
    public async Task An_imported_store_that_has_not_claimed_its_storage_converts_but_stays_degraded()
    {
        await RestartAndWriteAsync(isClustered: true);
        await Node.RunSuccessfullyAsync("meta", "export", _cluster.Scratch, "--include-credentials");
        await Node.StopAsync();
        Directory.Delete(Node.Settings["cluster.data_dir"], recursive: true);
        InProcessCluster.SetClustered(Node, isClustered: false);
        await Node.RunSuccessfullyAsync("meta", "import", _cluster.Scratch);

        await RestartAndWriteAsync(isClustered: true, expectedHealth: "degraded");
        await Node.RunSuccessfullyAsync("storage", "claim");
        await Node.RunSuccessfullyAsync("cluster", "status", "--wait", "--timeout", "60s");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_backup_is_restored_with_the_original_secret_or_an_included_root_key(bool includesKey)
    {
        await RestartAndWriteAsync(isClustered: true);
        var backup = await Node.RunSuccessfullyAsync([
            "backup",
            _cluster.Scratch,
            .. includesKey ? (string[])["--with-root-key"] : [],
        ]);
        backup.Contains("keep a copy of that secret", StringComparison.Ordinal).ShouldBe(!includesKey, backup);
        await Node.StopAsync();
        (await Node.RunAsync("restore", _cluster.Scratch)).Output.ShouldContain("A cluster node already exists");
        Directory.Delete(Node.Home, recursive: true);

        Node.Settings["cluster.secret"] = NewSecret;
        if (!includesKey)
        {
            (await Node.RunAsync("restore", _cluster.Scratch)).Output.ShouldContain("put that secret in FILE");
            Node.Settings["cluster.secret"] = InProcessCluster.Secret;
        }

        await Node.RunSuccessfullyAsync("restore", _cluster.Scratch);
        await RestartAndWriteAsync(isClustered: true);
    }

    [Fact]
    public async Task Changing_the_secret_needs_the_previous_secret_for_one_startup()
    {
        await RestartAndWriteAsync(isClustered: true);
        Node.Settings["cluster.secret"] = NewSecret;
        (await Should.ThrowAsync<CommandException>(Node.StartAsync)).Message.ShouldContain("cluster.previous_secret");

        Node.Settings["cluster.previous_secret"] = InProcessCluster.Secret;
        await RestartAndWriteAsync(isClustered: true);
        Node.Settings.Remove("cluster.previous_secret");
        await RestartAndWriteAsync(isClustered: true);
    }

    [Fact]
    public async Task Add_and_status_warn_while_a_configuration_names_no_peer()
    {
        const string warning = "warning: The configuration of node n0 names no other node";
        await Node.StartAsync();

        (await Node.RunSuccessfullyAsync("cluster", "status", "--wait", "--timeout", "60s")).ShouldNotContain(warning);
        if (await EtcdServer.FindVersionWarningAsync() is { } etcd)
        {
            (await InProcessCluster.GetStatusAsync(Node))["warnings"]!
                .AsArray()
                .Select(entry => (string?)entry)
                .ShouldBe([etcd]);
        }

        (await Node.RunSuccessfullyAsync("cluster", "add", $"127.0.0.1:{TestPorts.Allocate(3)}")).ShouldContain(
            warning
        );
        (await Node.RunSuccessfullyAsync("cluster", "status")).ShouldContain(warning);
    }

    [Fact]
    public async Task An_interrupted_scrub_resumes_after_a_restart_and_its_completion_is_remembered()
    {
        await RestartAndWriteAsync(isClustered: true);
        Node.Server.Services.GetRequiredService<ScrubOptions>().Interval.ShouldBe(TimeSpan.FromDays(30));
        await Node.PutAsync("large", new byte[4 << 20]);
        Checks.TryStartScrub(bytesPerSecond: 50_000, withChecksums: false, fromStart: true).ShouldNotBeNull();
        await TestTimeout.UntilAsync(() => Checks.ScrubbedUpTo is not null);

        await Node.StartAsync();
        await TestTimeout.UntilAsync(() => Checks.Scrub.Run is { State: CheckState.Done });
        Checks.Scrub.Run!.GetTotals().Blobs.ShouldBe(1);
        var completed = Checks.LastScrubbed.ShouldNotBeNull();

        await Node.StartAsync();
        Checks.LastScrubbed.ShouldBe(completed);
    }

    private async Task RestartAndWriteAsync(bool isClustered, string expectedHealth = "ok")
    {
        InProcessCluster.SetClustered(Node, isClustered);
        await Node.StartAsync();
        (await Node.GetHealthAsync()).ShouldBe(expectedHealth);
        await Node.PutAsync($"key{_objects}", TestBytes.Make(10_000 + _objects++));
        for (var index = 0; index < _objects; index++)
        {
            await Node.ShouldHaveAsync($"key{index}", TestBytes.Make(10_000 + index));
        }
    }
}

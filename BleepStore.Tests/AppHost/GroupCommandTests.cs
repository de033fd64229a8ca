using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using BleepStore.AppHost.Groups;
using BleepStore.AppHost.Services;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.AppHost;

/// <summary>Starts and stops groups of the default graph. <c>FullGraphTests</c> starts all of them.</summary>
[Part(Parts.Processes)]
public sealed class GroupCommandTests
{
    private static readonly string Start = KnownResourceCommands.StartCommand;
    private static readonly string Stop = KnownResourceCommands.StopCommand;

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task The_stateless_group_discards_its_database_and_storage_together_while_another_group_cannot_start()
    {
        if (!Directory.Exists("/usr/lib/postgresql"))
            TestRequirement.Missing("PostgreSQL was not found. Install the postgresql package.");

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        limit.CancelAfter(6 * TestTimeout.Limit);
        using var data = new TemporaryDirectory();
        using var taken = new TcpListener(IPAddress.Loopback, TestPorts.Allocate(23));
        taken.Start();
        var clusterPort = ((IPEndPoint)taken.LocalEndpoint).Port;
        var builder = await TestGraph.CreateDefaultAsync(data, "--containers=false", $"--cluster:port={clusterPort}");
        using var log = new GraphLog(builder.Services);
        await using var graph = await builder.BuildAsync(limit.Token);
        await graph.StartAsync(limit.Token);

        var rejected = await graph.ResourceCommands.ExecuteCommandAsync("cluster", Start, limit.Token);
        rejected.Success.ShouldBeFalse();
        var row = graph.GetSnapshot("cluster");
        row.State!.Text.ShouldBe(GroupRow.Unavailable);
        row.Properties.ShouldHaveSingleItem().Value.ShouldBe(rejected.Message);
        Directory.Exists(data.Join("cluster")).ShouldBeFalse();

        // A stop cancels a start that is in progress, even before the process has a state.
        await CancelStartAsync(graph, KnownResourceStates.Starting, limit.Token);
        await CancelStartAsync(graph, KnownResourceStates.Running, limit.Token);

        // A server's own row starts its dependencies, but not its sibling.
        await graph.RunCommandAsync("gateway", Start, limit.Token);
        graph.GetSnapshot("stateless").State!.Text.ShouldBe(GroupRow.PartlyRunning);
        GetSource(graph, "stateless").ShouldBe("Not ready: gateway-2");
        await TestTimeout.UntilAsync(() => GetSource(graph, "postgres") == "PostgreSQL database");
        await TestTimeout.UntilAsync(() =>
            GetSource(graph, "gateway") == $"Stateless server at {graph.GetEndpoint("gateway", "s3").Authority}"
        );
        graph.GetSnapshot("blobs").IsHidden.ShouldBeTrue();

        // A socket's path would be too long on macOS.
        var postgres = builder.Resources.OfType<ExecutableResource>().Single(process => process.Name == "postgres");
        Directory.GetFiles(postgres.WorkingDirectory, ".s.PGSQL.*").ShouldBeEmpty();

        await StartEmptyAndWriteAsync(graph, limit.Token);

        // The storage loses its objects when it stops, so the database that lists them must not survive.
        ProcessSignal.Send(MemberStates.FindProcessId(graph.GetSnapshot("upstream"))!.Value, ProcessSignal.Kill);
        await graph.ResourceNotifications.WaitForResourceAsync(
            "stateless",
            KnownResourceStates.FailedToStart,
            limit.Token
        );
        GetSource(graph, "stateless").ShouldStartWith("upstream failed");
        await StartEmptyAndWriteAsync(graph, limit.Token);

        using var main = graph.CreateS3Client("bleepstore");
        ((await main.ListBucketsAsync(limit.Token)).Buckets ?? []).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_database_that_is_stopped_while_it_is_created_ends_only_after_its_cleanup()
    {
        if (OperatingSystem.IsWindows() || !Directory.Exists("/usr/lib/postgresql"))
        {
            TestRequirement.Missing("PostgreSQL was not found. Install the postgresql package.");
            return;
        }

        var token = TestContext.Current.CancellationToken;
        using var folder = new TemporaryDirectory();
        const string initdb = """
            #!/bin/sh
            trap 'touch "${0%/*}/cleaned"; exit 1' TERM
            touch "${0%/*}/started"
            while [ -e "$0" ]; do sleep 0.1; done
            """;
        await File.WriteAllTextAsync(folder.Join("initdb"), initdb, token);
        File.SetUnixFileMode(
            folder.Join("initdb"),
            UnixFileMode.UserRead | UnixFileMode.UserExecute | UnixFileMode.OtherRead | UnixFileMode.OtherExecute
        );
        using var script = Process.Start(
            "/bin/sh",
            ["-c", LocalServices.StartPostgres, "postgres", folder.Path, folder.Path]
        );
        await TestTimeout.UntilAsync(() => File.Exists(folder.Join("started")));

        ProcessSignal.Send(script.Id, ProcessSignal.Terminate);
        await script.WaitForExitAsync(token).WaitAsync(TestTimeout.Limit, token);

        File.Exists(folder.Join("cleaned")).ShouldBeTrue();
    }

    // Returns null while Aspire's own properties would make the dashboard show the command line.
    private static string? GetSource(DistributedApplication graph, string row)
    {
        var properties = graph
            .GetSnapshot(row)
            .Properties.ToDictionary(property => property.Name, property => property.Value);
        return properties.ContainsKey("executable.path")
            ? null
            : (string?)properties.GetValueOrDefault(CustomResourceKnownProperties.Source);
    }

    /// <summary>Stops the group as soon as its database reaches a state.</summary>
    private static async Task CancelStartAsync(
        DistributedApplication graph,
        string state,
        CancellationToken cancellationToken
    )
    {
        var reached = graph.ResourceNotifications.WaitForResourceAsync("postgres", state, cancellationToken);
        var start = graph.ResourceCommands.ExecuteCommandAsync("stateless", Start, cancellationToken);
        await reached;
        await graph.RunCommandAsync("stateless", Stop, cancellationToken);

        (await start).Canceled.ShouldBeTrue();
        graph.GetSnapshot("stateless").State!.Text.ShouldBe(KnownResourceStates.NotStarted);
        MemberStates.HasEnded(graph.GetSnapshot("postgres")).ShouldBeTrue();
    }

    private static async Task StartEmptyAndWriteAsync(DistributedApplication graph, CancellationToken cancellationToken)
    {
        await graph.RunCommandAsync("stateless", Start, cancellationToken);
        graph.GetSnapshot("stateless").State!.Text.ShouldBe(KnownResourceStates.Running);

        using var writer = graph.CreateS3Client("gateway");
        using var reader = graph.CreateS3Client("gateway-2");
        ((await writer.ListBucketsAsync(cancellationToken)).Buckets ?? []).ShouldBeEmpty();
        await writer.PutBucketAsync("photos", cancellationToken);
        await writer.PutSampleAsync("photos", "a");
        await reader.ShouldHaveSampleAsync("photos", "a");
    }
}

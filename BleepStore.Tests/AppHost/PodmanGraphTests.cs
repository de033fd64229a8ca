using System.Collections;
using System.Runtime.InteropServices;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using BleepStore.AppHost.Groups;
using BleepStore.AppHost.Services;
using BleepStore.Events.Kafka;
using BleepStore.Tests.Deployment.Packaging;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Repository;
using BleepStore.Tests.Support.Servers;
using Confluent.Kafka;

namespace BleepStore.Tests.AppHost;

/// <summary>Runs the default graph on a host whose only container runtime is Podman. The images are the stand-ins in <c>StandIns</c>.</summary>
[Collection(nameof(NonParallel))]
[Part(Parts.LongClusters)]
public sealed class PodmanGraphTests
{
    /// <summary>The script that builds the stand-ins.</summary>
    internal const string BuildScript = "BleepStore.Tests/AppHost/StandIns/build.sh";

    private const string InHostVariable = "BLEEPSTORE_TEST_IN_PODMAN_HOST";

    private static readonly string[][] Stores =
    [
        ["bleepstore"],
        ["node-1", "node-2", "node-3"],
        ["gateway", "gateway-2"],
        ["cloud"],
        ["cloud-azure"],
        ["cloud-google"],
    ];

    private static string DotnetRoot => Path.GetFullPath("../../..", RuntimeEnvironment.GetRuntimeDirectory());

    [Fact]
    public async Task Every_group_runs_in_containers_and_leaves_only_the_volumes_of_the_cluster()
    {
        // Published ports exist only in the host's network namespace, so the test runs itself again there.
        if (Environment.GetEnvironmentVariable(InHostVariable) is not null)
        {
            await UseEveryGroupAsync();
            return;
        }

        // The members of etcd find each other by name, which needs netavark's DNS server.
        await using var host = new PodmanHost { NetworkBackend = "netavark", Mounts = FindPrograms() };
        await host.StartAsync();
        await host.RunAsync("bash", RepositoryFiles.Absolute(BuildScript));

        var run = await host.TryRunAsync(CreateCommand(host));

        TestContext.Current.TestOutputHelper!.WriteLine(run.StandardOutput + run.StandardError);
        run.ExitCode.ShouldBe(0);
        (await host.RunAsync("podman", "ps", "--all", "--format", "{{.Names}}")).ShouldBeEmpty();
        (await host.RunAsync("podman", "network", "ls", "--format", "{{.Name}}")).ShouldBe("podman");

        // The cluster's commit log must outlive the containers. The volumes that the images declare must not.
        var volumes = await host.RunAsync("podman", "volume", "ls", "--format", "{{.Mountpoint}}");
        volumes
            .Split('\n')
            .Select(path => Directory.Exists(Path.Join(path, "etcd/member/wal")))
            .ShouldBe([true, true, true], volumes);
    }

    private static async Task UseEveryGroupAsync()
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        limit.CancelAfter(5 * TestTimeout.Limit);
        using var data = new TemporaryDirectory();
        var builder = await TestGraph.CreateDefaultAsync(data);
        using var log = new GraphLog(builder.Services);
        await using var graph = await builder.BuildAsync(limit.Token);
        await graph.StartAsync(limit.Token);
        await graph.ResourceNotifications.WaitForResourceHealthyAsync("bleepstore", limit.Token);

        await graph.RunCommandAsync("bleepstore", StartAllCommand.Name, limit.Token);

        builder
            .Resources.OfType<ContainerResource>()
            .Count(container => graph.GetSnapshot(container.Name).State?.Text == KnownResourceStates.Running)
            .ShouldBe(13);
        string[] servers = [.. Stores.SelectMany(store => store)];
        await Task.WhenAll(
            Stores.Select(store => FullGraphTests.WriteThroughEachServerAsync(graph, store, limit.Token, "kafka"))
        );
        await FullGraphTests.WaitForEventsAsync(graph, servers, limit.Token);
        await WaitForKafkaEventsAsync(graph, servers, limit.Token);
        await FullGraphTests.FailOverAsync(graph, limit.Token);
    }

    private static async Task WaitForKafkaEventsAsync(
        DistributedApplication graph,
        string[] keys,
        CancellationToken cancellationToken
    )
    {
        NativeLibraries.Register();
        var settings = new ConsumerConfig
        {
            BootstrapServers = await graph.GetConnectionStringAsync("kafka", cancellationToken),
            GroupId = "test",
            AutoOffsetReset = AutoOffsetReset.Earliest,
            AllowAutoCreateTopics = true,
        };
        using var consumer = new ConsumerBuilder<Ignore, string>(settings).Build();
        consumer.Subscribe("bleepstore-events");
        var missing = new HashSet<string?>(keys, StringComparer.Ordinal);
        await TestTimeout.UntilAsync(
            () =>
            {
                while (consumer.Consume(TimeSpan.Zero) is { } record)
                    missing.Remove(FullGraphTests.FindKey(record.Message.Value));

                return missing.Count == 0;
            },
            $"events for {string.Join(", ", keys)} in Kafka"
        );
    }

    /// <summary>Returns the command that runs this class with a PATH that has neither Docker nor the programs of the local processes.</summary>
    private static string[] CreateCommand(PodmanHost host)
    {
        var programs = Directory.CreateDirectory(Path.Join(host.Directory, "bin")).FullName;
        File.CreateSymbolicLink(Path.Join(programs, "podman"), Locate("podman", "Debian's podman"));
        File.CreateSymbolicLink(Path.Join(programs, "dotnet"), Path.Join(DotnetRoot, "dotnet"));
        string[] prefixes = ["HOME=", "NUGET_", "DOTNET_", "AWS_"];
        var inherited = Environment
            .GetEnvironmentVariables()
            .Cast<DictionaryEntry>()
            .Select(variable => $"{variable.Key}={variable.Value}")
            .Where(variable => Array.Exists(prefixes, prefix => variable.StartsWith(prefix, StringComparison.Ordinal)));
        return
        [
            "env",
            .. inherited,
            // Podman passes these on to every container.
            .. TestMachine.CreateDeadProxy().Select(variable => $"{variable.Key}={variable.Value}"),
            $"PATH={programs}:/usr/sbin",
            $"DOTNET_ROOT={DotnetRoot}",
            // The servers are short-lived, so recompiling hot methods costs more than it saves.
            "DOTNET_TC_CallCounting=0",
            $"{InHostVariable}=true",
            "dotnet",
            typeof(PodmanGraphTests).Assembly.Location,
            "-noColor",
            "-class",
            typeof(PodmanGraphTests).FullName!,
        ];
    }

    /// <summary>Returns the host's files that the stand-ins run, by their paths in a container.</summary>
    private static Dictionary<string, string> FindPrograms()
    {
        RequireFile("/usr/lib/podman/netavark", "netavark");
        RequireFile("/usr/lib/podman/aardvark-dns", "aardvark-dns");
        RequireFile("/usr/lib/postgresql", "postgresql");
        RequireFile("/usr/lib/rabbitmq/bin/rabbitmq-server", "rabbitmq-server");
        RequireFile("/usr/bin/redis-server", "redis-server");
        RequireFile("/usr/bin/python3", "python3");
        if (!NodeEmulator.IsInstalled)
            TestRequirement.Missing("The emulators' npm packages are missing. Run ./test.sh --full to install them.");

        string[] system = ["/usr/bin", "/usr/sbin", "/usr/lib", "/usr/lib64", "/usr/share", "/etc/alternatives"];
        return new(
            system.Where(Directory.Exists).ToDictionary(path => path, StringComparer.Ordinal),
            StringComparer.Ordinal
        )
        {
            ["/host/dotnet"] = DotnetRoot,
            ["/host/etcd"] = Locate("etcd", "Debian's etcd-server"),
            ["/host/node"] = Locate("node", "Node.js 26"),
            ["/host/moto"] = FindMoto(),
            ["/host/tests"] = AppContext.BaseDirectory,
            ["/host/emulators"] = RepositoryFiles.Absolute("tools/BleepStore.Emulators/node"),
            ["/host/firestore.proto"] = RepositoryFiles.Absolute("BleepStore.Metadata/Firestore/firestore.proto"),
        };
    }

    // A conda environment brings its own Python, and works under another path. Any other moto on the PATH does not.
    private static string FindMoto()
    {
        var environment = (Environment.GetEnvironmentVariable("PATH") ?? "")
            .Split(Path.PathSeparator)
            .Where(directory => File.Exists(Path.Join(directory, "moto_server")))
            .Select(Path.GetDirectoryName)
            .FirstOrDefault(prefix => Directory.Exists(Path.Join(prefix, "conda-meta")));
        if (environment is null)
            TestRequirement.Missing("moto_server was not found. Install conda-forge's moto package.");

        return environment!;
    }

    private static void RequireFile(string path, string package)
    {
        if (!Path.Exists(path))
            TestRequirement.Missing($"{path} was not found. Install Debian's {package} package.");
    }

    private static string Locate(string program, string package)
    {
        TestRequirement.Program(program, package);
        return InstalledPrograms.Find(program)!;
    }
}

using System.Net;
using System.Net.Sockets;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using BleepStore.AppHost;
using BleepStore.AppHost.Groups;
using BleepStore.AppHost.Services;
using BleepStore.AppHost.Store;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.AppHost;

/// <summary>Checks the groups in the default graph's model. Nothing is started. It runs alone because it sets environment variables.</summary>
[Collection(nameof(NonParallel))]
[Part(Parts.Processes)]
public sealed class GroupModelTests
{
    [Theory]
    [InlineData("--containers=false")]
    [InlineData("--containers=true")]
    public async Task Only_the_main_server_starts_and_no_group_has_a_proxy_a_volume_or_a_directory(string containers)
    {
        using var data = new TemporaryDirectory();
        await using var builder = (await TestGraph.CreateDefaultAsync(data, containers)).WithoutOrchestrator();
        var groups = builder.Resources.OfType<ResourceGroup>().ToList();
        var annotations = groups.SelectMany(group => group.Members).SelectMany(member => member.Annotations).ToList();

        builder.GetServices().Select(service => service.Name).ShouldBe(["bleepstore"]);
        groups.Select(group => group.Name).ShouldBe(["cluster", "stateless", "clouds", "brokers"]);
        annotations.OfType<EndpointAnnotation>().Where(endpoint => endpoint.IsProxied).ShouldBeEmpty();
        annotations.OfType<ContainerMountAnnotation>().ShouldBeEmpty();
        builder.Resources.OfType<ContainerResource>().Any().ShouldBe(containers == "--containers=true");
        Directory.EnumerateFileSystemEntries(data.Path).ShouldBeEmpty();
        var temporary = builder
            .Resources.OfType<ExecutableResource>()
            .Where(process => process.Name is "rabbitmq" or "postgres");
        temporary.Where(process => Directory.Exists(process.WorkingDirectory)).ShouldBeEmpty();
    }

    [Theory]
    [InlineData("--profile=embedded")]
    [InlineData("--no-dashboard=true")]
    public async Task A_profile_or_a_missing_dashboard_leaves_the_groups_out(string argument)
    {
        using var data = new TemporaryDirectory();
        await using var builder = (await TestGraph.CreateDefaultAsync(data, argument)).WithoutOrchestrator();

        builder.Resources.OfType<ResourceGroup>().ShouldBeEmpty();
        builder.Resources.OfType<ProjectResource>().ShouldHaveSingleItem();
    }

    [Fact]
    public async Task Peers_are_connected_to_each_other_and_servers_to_their_dependencies()
    {
        using var data = new TemporaryDirectory();
        await using var builder = (
            await TestGraph.CreateDefaultAsync(data, "--containers=false")
        ).WithoutOrchestrator();
        var edges = builder
            .Resources.SelectMany(resource =>
                resource
                    .Annotations.OfType<ResourceRelationshipAnnotation>()
                    .Select(edge => $"{resource.Name} {edge.Resource.Name}")
            )
            .ToList();

        string[] expected =
        [
            "node-2 node-1",
            "node-3 node-1",
            "node-3 node-2",
            "node-1 cluster",
            "node-1 redis",
            "bleepstore rabbitmq",
            "gateway-2 postgres",
            "gateway-2 upstream",
            "cloud-azure cosmos",
            "cloud-google gcs",
            "kafka brokers",
        ];
        expected.Except(edges).ShouldBeEmpty();
    }

    [Fact]
    public async Task No_server_of_a_group_gets_the_main_servers_directory_or_settings()
    {
        string[] inherited =
        [
            "BLEEPSTORE__BACKUP__TARGET",
            "BLEEPSTORE__STORAGE__DISKS__0",
            "ConnectionStrings__etcd",
            "BLEEPSTORE_CONFIG",
        ];
        using var data = new TemporaryDirectory();
        await using var builder = (await TestGraph.CreateDefaultAsync(data, "--containers=true")).WithoutOrchestrator();
        var servers = builder.Resources.Where(resource => resource is ProjectResource or BleepStoreResource).ToList();
        AllocateEndpoints(builder);

        await using var graph = await builder.BuildAsync(TestContext.Current.CancellationToken);
        await graph.StartAsync(TestContext.Current.CancellationToken);
        var directories = new List<object>();
        try
        {
            Array.ForEach(inherited, name => Environment.SetEnvironmentVariable(name, data.Join("main")));
            foreach (var server in servers)
            {
                var variables = await GetVariablesAsync(server, builder.ExecutionContext);
                if (variables.TryGetValue("BLEEPSTORE__DATA", out var directory))
                    directories.Add(directory);

                variables.ShouldNotContainKey("BLEEPSTORE__QUEUE__ENABLED", "The brokers are not running.");
                if (server is ProjectResource)
                    variables.ShouldContainKey("BLEEPSTORE_CHECKOUT", "It selects the smaller free-space reserve.");

                if (server.Name == "bleepstore")
                {
                    variables.Keys.Intersect(inherited).ShouldBeEmpty();
                    continue;
                }

                inherited[..^1].Select(name => variables[name]).ShouldAllBe(value => Equals(value, ""));
                var file = await File.ReadAllLinesAsync(
                    (string)variables["BLEEPSTORE_CONFIG"],
                    TestContext.Current.CancellationToken
                );
                file.Where(line => !line.StartsWith('#')).ShouldBe(["{}"]);
            }
        }
        finally
        {
            Array.ForEach(inherited, name => Environment.SetEnvironmentVariable(name, null));
        }

        directories.Count.ShouldBe(servers.OfType<ProjectResource>().Count());
        directories.ShouldBeUnique();
        directories.ShouldContain(Path.Join(data.Path, "cluster", "n1"));
    }

    [Fact]
    public async Task The_main_server_keeps_its_own_event_targets_when_it_connects_to_the_brokers()
    {
        using var data = new TemporaryDirectory();
        await using var builder = (
            await TestGraph.CreateDefaultAsync(data, "--containers=false")
        ).WithoutOrchestrator();
        var main = builder.Resources.Single(resource => resource.Name == "bleepstore");
        var brokers = builder.Resources.OfType<ResourceGroup>().Single(group => group.Name == "brokers");
        AllocateEndpoints(builder);
        await using var graph = await builder.BuildAsync(TestContext.Current.CancellationToken);
        await graph.StartAsync(TestContext.Current.CancellationToken);
        foreach (var broker in brokers.Members)
        {
            await graph.ResourceNotifications.PublishUpdateAsync(broker, snapshot =>
                snapshot with
                {
                    State = KnownResourceStates.Running,
                }
            );
        }

        var file = data.Join("bleepstore.yaml");
        await File.WriteAllTextAsync(
            file,
            "queue: {targets: [{name: photos, type: redis, url: 'redis://127.0.0.1:6379'}]}",
            TestContext.Current.CancellationToken
        );
        var environment = (await GetVariablesAsync(main, builder.ExecutionContext))
            .Where(variable => variable.Key.StartsWith("BLEEPSTORE__QUEUE__", StringComparison.Ordinal))
            .ToDictionary(variable => variable.Key, variable => (string)variable.Value);
        environment["ConnectionStrings__redis"] = "127.0.0.1:6380";
        environment["ConnectionStrings__rabbitmq"] = "amqp://guest:guest@127.0.0.1:5672";

        var options = ConfigurationLoader.Load(file, environment, new Dictionary<string, SourcedValue>());

        options.Queue.Targets.Select(target => target.Name).ShouldBe(["photos", "redis", "rabbitmq", "queue"]);
        options.Queue.OwnTargets.ShouldBe(["redis", "rabbitmq", "queue"], "A moved checkout must not hold these.");
    }

    [Fact]
    public void A_missing_program_names_its_package_and_is_found_once_it_is_installed()
    {
        using var programs = new TemporaryDirectory();
        var builder = DistributedApplication.CreateBuilder(
            new DistributedApplicationOptions { DisableDashboard = true }
        );
        var process = builder
            .AddExecutable("tool", "bleepstore-no-such-tool", programs.Path)
            .RequiresCommand(Package.Node, () => [programs.Path]);

        var containers = new ContainerSettings(new(builder.Configuration), requested: false, hasGroups: false);
        Should
            .Throw<SettingException>(() => builder.CheckRequirements(containers))
            .Message.ShouldStartWith(
                $"This profile requires bleepstore-no-such-tool. {Package.FindInstruction(Package.CurrentSystem, Package.Node)}, or"
            );

        var path = programs.Join(
            OperatingSystem.IsWindows() ? "bleepstore-no-such-tool.exe" : "bleepstore-no-such-tool"
        );
        File.WriteAllText(path, "");
        process.Resource.FindObstacles().ShouldBeEmpty();
        process.Resource.Command.ShouldBe(path);
    }

    [Theory]
    [InlineData("{}", null, "5000ms", "5000ms")]
    [InlineData("{}", "--shutdown:seconds=40", "40000ms", "40000ms")]
    [InlineData("{}", "--BLEEPSTORE:SERVER:SHUTDOWN_TIMEOUT=45", null, "45000ms")]
    [InlineData("server: {shutdown_timeout: 2m}", null, null, "120000ms")]
    [InlineData("{x-base: &base {shutdown_timeout: 9s}, server: {<<: *base}}", null, null, "9000ms")]
    public async Task The_drain_is_shortened_only_if_the_user_has_set_no_timeout(
        string file,
        string? argument,
        string? main,
        string member
    )
    {
        using var data = new TemporaryDirectory();
        await using var builder = await CreateConfiguredAsync(data, file, argument);
        AllocateEndpoints(builder);

        foreach (var (name, expected) in new[] { ("bleepstore", main), ("gateway", member) })
        {
            var variables = await GetVariablesAsync(
                builder.Resources.Single(server => server.Name == name),
                builder.ExecutionContext
            );
            variables.GetValueOrDefault("BLEEPSTORE__SERVER__SHUTDOWN_TIMEOUT").ShouldBe(expected);
        }
    }

    [Theory]
    [InlineData("queue: {targets: [{name: photos, type: redis}]}", null, null)]
    [InlineData("queue: [unclosed", null, null)]
    [InlineData("queue: {backend: nats}", null, "event queue")]
    [InlineData("queue: {enabled: true}", null, "event queue")]
    [InlineData("{}", "--BLEEPSTORE:QUEUE:BACKEND=kafka", "event queue")]
    [InlineData("queue: {targets: [{name: rabbitmq, type: rabbitmq}]}", null, "named rabbitmq")]
    [InlineData("{}", "--ConnectionStrings:redis=localhost", "named redis")]
    [InlineData("storage: {backend: memory}", null, "in memory")]
    public async Task The_main_server_is_not_connected_to_the_brokers_if_that_would_harm_its_own_setup(
        string file,
        string? argument,
        string? reason
    )
    {
        using var data = new TemporaryDirectory();
        await using var builder = await CreateConfiguredAsync(data, file, argument);

        var found = BrokerConnection.FindReasonToStayApart(builder);

        if (reason is null)
            found.ShouldBeNull();
        else
            found.ShouldNotBeNull().ShouldContain(reason);
    }

    [Fact]
    public async Task The_nodes_keep_their_ports_between_runs_unless_one_is_in_use()
    {
        using var data = new TemporaryDirectory();
        var first = TestPorts.Allocate(25);
        int[] expected = [first + 3, first + 4, first + 13, first + 14, first + 23, first + 24];
        (await GetPortsAsync()).ShouldBe(expected);

        using var taken = new TcpListener(IPAddress.Loopback, expected[0]);
        taken.Start();
        var ports = await GetPortsAsync();
        ports[0].ShouldNotBe(expected[0]);
        ports[1..].ShouldBe(expected[1..]);

        async Task<int[]> GetPortsAsync()
        {
            await using var builder = (
                await TestGraph.CreateDefaultAsync(data, "--containers=false", $"--cluster:port={first}")
            ).WithoutOrchestrator();
            var nodes = builder.Resources.OfType<ResourceGroup>().First().Members;
            return
            [
                .. nodes
                    .SelectMany(node => node.Annotations.OfType<EndpointAnnotation>())
                    .Select(endpoint => endpoint.Port!.Value),
            ];
        }
    }

    [Theory]
    [InlineData("gateway", "", "postgres upstream gateway")]
    [InlineData("cloud-azure", "", "cosmos azure cloud-azure")]
    [InlineData("node-2", "", "etcd etcd-2 etcd-3 node-1 node-2 node-3")]
    [InlineData("node-2", "etcd node-1", "etcd-2 node-2")]
    [InlineData("etcd", "node-1 node-2", "etcd etcd-2 etcd-3 node-1 node-2 node-3")]
    public async Task A_member_starts_with_its_dependencies_and_with_its_peers_if_it_would_lack_a_quorum(
        string name,
        string active,
        string expected
    )
    {
        using var data = new TemporaryDirectory();
        await using var builder = (await TestGraph.CreateDefaultAsync(data, "--containers=true")).WithoutOrchestrator();
        var member = builder.Resources.Single(resource => resource.Name == name);

        var started = member.FindGroup()!.GetStartedWith([member], other => active.Split(' ').Contains(other.Name));

        string.Join(' ', started.Select(other => other.Name)).ShouldBe(expected);
    }

    [Theory]
    [InlineData("node-2", "node-2 etcd-2")]
    [InlineData("gateway", "gateway")]
    public async Task Only_a_node_stops_with_its_dependency(string name, string expected)
    {
        using var data = new TemporaryDirectory();
        await using var builder = (await TestGraph.CreateDefaultAsync(data, "--containers=true")).WithoutOrchestrator();
        var member = builder.Resources.Single(resource => resource.Name == name);

        string.Join(' ', member.FindGroup()!.GetStoppedWith(member).Select(other => other.Name)).ShouldBe(expected);
    }

    [Fact]
    public async Task Every_container_reaches_loopback_and_the_others_without_a_proxy()
    {
        using var data = new TemporaryDirectory();
        await using var builder = (await TestGraph.CreateDefaultAsync(data, "--containers=true")).WithoutOrchestrator();
        var containers = builder.Resources.OfType<ContainerResource>().ToList();
        string[] expected = ["localhost", "127.0.0.1", .. containers.Select(container => container.Name)];

        foreach (var container in containers)
        {
            var variables = await GetVariablesAsync(container, builder.ExecutionContext);
            expected.ShouldBeSubsetOf(((string)variables["NO_PROXY"]).Split(','));
            variables["no_proxy"].ShouldBe(variables["NO_PROXY"]);
        }
    }

    private static async Task<IDistributedApplicationTestingBuilder> CreateConfiguredAsync(
        TemporaryDirectory data,
        string content,
        string? argument
    )
    {
        var file = data.Join("bleepstore.yaml");
        await File.WriteAllTextAsync(file, content, TestContext.Current.CancellationToken);
        string[] arguments = ["--containers=false", $"--BLEEPSTORE_CONFIG={file}"];
        var builder = await TestGraph.CreateDefaultAsync(data, argument is null ? arguments : [.. arguments, argument]);
        return builder.WithoutOrchestrator();
    }

    private static void AllocateEndpoints(IDistributedApplicationBuilder builder)
    {
        foreach (
            var endpoint in builder.Resources.SelectMany(resource => resource.Annotations.OfType<EndpointAnnotation>())
        )
            endpoint.AllocatedEndpoint = new AllocatedEndpoint(endpoint, "127.0.0.1", endpoint.Port!.Value);
    }

    private static async Task<Dictionary<string, object>> GetVariablesAsync(
        IResource server,
        DistributedApplicationExecutionContext execution
    )
    {
        var context = new EnvironmentCallbackContext(execution, server);
        foreach (var setting in server.Annotations.OfType<EnvironmentCallbackAnnotation>())
            await setting.Callback(context);

        return context.EnvironmentVariables;
    }
}

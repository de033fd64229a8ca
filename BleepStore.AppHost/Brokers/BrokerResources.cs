using System.Globalization;

namespace BleepStore.AppHost.Brokers;

/// <summary>The application's message broker endpoints.</summary>
/// <param name="Redis">The Redis endpoint.</param>
/// <param name="RabbitMq">The RabbitMQ endpoint.</param>
/// <param name="Kafka">The Kafka endpoint, or null when running without containers.</param>
internal sealed record BrokerEndpoints(EndpointReference Redis, EndpointReference RabbitMq, EndpointReference? Kafka);

/// <summary>Adds message brokers as containers or, without a container runtime, as local processes. Kafka requires a container.</summary>
internal static class BrokerResources
{
    private const string Tcp = "tcp";
    private const int RedisPort = 6379;
    private const int RabbitMqPort = 5672;
    private const int KafkaPort = 9092;

    public static BrokerEndpoints AddBrokers(this IDistributedApplicationBuilder builder, HostSettings settings)
    {
        var hasContainers = settings.Containers ?? ContainerEngine.IsAvailable();
        return new(
            hasContainers ? builder.AddContainer("redis", "redis", "7.4").WithPort(RedisPort) : builder.AddRedisExecutable(),
            hasContainers ? builder.AddContainer("rabbitmq", "rabbitmq", "4.0-management").WithPort(RabbitMqPort) : builder.AddRabbitMqExecutable(),
            hasContainers ? builder.AddKafka() : null);
    }

    /// <summary>
    /// Publishes all events to Redis and registers the bucket notification targets <c>redis</c>, <c>rabbitmq</c> and, if available, <c>kafka</c>.
    /// </summary>
    public static void PublishTo(this IResourceBuilder<BleepStoreResource> store, BrokerEndpoints brokers)
    {
        store
            .WithEnvironment("BLEEPSTORE__QUEUE__ENABLED", "true")
            .WithEnvironment("BLEEPSTORE__QUEUE__BACKEND", "redis")
            .WithEnvironment("ConnectionStrings__redis", ReferenceExpression.Create($"redis://{brokers.Redis.Property(EndpointProperty.HostAndPort)}"))
            .WithEnvironment("ConnectionStrings__rabbitmq", ReferenceExpression.Create($"amqp://guest:guest@{brokers.RabbitMq.Property(EndpointProperty.HostAndPort)}"))
            .WithTarget(0, "redis")
            .WithTarget(1, "rabbitmq");
        if (brokers.Kafka is { } kafka)
            store.WithTarget(2, "kafka").WithEnvironment("ConnectionStrings__kafka", ReferenceExpression.Create($"{kafka.Property(EndpointProperty.HostAndPort)}"));
    }

    private static IResourceBuilder<BleepStoreResource> WithTarget(this IResourceBuilder<BleepStoreResource> store, int index, string kind)
    {
        var entry = string.Create(CultureInfo.InvariantCulture, $"BLEEPSTORE__QUEUE__TARGETS__{index}__");
        store.WithEnvironment(entry + "NAME", kind).WithEnvironment(entry + "TYPE", kind);

        // Keep bucket notifications separate from the server-wide event streams.
        return kind == "redis" ? store.WithEnvironment(entry + "STREAM_PREFIX", "notifications") : store;
    }

    private static EndpointReference WithPort(this IResourceBuilder<ContainerResource> container, int port)
        => container.WithEndpoint(targetPort: port, name: Tcp, scheme: Tcp).GetEndpoint(Tcp);

    // Kafka advertises its address to clients, so the host port must be chosen in advance.
    private static EndpointReference AddKafka(this IDistributedApplicationBuilder builder)
    {
        var port = LoopbackPort.Claim(0, "kafka");
        return builder.AddContainer("kafka", "apache/kafka", "4.1.0")
            .WithEndpoint(port: port, targetPort: KafkaPort, name: Tcp, scheme: Tcp, isProxied: false)
            .WithEnvironment("KAFKA_NODE_ID", "1")
            .WithEnvironment("KAFKA_PROCESS_ROLES", "broker,controller")
            .WithEnvironment("KAFKA_LISTENERS", "PLAINTEXT://:9092,CONTROLLER://:9093")
            .WithEnvironment("KAFKA_ADVERTISED_LISTENERS", string.Create(CultureInfo.InvariantCulture, $"PLAINTEXT://localhost:{port}"))
            .WithEnvironment("KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER")
            .WithEnvironment("KAFKA_LISTENER_SECURITY_PROTOCOL_MAP", "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT")
            .WithEnvironment("KAFKA_CONTROLLER_QUORUM_VOTERS", "1@localhost:9093")
            .WithEnvironment("KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR", "1")
            .GetEndpoint(Tcp);
    }

    private static EndpointReference AddRedisExecutable(this IDistributedApplicationBuilder builder)
    {
        var port = LoopbackPort.Claim(0, "redis");
        return builder.AddBrokerExecutable("redis", "/usr/bin/redis-server", "redis-server", port, CreateDataDirectory("redis"))
            .WithArgs("--bind", "127.0.0.1", "--port", Text(port), "--appendonly", "yes", "--save", "", "--dir", CreateDataDirectory("redis"))
            .GetEndpoint(Tcp);
    }

    private static EndpointReference AddRabbitMqExecutable(this IDistributedApplicationBuilder builder)
    {
        var (port, nodePort, epmdPort, folder) = (LoopbackPort.Claim(0, "rabbitmq"), LoopbackPort.Claim(0, "rabbitmq"), LoopbackPort.Claim(0, "rabbitmq"), CreateDataDirectory("rabbitmq"));
        File.WriteAllText(Path.Join(folder, "enabled_plugins"), "[].");
        File.WriteAllText(Path.Join(folder, "rabbitmq.conf"), $"listeners.tcp.1 = 127.0.0.1:{Text(port)}\nlog.console = true\nlog.file = false\ndisk_free_limit.absolute = 50MB\n");

        // Run epmd as a resource. Otherwise RabbitMQ starts its own and leaves it running after shutdown.
        var epmd = builder.AddExecutable("rabbitmq-names", "epmd", folder, "-port", Text(epmdPort), "-address", "127.0.0.1");
        var server = builder.AddBrokerExecutable("rabbitmq", "/usr/lib/rabbitmq/bin/rabbitmq-server", "rabbitmq-server", port, folder)
            .WaitForStart(epmd)
            .WithEnvironment(context =>
            {
                foreach (var (name, value) in new[]
                {
                    ("HOME", folder), ("RABBITMQ_NODENAME", $"bleepstore{Text(port)}@localhost"), ("RABBITMQ_NODE_IP_ADDRESS", "127.0.0.1"), ("RABBITMQ_NODE_PORT", Text(port)),
                    ("RABBITMQ_DIST_PORT", Text(nodePort)), ("ERL_EPMD_PORT", Text(epmdPort)), ("ERL_EPMD_ADDRESS", "127.0.0.1"), ("RABBITMQ_MNESIA_BASE", Path.Join(folder, "mnesia")),
                    ("RABBITMQ_LOG_BASE", Path.Join(folder, "log")), ("RABBITMQ_PID_FILE", Path.Join(folder, "pid")),
                    ("RABBITMQ_ENABLED_PLUGINS_FILE", Path.Join(folder, "enabled_plugins")), ("RABBITMQ_CONFIG_FILE", Path.Join(folder, "rabbitmq.conf")),
                    ("RABBITMQ_CONF_ENV_FILE", Path.Join(folder, "none")), ("RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", "-kernel inet_dist_use_interface {127,0,0,1}"),

                    // Makes the startup script exec the server instead of running it as a child process.
                    ("RUNNING_UNDER_SYSTEMD", "true"),
                })
                {
                    context.EnvironmentVariables[name] = value;
                }
            });
        epmd.WithParentRelationship(server);
        return server.GetEndpoint(Tcp);
    }

    private static IResourceBuilder<ExecutableResource> AddBrokerExecutable(this IDistributedApplicationBuilder builder, string name, string program, string package, int port, string folder)
        => File.Exists(program)
            ? builder.AddExecutable(name, program, folder).WithEndpoint(port: port, targetPort: port, name: Tcp, scheme: Tcp, isProxied: false)
            : throw new SettingException($"The 'events' and 'full' profiles require {name}. Start a container runtime such as Docker, or install the {package} package.");

    private static string CreateDataDirectory(string name) => Directory.CreateDirectory(Path.Join(Path.GetTempPath(), $"bleepstore-{Environment.UserName}", name)).FullName;

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}

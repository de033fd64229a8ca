namespace BleepStore.AppHost.Services;

/// <summary>
/// Runs the installed Redis, RabbitMQ and PostgreSQL servers. Their connection strings have the same format as when Aspire runs these
/// servers in containers.
/// </summary>
internal static class LocalServices
{
    private const int PostgresPort = 15432;
    private const string PostgresVersions = "/usr/lib/postgresql";

    // The script's arguments are the data directory, the PostgreSQL bin directory and the port.
    // PostgreSQL cannot run as root. When started as root, the script runs PostgreSQL as the postgres user.
    // It opens no Unix socket, whose path in the temporary directory of macOS would be too long.
    // PostgreSQL logs everything to standard error, whose lines Aspire shows as errors.
    // A stop waits for initdb, which otherwise removes its files while the next start uses the directory.
    public const string StartPostgres = """
        as=
        if [ "$(id -u)" = 0 ]; then chown postgres "$1"; as="setpriv --reuid=postgres --regid=postgres --clear-groups"; fi
        if [ ! -d "$1/data" ]; then
            trap 'kill $! 2> /dev/null; wait; exit 1' INT TERM
            $as "$2/initdb" --pgdata="$1/data" --username=postgres --auth=trust --encoding=UTF8 --locale=C --no-sync > /dev/null &
            wait $! || exit 1
            trap - INT TERM
        fi
        exec $as "$2/postgres" -D "$1/data" -h 127.0.0.1 -p "$3" -c unix_socket_directories= 2>&1
        """;

    /// <summary>
    /// Adds Redis. Its streams are kept between runs. They are stored under <paramref name="dataDirectory"/>, or under the temporary
    /// directory if that argument is null.
    /// </summary>
    public static IResourceBuilder<IResourceWithConnectionString> AddLocalRedis(
        this IDistributedApplicationBuilder builder,
        string name,
        string? dataDirectory
    )
    {
        var directory = Path.Join(
            dataDirectory ?? Path.Join(Path.GetTempPath(), $"bleepstore-{Environment.UserName}"),
            name
        );
        var port = LoopbackPort.Allocate();
        var address = $"127.0.0.1:{port}";
        return builder
            .AddResource(new ServiceProcess(name, "redis-server", directory, address))
            .RequiresCommand(Package.Redis)
            .DescribedAs("Redis broker")
            .PreparedBy(() => Directory.CreateDirectory(directory))
            .WithArgs(
                "--bind",
                "127.0.0.1",
                "--port",
                $"{port}",
                "--appendonly",
                "yes",
                "--save",
                "",
                "--dir",
                directory
            )
            .WithLoopbackEndpoint("tcp", port)
            .WithHealthProbe(cancellationToken => HealthProbes.PingRedisAsync(address, cancellationToken));
    }

    public static IResourceBuilder<IResourceWithConnectionString> AddLocalRabbitMq(
        this IDistributedApplicationBuilder builder,
        string name
    )
    {
        var port = LoopbackPort.Allocate();
        var epmdPort = LoopbackPort.Allocate();
        var directory = TemporaryData.ChooseDirectory(name);
        var url = $"amqp://guest:guest@127.0.0.1:{port}";
        var server = builder
            .AddResource(new ServiceProcess(name, "rabbitmq-server", directory, url))
            .RequiresCommand(Package.RabbitMq, () =>
                ["/usr/lib/rabbitmq/bin", .. InstalledPrograms.ListHomebrewDirectories("rabbitmq", "sbin")]
            )
            .DescribedAs("RabbitMQ broker")
            .WithTemporaryDirectory(directory)
            .PreparedBy(() => WriteRabbitMqConfiguration(directory, port))
            .WithLoopbackEndpoint("tcp", port)
            .WithHealthProbe(cancellationToken => HealthProbes.ConnectToRabbitMqAsync(url, cancellationToken));
        foreach (var (variable, value) in GetRabbitMqEnvironment(directory, port, epmdPort))
            server.WithEnvironment(variable, value);

        // Run the Erlang port mapper as a resource. Otherwise RabbitMQ starts its own and leaves it running after shutdown.
        var epmd = builder
            .AddExecutable($"{name}-names", "epmd", Path.GetTempPath(), "-port", $"{epmdPort}", "-address", "127.0.0.1")
            .RequiresCommand(Package.RabbitMq, () => InstalledPrograms.ListHomebrewDirectories("erlang", "bin"))
            .DescribedAs("Erlang port mapper")
            .AsHelper()
            .WithHealthProbe(cancellationToken => HealthProbes.QueryEpmdAsync(epmdPort, cancellationToken))
            .WithParentRelationship(server);
        return server.WaitFor(epmd);
    }

    public static IResourceBuilder<IResourceWithConnectionString> AddLocalPostgres(
        this IDistributedApplicationBuilder builder,
        string name
    )
    {
        var port = LoopbackPort.Find(PostgresPort) ?? LoopbackPort.Allocate();
        var directory = TemporaryData.ChooseDirectory(name);
        var connectionString = $"Host=127.0.0.1;Port={port};Username=postgres;Password=postgres";
        return builder
            .AddResource(new ServiceProcess(name, "/bin/sh", directory, connectionString))
            .Requires(() =>
                FindPostgresPrograms() is null ? InstalledPrograms.Missing("initdb", Package.Postgres) : null
            )
            .DescribedAs("PostgreSQL database")
            // On macOS, PostgreSQL does not start without a locale in its environment.
            .WithEnvironment("LC_ALL", "C")
            .WithTemporaryDirectory(directory)
            .WithArgs("-c", StartPostgres, name, directory)
            .WithArgs(context => context.Args.Add(FindPostgresPrograms() ?? ""))
            .WithArgs($"{port}")
            .WithLoopbackEndpoint("tcp", port)
            .WithHealthProbe(cancellationToken =>
                HealthProbes.ConnectToPostgresAsync(connectionString, cancellationToken)
            );
    }

    /// <summary>Returns the directory with PostgreSQL's programs, or null if it is not installed or the script cannot run.</summary>
    private static string? FindPostgresPrograms()
    {
        if (OperatingSystem.IsWindows())
            return null;

        var directories = InstalledPrograms
            .ListVersions(PostgresVersions, "*", "bin")
            .Concat(InstalledPrograms.ListHomebrewDirectories("postgresql", "bin"));
        return Path.GetDirectoryName(InstalledPrograms.Find("initdb", directories));
    }

    private static void WriteRabbitMqConfiguration(string directory, int port)
    {
        File.WriteAllText(Path.Join(directory, "enabled_plugins"), "[].");

        // RabbitMQ would log every health probe's connection, and an error for each client that is connected when it stops.
        string[] settings =
        [
            $"listeners.tcp.1 = 127.0.0.1:{port}",
            "log.console = true",
            "log.file = false",
            "log.connection.level = critical",
            "disk_free_limit.absolute = 50MB",
        ];
        File.WriteAllLines(Path.Join(directory, "rabbitmq.conf"), settings);
    }

    private static Dictionary<string, string> GetRabbitMqEnvironment(string directory, int port, int epmdPort) =>
        new(StringComparer.Ordinal)
        {
            ["HOME"] = directory,
            ["ERL_EPMD_ADDRESS"] = "127.0.0.1",
            ["ERL_EPMD_PORT"] = $"{epmdPort}",
            ["RABBITMQ_NODENAME"] = $"bleepstore{port}@localhost",
            ["RABBITMQ_NODE_IP_ADDRESS"] = "127.0.0.1",
            ["RABBITMQ_NODE_PORT"] = $"{port}",
            ["RABBITMQ_DIST_PORT"] = $"{LoopbackPort.Allocate()}",
            ["RABBITMQ_MNESIA_BASE"] = Path.Join(directory, "mnesia"),
            ["RABBITMQ_LOG_BASE"] = Path.Join(directory, "log"),
            ["RABBITMQ_PID_FILE"] = Path.Join(directory, "pid"),
            ["RABBITMQ_ENABLED_PLUGINS_FILE"] = Path.Join(directory, "enabled_plugins"),
            ["RABBITMQ_CONFIG_FILE"] = Path.Join(directory, "rabbitmq.conf"),
            ["RABBITMQ_CONF_ENV_FILE"] = Path.Join(directory, "none"),
            ["RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS"] = "-kernel inet_dist_use_interface {127,0,0,1}",

            // Makes the startup script exec the server instead of running it as a child process.
            ["RUNNING_UNDER_SYSTEMD"] = "true",
        };
}

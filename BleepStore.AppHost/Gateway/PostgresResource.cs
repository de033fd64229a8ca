using System.Globalization;
using BleepStore.AppHost.Brokers;

namespace BleepStore.AppHost.Gateway;

/// <summary>A PostgreSQL server in the application model.</summary>
/// <param name="Resource">The resource that dependents wait for.</param>
/// <param name="ConnectionString">The connection URL.</param>
internal sealed record PostgresResource(IResourceBuilder<IResource> Resource, ReferenceExpression ConnectionString);

/// <summary>Adds PostgreSQL as a container or, without a container runtime, as a local process.</summary>
internal static class PostgresBuilderExtensions
{
    private const string Tcp = "tcp";
    private const int Port = 5432;
    private const int ExecutablePort = 15432;
    private const string User = "postgres";
    private const string Password = "postgres";

    public static PostgresResource AddPostgres(this IDistributedApplicationBuilder builder, bool? containers)
    {
        if (!(containers ?? ContainerEngine.IsAvailable()))
            return builder.AddPostgresExecutable();

        var container = builder.AddContainer("postgres", "postgres", "17.6")
            .WithEndpoint(targetPort: Port, name: Tcp, scheme: Tcp)
            .WithEnvironment("POSTGRES_PASSWORD", Password);
        return new(container, ConnectionString(container.GetEndpoint(Tcp)));
    }

    private static PostgresResource AddPostgresExecutable(this IDistributedApplicationBuilder builder)
    {
        var programs = Directory.Exists("/usr/lib/postgresql") ? Directory.GetDirectories("/usr/lib/postgresql").Order(StringComparer.Ordinal).LastOrDefault() : null;
        if (programs is null)
            throw new SettingException("The 'gateway' profile requires PostgreSQL. Start a container runtime such as Docker, or install the postgresql package.");

        // The directory is named after the port. The port is free, so no running server uses the directory and it is safe to delete.
        var portNumber = LoopbackPort.Find(ExecutablePort) ?? LoopbackPort.Claim(0, "postgres");
        var port = portNumber.ToString(CultureInfo.InvariantCulture);
        var folder = Path.Join(Path.GetTempPath(), $"bleepstore-{Environment.UserName}", "postgres", port);
        if (Directory.Exists(folder))
            Directory.Delete(folder, recursive: true);

        Directory.CreateDirectory(folder);
        // PostgreSQL cannot run as root.
        const string start = """
            as=
            if [ "$(id -u)" = 0 ]; then chown postgres "$1"; as="setpriv --reuid=postgres --regid=postgres --clear-groups"; fi
            cd "$1" && $as "$2/initdb" --pgdata="$1/data" --username=postgres --auth=trust --encoding=UTF8 --locale=C --no-sync > /dev/null || exit 1
            exec $as "$2/postgres" -D "$1/data" -h 127.0.0.1 -p "$3" -k "$1"
            """;
        var server = builder.AddExecutable("postgres", "/bin/sh", "/", "-c", start, "postgres", folder, Path.Join(programs, "bin"), port)
            .WithEndpoint(port: portNumber, targetPort: portNumber, name: Tcp, scheme: Tcp, isProxied: false);
        return new(server, ConnectionString(server.GetEndpoint(Tcp)));
    }

    private static ReferenceExpression ConnectionString(EndpointReference endpoint)
        => ReferenceExpression.Create($"postgres://{User}:{Password}@{endpoint.Property(EndpointProperty.HostAndPort)}/postgres");
}

using System.Net;
using System.Net.Sockets;
using BleepStore.AppHost.Publishing;
using BleepStore.AppHost.Services;
using Server = Aspire.Hosting.ApplicationModel.IResourceBuilder<Aspire.Hosting.ApplicationModel.ProjectResource>;

namespace BleepStore.AppHost.Store;

/// <summary>
/// Configures a server project from the AppHost's settings. The server reads its other settings from environment variables and its
/// configuration file.
/// </summary>
internal static class ServerDefaults
{
    public const string AccessKey = "bleepstore";
    public const string SecretKey = "bleepstore-secret";

    /// <summary>The name of the server that listens on the configured ports. The other servers get automatically chosen ports.</summary>
    private const string PrimaryServer = "bleepstore";

    /// <summary>Adds a server with endpoints, credentials, a health check and dashboard commands. When publishing, adds the Azure deployment instead.</summary>
    public static Server AddServer(
        this IDistributedApplicationBuilder builder,
        string name,
        HostSettings settings,
        int? preferredPort = null
    )
    {
#pragma warning disable CS0618 // AddDotnetProject would build the server again at every start of the AppHost.
        var server = builder.AddProject<Projects.BleepStore_Api>(name);
#pragma warning restore CS0618
        server.WithAnnotation(new ServerAnnotation(server)).WithEndpointsInEnvironment(_ => false);
        if (settings.IsPublishing)
            return server.PublishToAzure(settings);

        var ports = server.Resource.Name == PrimaryServer ? settings : settings.WithFreePorts(preferredPort);

        // The servers of a group do not read the user's configuration.
        var user = settings.HasGroups && name != PrimaryServer ? null : builder.ReadUserSettings();
        var region = user?.GetValueOrDefault("server:region") ?? builder.Configuration["BLEEPSTORE:SERVER:REGION"];
        var credentials = new BleepStoreCredentials(
            server.AddKey("access-key", "ACCESS_KEY", AccessKey),
            server.AddKey("secret-key", "SECRET_KEY", SecretKey),
            () => region is null or "" or "*" ? "us-east-1" : region
        );
        server.WithAnnotation(new CredentialsAnnotation(credentials));
        server
            .WithListener("s3", "server.port", ports.S3Port, user?.GetValueOrDefault("server:host"))
            .WithS3Dashboard(credentials)
            .WithUploadSamplesCommand();
        if (ports.AdminPort is { } adminPort)
            server
                .WithListener("admin", "server.admin_port", adminPort, user?.GetValueOrDefault("server:admin_host"))
                .WithAdminDashboard(credentials);
        else
            server.WithSetting("server.admin_port", "off");

        var configuration = builder.Configuration;
        var hasOwnSecret =
            user?.Keys.Any(key => key.StartsWith("auth:secret_key", StringComparison.OrdinalIgnoreCase)) == true;
        if (
            !hasOwnSecret
            && configuration["Parameters:secret-key"] is null
            && configuration["BLEEPSTORE:AUTH:SECRET_KEY"] is null
        )
            server.WithSignInLink(credentials);

        // The server reads its certificate from server.tls, so it needs no development certificate.
        return server
            .WithoutHttpsCertificate()
            .DescribedAs("Server")
            .WithShutdownTimeout(settings.ShutdownTimeout)
            .WithData(settings.DataDirectory)
            .WithTelemetry(settings)
            .WithParentBasedSampling()
            .WithLifecycleLogging(settings);
    }

    /// <summary>Adds a server that keeps no data of its own. Beside the main server, it must not use that server's directory.</summary>
    public static Server AddStatelessServer(
        this IDistributedApplicationBuilder builder,
        string name,
        HostSettings settings
    )
    {
        if (!settings.HasGroups)
            return builder.AddServer(name, settings);

        var directory = TemporaryData.ChooseDirectory(name);
        return builder.AddServer(name, settings.WithDataDirectory(directory)).WithTemporaryDirectory(directory);
    }

    /// <summary>Returns the servers that have been added so far.</summary>
    public static IReadOnlyList<Server> GetServers(this IDistributedApplicationBuilder builder) =>
        [
            .. builder
                .Resources.SelectMany(resource => resource.Annotations.OfType<ServerAnnotation>())
                .Select(annotation => annotation.Server),
        ];

    /// <summary>Returns the root credentials of a server that runs locally.</summary>
    public static BleepStoreCredentials GetCredentials(this Server server) =>
        server.Resource.Annotations.OfType<CredentialsAnnotation>().Single().Credentials;

    /// <summary>Replaces Aspire's <c>always_on</c> sampler, which would fill the dashboard with a trace for every heartbeat and database poll.</summary>
    public static IResourceBuilder<T> WithParentBasedSampling<T>(this IResourceBuilder<T> server)
        where T : IResourceWithEnvironment =>
        server.WithEnvironment(
            "OTEL_TRACES_SAMPLER",
            server.ApplicationBuilder.Configuration["OTEL_TRACES_SAMPLER"] ?? "parentbased_always_on"
        );

    /// <summary>
    /// Adds an Aspire parameter for the access key or the secret key. The parameter is passed to the server only if the user specified a
    /// value for it. Otherwise, the server uses its own setting.
    /// </summary>
    private static ParameterResource AddKey(this Server server, string name, string key, string defaultValue)
    {
        var builder = server.ApplicationBuilder;
        var specified = builder.Configuration[$"Parameters:{name}"] is { Length: > 0 } value ? value : null;
        if (!builder.TryCreateResourceBuilder<ParameterResource>(name, out var parameter))
        {
            parameter = builder.AddParameter(
                name,
                specified ?? builder.Configuration[$"BLEEPSTORE:AUTH:{key}"] ?? defaultValue,
                secret: true
            );
        }

        if (specified is not null)
            server.WithEnvironment($"BLEEPSTORE__AUTH__{key}", parameter);

        return parameter.Resource;
    }

    /// <summary>
    /// Adds an endpoint that bypasses Aspire's proxy. The proxy would reduce download throughput by a quarter and hide client addresses
    /// from logs and policies.
    /// </summary>
    private static Server WithListener(this Server server, string name, string key, int port, string? host)
    {
        server.WithLoopbackEndpoint(name, port).WithSetting(key, $"{port}");

        // A server that listens on one other address cannot be reached at 127.0.0.1.
        if (
            IPAddress.TryParse(host, out var address)
            && address.AddressFamily == AddressFamily.InterNetwork
            && !address.Equals(IPAddress.Any)
        )
            server.WithEndpoint(name, endpoint => endpoint.TargetHost = address.ToString());

        return server.ApplicationBuilder.Configuration["BLEEPSTORE:SERVER:TLS:CERT"] is { Length: > 0 }
            ? server.WithEndpoint(name, endpoint =>
            {
                endpoint.UriScheme = "https";
                endpoint.TargetHost = "localhost";
            })
            : server;
    }

    /// <summary>
    /// Sets the data directory to <paramref name="directory"/>, or else to <c>BLEEPSTORE__DATA</c>. If neither is set, the server uses the
    /// same default directory as when it is started directly with <c>dotnet run</c>.
    /// </summary>
    private static Server WithData(this Server server, string? directory)
    {
        directory ??= FindPathInEnvironment("BLEEPSTORE__DATA");
        foreach (
            var variable in (string[])["BLEEPSTORE__METADATA__SQLITE__PATH", "BLEEPSTORE__STORAGE__LOCAL__ROOT_DIR"]
        )
        {
            // The server inherits this environment variable. If a data directory is set, the variable would conflict with it, so clear the
            // variable. Otherwise, pass the variable on as an absolute path.
            if (FindPathInEnvironment(variable) is { } path)
                server.WithEnvironment(variable, directory is null ? path : "");
        }

        // This selects the checkout's data directory and free-space reserve, also if an IDE starts the server.
        var checkout = Path.GetFullPath("..", server.ApplicationBuilder.AppHostDirectory);
        server.WithEnvironment("BLEEPSTORE_CHECKOUT", checkout);
        return directory is null ? server : server.WithSetting("data", directory);
    }

    /// <summary>Exports telemetry to the collector configured in the environment, or else to the dashboard if it is enabled.</summary>
    private static Server WithTelemetry(this Server server, HostSettings settings)
    {
        const string endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT";
        if (string.IsNullOrEmpty(Environment.GetEnvironmentVariable(endpoint)) && settings.DashboardPort is not null)
            return server;

        foreach (var variable in (string[])[endpoint, "OTEL_EXPORTER_OTLP_PROTOCOL", "OTEL_EXPORTER_OTLP_HEADERS"])
            server.WithEnvironment(variable, Environment.GetEnvironmentVariable(variable) ?? "");

        return server;
    }

    // Make the path absolute, because the server has a different working directory than the AppHost.
    private static string? FindPathInEnvironment(string variable) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } path ? Path.GetFullPath(path) : null;

    /// <summary>Marks a resource as a server, even if the resource has been converted to a container for publishing.</summary>
    private sealed record ServerAnnotation(Server Server) : IResourceAnnotation;

    private sealed record CredentialsAnnotation(BleepStoreCredentials Credentials) : IResourceAnnotation;
}

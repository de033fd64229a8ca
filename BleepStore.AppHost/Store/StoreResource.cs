using System.Globalization;

namespace BleepStore.AppHost.Store;

/// <summary>Adds the server built from this repository, configured from AppHost arguments and environment variables.</summary>
internal static class StoreResource
{
    private const string S3 = "s3";
    private const string Admin = "admin";

    public static IResourceBuilder<BleepStoreResource> AddStore(this IDistributedApplicationBuilder builder, string name, HostSettings settings)
    {
        var store = builder.AddBleepStore(
            name,
            builder.AddKey("access-key", "BLEEPSTORE:AUTH:ACCESS_KEY", "bleepstore"),
            builder.AddKey("secret-key", "BLEEPSTORE:AUTH:SECRET_KEY", "bleepstore-secret"));
        if (settings.AdminPort is not null || settings.IsPublishing)
            store.WithAdminApi();

        if (settings.IsPublishing)
            store.Publish(name);
        else
            store.Run(settings);
        return store;
    }

    /// <summary>Adds a credential parameter that defaults to the server's own setting.</summary>
    private static IResourceBuilder<ParameterResource> AddKey(this IDistributedApplicationBuilder builder, string name, string serverKey, string defaultValue)
        => builder.TryCreateResourceBuilder<ParameterResource>(name, out var present) ? present
            : builder.ExecutionContext.IsPublishMode ? builder.AddParameter(name, secret: true)
            : builder.AddParameter(name, GetParameterValue(builder, name) ?? builder.Configuration[serverKey] ?? defaultValue, secret: true);

    private static string? GetParameterValue(IDistributedApplicationBuilder builder, string parameter)
        => builder.Configuration[$"Parameters:{parameter}"] is { Length: > 0 } value ? value : null;

    /// <summary>Publishes the server as a container. A project resource cannot mount a volume and would lose its data on every deployment.</summary>
    private static void Publish(this IResourceBuilder<BleepStoreResource> store, string name)
        => store
            .WithDataVolume($"{name}-data")
            .WithEndpoint(S3, endpoint => endpoint.IsExternal = true)
            .PublishAsContainer(container => container.WithDockerfile("..", "BleepStore.AppHost/Dockerfile"));

    private static void Run(this IResourceBuilder<BleepStoreResource> store, HostSettings settings)
    {
        // Use the same bleepstore.yaml as when the server project is started with dotnet run.
        store.WithWorkingDirectory("../BleepStore.Api")
            .WithServerPort(S3, settings.S3Port)
            .WithInheritedSettings()
            .WithTelemetry(settings)
            .WithLifecycleLogging();
        store.WithData(settings.DataDirectory);
        if (settings.AdminPort is { } adminPort)
            store.WithServerPort(Admin, adminPort);

        if (settings.ShutdownTimeout is { } timeout)
            store.WithEnvironment("BLEEPSTORE__SERVER__SHUTDOWN_TIMEOUT", string.Create(CultureInfo.InvariantCulture, $"{timeout.TotalSeconds}s"));
    }

    /// <summary>
    /// Bypasses Aspire's proxy, because the proxy reduces download throughput by a quarter and hides client addresses from logs and
    /// policies.
    /// </summary>
    private static IResourceBuilder<BleepStoreResource> WithServerPort(this IResourceBuilder<BleepStoreResource> store, string name, int port)
        => store.WithEndpoint(name, endpoint =>
        {
            (endpoint.IsProxied, endpoint.Port, endpoint.TargetPort) = (false, port, port);
            if (store.ApplicationBuilder.Configuration["BLEEPSTORE:SERVER:TLS:CERT"] is { Length: > 0 })
                (endpoint.UriScheme, endpoint.TargetHost) = ("https", "localhost");
        });

    /// <summary>
    /// Sets the data directory from the argument or the environment. If neither specifies one, the server uses the same default as when it
    /// is started with <c>dotnet run</c>.
    /// </summary>
    private static void WithData(this IResourceBuilder<BleepStoreResource> store, string? directory)
    {
        var checkout = Path.GetFullPath("..", store.ApplicationBuilder.AppHostDirectory);
        var folder = directory ?? GetPathFromEnvironment("BLEEPSTORE__DATA");
        store.WithDataBindMount(folder ?? Path.Join(checkout, "data"));
        if (folder is not null)
            return;

        store.WithEnvironment(context =>
        {
            context.EnvironmentVariables.Remove("BLEEPSTORE__DATA");
            context.EnvironmentVariables["BLEEPSTORE_CHECKOUT"] = checkout;
            foreach (var variable in (string[])["BLEEPSTORE__METADATA__SQLITE__PATH", "BLEEPSTORE__STORAGE__LOCAL__ROOT_DIR"])
            {
                if (GetPathFromEnvironment(variable) is { } path)
                    context.EnvironmentVariables[variable] = path;
            }
        });
    }

    /// <summary>Lets the inherited environment and the server's configuration file supply settings that were not passed as arguments.</summary>
    private static IResourceBuilder<BleepStoreResource> WithInheritedSettings(this IResourceBuilder<BleepStoreResource> store)
    {
        var builder = store.ApplicationBuilder;
        store.Resource.Region = builder.Configuration["BLEEPSTORE:SERVER:REGION"] ?? store.Resource.Region;
        return store.WithEnvironment(context =>
        {
            context.EnvironmentVariables.Remove("BLEEPSTORE__SERVER__REGION");
            if (GetParameterValue(builder, "access-key") is null)
                context.EnvironmentVariables.Remove("BLEEPSTORE__AUTH__ACCESS_KEY");

            if (GetParameterValue(builder, "secret-key") is null)
                context.EnvironmentVariables.Remove("BLEEPSTORE__AUTH__SECRET_KEY");
        });
    }

    /// <summary>Exports telemetry to the collector configured in the environment, or else to the dashboard if it is enabled.</summary>
    private static IResourceBuilder<BleepStoreResource> WithTelemetry(this IResourceBuilder<BleepStoreResource> store, HostSettings settings)
        => store.WithEnvironment(context =>
        {
            const string endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT";
            var configuredEndpoint = Environment.GetEnvironmentVariable(endpoint);
            if (string.IsNullOrEmpty(configuredEndpoint) && settings.DashboardPort is not null)
                return;

            foreach (var variable in (string[])[endpoint, "OTEL_EXPORTER_OTLP_PROTOCOL", "OTEL_EXPORTER_OTLP_HEADERS"])
                context.EnvironmentVariables[variable] = Environment.GetEnvironmentVariable(variable) ?? "";
        });

    private static string? GetPathFromEnvironment(string variable)
        => Environment.GetEnvironmentVariable(variable) is { Length: > 0 } path ? Path.GetFullPath(path) : null;
}

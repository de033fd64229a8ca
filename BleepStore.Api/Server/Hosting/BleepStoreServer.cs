using System.Diagnostics;
using BleepStore.Api.Authentication.Identities;
using BleepStore.Api.Authentication.Identities.Oidc;
using BleepStore.Api.Authorization;
using BleepStore.Api.Maintenance;
using BleepStore.Api.Maintenance.AccessLogs;
using BleepStore.Api.Maintenance.Background;
using BleepStore.Api.Maintenance.Integrity;
using BleepStore.Api.Maintenance.Pool;
using BleepStore.Api.Minio;
using BleepStore.Api.Pipeline;
using BleepStore.Api.Pipeline.Audit;
using BleepStore.Api.Server.Accounts;
using BleepStore.Api.Server.Admin;
using BleepStore.Api.Server.Configuration;
using BleepStore.Api.Server.Disks;
using BleepStore.Api.Server.Disks.Snapshots;
using BleepStore.Api.Server.Hosting.Http1;
using BleepStore.Api.Server.Observability;
using BleepStore.Api.WebConsole;
using BleepStore.Api.Wire.Protocol;
using BleepStore.ServiceDefaults;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace BleepStore.Api.Server.Hosting;

/// <summary>A running server: the open store, its listeners and its background services.</summary>
internal sealed partial class BleepStoreServer : IAsyncDisposable
{
    private static readonly TimeSpan IdleStopTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ForcedStopTimeout = TimeSpan.FromMilliseconds(200);

    private readonly WebApplication _application;
    private readonly OpenedStore _store;
    private readonly BleepStoreOptions _options;
    private readonly TimeProvider _time;
    private bool _isStopped;

    private BleepStoreServer(
        WebApplication application, OpenedStore store, BleepStoreOptions options, TimeProvider time, Listeners listeners)
    {
        _application = application;
        _store = store;
        _options = options;
        _time = time;
        var bound = application.Services.GetRequiredService<IServer>().Features.GetRequiredFeature<IServerAddressesFeature>().Addresses;
        S3Url = listeners.FindUrl(ListenerKind.S3, bound) ?? throw new InvalidOperationException("The server has no S3 listener.");
        AdminUrl = listeners.FindUrl(ListenerKind.Admin, bound);
        Services.GetRequiredService<ConsoleAddresses>().Bind(AdminUrl);
    }

    public Uri S3Url { get; }

    /// <summary>The admin API URL, or null if the admin API is disabled.</summary>
    public Uri? AdminUrl { get; }

    /// <summary>Canceled when the server stops, including after a fatal background failure.</summary>
    public CancellationToken Stopping => Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;

    public IServiceProvider Services => _application.Services;

    /// <summary>Opens the store and binds the listeners. When the task completes, the server is accepting requests.</summary>
    /// <exception cref="ConfigurationException">A configuration value is invalid.</exception>
    /// <exception cref="StartException">The store or an address cannot be used.</exception>
    public static async Task<BleepStoreServer> StartAsync(
        BleepStoreOptions options, HostEnvironmentValues environment, CancellationToken cancellationToken)
    {
        RaiseThreadPoolMinimum();
        environment = environment.WithClusterRootKey(options);
        var isStarted = false;
        var builder = CreateBuilder(options, environment, () => Volatile.Read(ref isStarted));
        var certificates = options.Server.IsTls ? TlsCertificates.Open(options.Server) : null;
        var listeners = new Listeners(options, certificates);
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration().ConfigureKestrel(listeners.Configure);
        builder.Services.Configure<SocketTransportOptions>(listeners.Configure);
        SocketBuffers.Register(builder.Services);

        var store = await StoreOpener.OpenAsync(options, environment, cancellationToken);
        WebApplication? application = null;
        try
        {
            builder.Services.AddSingleton(await RootAccount.ResolveAsync(store.Metadata, options.Auth.AccessKey, cancellationToken));
            AddServices(builder.Services, options, environment, store);
            if (certificates is not null)
            {
                builder.Services.AddSingleton(certificates);
                builder.Services.AddSingleton<CertificateRenewal>();
                builder.Services.AddHostedService(provider => provider.GetRequiredService<CertificateRenewal>());
            }

            application = builder.Build();
            application.Run(application.Services.GetRequiredService<RequestDispatcher>().InvokeAsync);
            await application.StartAsync(cancellationToken);
            var server = new BleepStoreServer(application, store, options, environment.Time, listeners);
            application.Services.GetRequiredService<DrainState>().MarkReady();
            Volatile.Write(ref isStarted, true);
            server.LogStartup(environment.Terminal);
            return server;
        }
        catch
        {
            if (application is not null)
            {
                await application.DisposeAsync();
            }

            await store.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Shuts down gracefully. For the duration of <c>server.drain_delay</c>, the server fails its readiness probe but keeps serving. It then rejects
    /// new requests and waits for in-flight requests.
    /// </summary>
    /// <param name="abort">Cancel this token to stop without waiting for the drain delay or for in-flight requests.</param>
    public async Task StopAsync(CancellationToken abort)
    {
        if (_isStopped)
        {
            return;
        }

        _isStopped = true;
        var drain = Services.GetRequiredService<DrainState>();
        var logger = Services.GetRequiredService<ILogger<BleepStoreServer>>();
        drain.MarkNotReady();
        Log.Stopping(logger, drain.InFlight);
        using var timeout = new CancellationTokenSource();
        await using var link = abort.Register(timeout.Cancel);
        try
        {
            await _time.DelayAsync(_options.Server.DrainDelay, timeout.Token);
            await _time.WaitAsync(drain.DrainAsync(), _options.Server.ShutdownTimeout, timeout.Token);
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            _ = drain.DrainAsync();
            if (drain.InFlight > 0)
            {
                Log.RequestsAborted(logger, drain.InFlight);
            }
        }

        // The grace period is over. Wait only for background services to finish their current step.
        using var end = new CancellationTokenSource(drain.InFlight == 0 ? IdleStopTimeout : ForcedStopTimeout, _time);
        await _application.StopAsync(end.Token);
        if (Services.GetService<MetadataSnapshots>() is { } snapshots)
        {
            await snapshots.FinishAsync(abort);
        }

        Log.Stopped(logger);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync(new CancellationToken(canceled: true));
        await _application.DisposeAsync();
        await _store.DisposeAsync();
    }

    private static WebApplicationBuilder CreateBuilder(BleepStoreOptions options, HostEnvironmentValues environment, Func<bool> isStarted)
    {
        // The empty builder loads no files or environment variables, so the options are the only source of configuration.
        var builder = WebApplication.CreateEmptyBuilder(
            new WebApplicationOptions { ApplicationName = "bleepstore", EnvironmentName = Environments.Production });
        builder.Configuration.AddInMemoryCollection(environment.Variables
            .Where(variable => variable.Key.StartsWith("OTEL_", StringComparison.Ordinal))
            .Select(variable => KeyValuePair.Create(variable.Key, (string?)variable.Value)));

        // This filter overrides the minimum log level, so the audit log is written even if that level is above Information.
        builder.Logging.AddFilter(AuditLog.Category, options.Logging.AuditLog ? LogLevel.Information : LogLevel.None);
        if (environment.ConfigureLogging is { } configure)
        {
            configure(builder.Logging);
        }
        else
        {
            ConsoleLogging.Configure(builder.Logging, options.Logging, isStarted);
        }

        ConsoleLogging.SuppressRequestUrls(builder.Logging, options.Logging.Level);
        ConsoleLogging.SuppressHttp2Errors(builder.Logging, options.Logging.Level);
        builder.AddServiceDefaults();
        if (!options.Queue.RedisTargets.IsEmpty)
        {
            RedisClients.Add(builder, options);
        }

        return builder;
    }

    private static void AddServices(
        IServiceCollection services, BleepStoreOptions options, HostEnvironmentValues environment, OpenedStore store)
    {
        var hostServices = services.Count;
        services.AddSingleton<IHostLifetime, NoLifetime>();
        services.AddSingleton(options);
        services.AddSingleton(environment.Time);
        services.AddSingleton<DrainState>();
        services.AddSingleton<ForwardedHeadersResolver>();
        services.AddSingleton<DiagnosticSource, BadRequestEvents>();
        services.AddSingleton<ReadConsistencySelector>();
        services.AddSingleton<RequestDispatcher>();
        services.AddWebConsole();
        services.AddStore(store, options, environment);
        services.AddSingleton(options.Encryption.ToSettings());
        services.AddSingleton(options.Queue);
        services.AddAdmission(options, store.Pool?.Status.Code, environment.Time);
        services.AddS3(new S3Settings(
            options.Server.Region, options.Server.Domains, options.Server.MaxObjectSize, options.Limits.UploadLease, options.Auth.SignatureV2)
        {
            AccessLogs = new AccessLogSettings(options.Logging.DeliveryInterval),
            Lifecycle = options.Lifecycle,
            WebsiteDomains = options.Server.WebsiteDomains,
            CorsDefaultOrigins = options.Server.CorsDefaultOrigins,
            AllowDefaultCredentials = options.Auth.AllowDefaultCredentials,
        });
        services.AddSingleton(options.Scrub);
        services.AddHostedService<ScrubSchedule>();
        services.AddSingleton(environment);
        services.AddBackups(store, options, environment);
        services.AddDiskOperations(store, options);
        if (options.Server.IsReadOnly)
        {
            // Every background service registered so far can change the store, so read-only mode removes them all.
            foreach (var service in services.Skip(hostServices).Where(service => service.ServiceType == typeof(IHostedService)).ToArray())
            {
                services.Remove(service);
            }
        }

        if (store.Pool is not null)
        {
            services.AddHostedService<PoolMaintenance>();
        }

        if (environment.OwnsProcess)
        {
            services.AddHostedService(provider => new IdleMemoryTrimmer(provider.GetRequiredService<TimeProvider>()));
        }

        services.AddSingleton(new ConfiguredAccessKeys([options.Auth.AccessKey, .. options.Auth.Users.Select(user => user.AccessKey)]));
        services.AddAdmin();
        services.AddQueryServices();
        services.AddSingleton(provider => new OidcSettings(provider.GetRequiredService<RootAccount>().Id, options.Auth.TrustedHosts));
        services.AddHostedService<InaccessibleBucketWarning>();
        services.AddSingleton<IPrincipalPolicies, IdentityPolicies>();
        services.AddObservability(
            new ObservabilitySettings(
                options.Observability.Metrics,
                options.Observability.MetricsPublic,
                options.Observability.HealthCheck,
                options.Logging.AccessLog,
                options.Server.AdminToken,
                options.Server.Region)
            { UsageSeries = options.Observability.UsageSeries },
            provider => () => provider.GetRequiredService<DrainState>().IsReady);
        if (options.Server.Compatibility == Compatibility.Minio)
        {
            services.AddMinio();
        }

        environment.ConfigureServices?.Invoke(services);
    }

    private static void RaiseThreadPoolMinimum()
    {
        // Each fsync blocks a thread, and by default the thread pool adds only one thread per second, which is too slow.
        const int perProcessor = 8;
        ThreadPool.GetMinThreads(out var workers, out var completionPorts);
        ThreadPool.SetMinThreads(Math.Max(workers, Environment.ProcessorCount * perProcessor), completionPorts);
    }

    private void LogStartup(TextWriter? terminal)
    {
        var logger = Services.GetRequiredService<ILogger<BleepStoreServer>>();
        if (terminal is not null && _options.Logging is { Format: LogFormat.Text, Level: <= LogLevel.Information })
        {
            terminal.WriteLine(StartupBanner.ForTerminal(_options, S3Url, AdminUrl));
            DiskOperations.AnnounceRedundancy(Services, terminal);
        }
        else
        {
            Log.Started(
                logger,
                BuildInformation.Version,
                S3Url.GetLeftPart(UriPartial.Authority),
                AdminUrl?.GetLeftPart(UriPartial.Authority) ?? "off",
                StartupBanner.DescribeDataLocation(_options),
                _store.Metadata.Engine,
                _store.Storage.Name);
            DiskOperations.AnnounceRedundancy(Services, terminal: null);
            if (StartupBanner.HasDefaultKeys(_options))
            {
                Log.DefaultCredentials(logger, CredentialOptions.DefaultAccessKey, CredentialOptions.DefaultSecretKey);
            }
        }

        if (_options.Server.IsReadOnly)
        {
            Log.ReadOnly(logger);
        }

        if (_store.Storage.IsDurable != _store.Metadata.IsDurable)
        {
            Log.MixedDurability(logger);
        }

        if (NetworkFileSystem.Find(_options) is var (path, kind))
        {
            Log.NetworkFileSystemDetected(logger, path, kind);
        }
    }

    /// <summary>Disables the host's signal handling so that only the caller stops the server.</summary>
    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private static partial class Log
    {
        [LoggerMessage(
            1301,
            LogLevel.Information,
            "BleepStore {Version} is serving S3 on {S3Url} (admin: {AdminUrl}; data: {Data}; metadata: {Engine}, storage: {Backend})")]
        public static partial void Started(ILogger logger, string version, string s3Url, string adminUrl, string data, string engine, string backend);

        [LoggerMessage(
            1302,
            LogLevel.Information,
            "Using the well-known default credentials (access key {AccessKey}, secret {SecretKey}). "
            + "Anyone who can connect has full access. Set auth.access_key and auth.secret_key")]
        public static partial void DefaultCredentials(ILogger logger, string accessKey, string secretKey);

        [LoggerMessage(
            1306,
            LogLevel.Warning,
            "Either metadata.engine or storage.backend is set to memory, but the other is persistent. "
                + "After a restart, objects will be unreadable but will still use space. Set both to memory, or neither")]
        public static partial void MixedDurability(ILogger logger);

        [LoggerMessage(
            1307,
            LogLevel.Warning,
            "{Path} is on a network file system ({Kind}), where a crash or a second server can corrupt the store. Use a local disk")]
        public static partial void NetworkFileSystemDetected(ILogger logger, string path, string kind);

        [LoggerMessage(1309, LogLevel.Warning, "Running in read-only mode: writes are rejected and background work is disabled")]
        public static partial void ReadOnly(ILogger logger);

        [LoggerMessage(1303, LogLevel.Information, "Stopping the server: {InFlight} requests are in flight")]
        public static partial void Stopping(ILogger logger, int inFlight);

        [LoggerMessage(1304, LogLevel.Warning, "Shutdown grace period ended; aborting {InFlight} requests")]
        public static partial void RequestsAborted(ILogger logger, int inFlight);

        [LoggerMessage(1305, LogLevel.Information, "Stopped the server")]
        public static partial void Stopped(ILogger logger);
    }
}

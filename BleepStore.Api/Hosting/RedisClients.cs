using BleepStore.Configuration;
using BleepStore.Events.Delivery;
using BleepStore.Events.Redis;
using OpenTelemetry.Trace;
using StackExchange.Redis;

namespace BleepStore.Api.Hosting;

/// <summary>
/// Gives each Redis event target a client from Aspire's Redis integration, which adds tracing and logging. Calling this class loads the
/// integration's assemblies, so call it only if a Redis target is configured.
/// </summary>
internal static class RedisClients
{
    public static void Add(IHostApplicationBuilder builder, BleepStoreOptions options)
    {
        if (options.Logging.Level > LogLevel.Debug)
        {
            // The client logs every step of every reconnect. Event delivery already logs each outage once.
            builder.Logging.AddFilter("StackExchange.Redis", LogLevel.None);
        }

        foreach (var (target, settings) in options.Queue.RedisTargets)
        {
            var transport = new RedisTransport(settings);
            AddClient(builder, target, settings.Get("url"), transport);
            builder.Services.AddSingleton(services => new HostedSink(target, () =>
                RotatingSink.Create(settings, current => CreateSink(services, current))
            ));

            // The integration's client is a singleton with the credentials of the startup.
            RedisSink CreateSink(IServiceProvider services, SinkSettings current) =>
                current == settings && settings.Secret is not { WasReplaced: true }
                    ? new RedisSink(settings, transport, () => ResolveAsync(services, target))
                    : new RedisSink(current);
        }
    }

    private static void AddClient(IHostApplicationBuilder builder, string key, string address, RedisTransport transport)
    {
        var parsed = RedisAddress.Parse(address);

        // A connection string cannot express credentials that contain a comma, so they are passed separately.
        var user = parsed.User;
        var password = parsed.Password;
        parsed.User = null;
        parsed.Password = null;
        builder.AddKeyedRedisClient(
            key,
            settings =>
            {
                settings.ConnectionString = parsed.ToString(includePassword: true);
                settings.DisableTracing = !builder.Services.Any(service =>
                    service.ServiceType == typeof(TracerProvider)
                );

                // Turn off the integration's health check, because the server's queue health check already covers every kind of target.
                // Also, an unavailable Redis server must not delay startup or fail the readiness probe.
                settings.DisableHealthChecks = true;
                settings.DisableAutoActivation = true;
            },
            client =>
            {
                client.User = user;
                client.Password = password;
                transport.Configure(client);
            }
        );
    }

    // Use a dedicated thread, because the integration connects synchronously and would block a thread pool thread.
    private static Task<IConnectionMultiplexer> ResolveAsync(IServiceProvider services, string key) =>
        Task.Factory.StartNew(
            () => services.GetRequiredKeyedService<IConnectionMultiplexer>(key),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
}

using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace BleepStore.AppHost.Store;

/// <summary>Logs a server's endpoint and exit code. Without a dashboard, the AppHost stops when the server exits.</summary>
internal static partial class StoreLifecycleLogging
{
    public static IResourceBuilder<BleepStoreResource> WithLifecycleLogging(this IResourceBuilder<BleepStoreResource> store)
        => store
            .OnResourceReady((resource, ready, _) =>
            {
                Log.Ready(GetLogger(ready.Services), resource.Name, resource.GetEndpoint("s3").Url);
                return Task.CompletedTask;
            })
            .OnResourceStopped((resource, stopped, _) =>
            {
                var lifetime = stopped.Services.GetRequiredService<IHostApplicationLifetime>();
                if (lifetime.ApplicationStopping.IsCancellationRequested)
                    return Task.CompletedTask;

                var code = stopped.ResourceEvent.Snapshot.ExitCode;
                Log.Exited(GetLogger(stopped.Services), resource.Name, code);
                if (stopped.Services.GetRequiredService<DistributedApplicationOptions>().DisableDashboard)
                {
                    Environment.ExitCode = code is null or 0 ? 1 : code.Value;
                    lifetime.StopApplication();
                }

                return Task.CompletedTask;
            });

    private static ILogger GetLogger(IServiceProvider services) => services.GetRequiredService<ILoggerFactory>().CreateLogger("BleepStore");

    private static partial class Log
    {
        [LoggerMessage(1, LogLevel.Information, "{Name} is ready: S3 endpoint {Url}")]
        public static partial void Ready(ILogger logger, string name, string url);

        [LoggerMessage(2, LogLevel.Error, "{Name} exited with code {Code}; see its log for details")]
        public static partial void Exited(ILogger logger, string name, int? code);
    }
}

using System.Collections.Immutable;
using BleepStore.Admin.Observability.Health;
using BleepStore.Admin.Observability.Metrics;
using BleepStore.Common;
using BleepStore.Maintenance.Lifecycle;
using BleepStore.S3.Operations.OpenApi;
using BleepStore.S3.Pipeline;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.S3.Requests;
using BleepStore.ServiceDefaults;
using BleepStore.WebConsole;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace BleepStore.Admin.Observability;

/// <summary>Settings for metrics, health checks and access logging.</summary>
/// <param name="Metrics"><c>observability.metrics</c>.</param>
/// <param name="MetricsPublic"><c>observability.metrics_public</c>.</param>
/// <param name="HealthCheck"><c>observability.health_check</c>.</param>
/// <param name="AccessLog"><c>logging.access_log</c>.</param>
/// <param name="AdminToken"><c>server.admin_token</c>; null for none.</param>
/// <param name="Region"><c>server.region</c>.</param>
internal sealed record ObservabilitySettings(
    bool Metrics = true,
    bool MetricsPublic = false,
    bool HealthCheck = true,
    bool AccessLog = true,
    RotatingSecret? AdminToken = null,
    string Region = "us-east-1"
)
{
    /// <summary><c>observability.usage_series</c>.</summary>
    public int UsageSeries { get; init; }

    /// <summary><c>observability.metrics_token</c>; null for none.</summary>
    public RotatingSecret? MetricsToken { get; init; }

    /// <summary><c>server.domains</c>.</summary>
    public ImmutableArray<string> Domains { get; init; } = [];
}

/// <summary>Registers metrics, access logging, health checks and the OpenAPI document.</summary>
internal static class ObservabilityServiceCollectionExtensions
{
    /// <summary>
    /// Adds <see cref="SystemEndpoints"/> and the request observers. The caller must register <c>IMetadataStore</c>, <c>IObjectStorage</c>,
    /// <c>S3RequestParser</c>, <c>CorruptionCounters</c>, <c>IntegrityChecks</c>, <c>TimeProvider</c> and logging.
    /// </summary>
    /// <param name="isReady">Creates the readiness callback used by <c>/readyz</c>.</param>
    public static IServiceCollection AddObservability(
        this IServiceCollection services,
        ObservabilitySettings settings,
        Func<IServiceProvider, Func<bool>> isReady
    )
    {
        if (settings.Metrics)
        {
            RotatingSecret?[] tokens = [settings.MetricsToken, settings.AdminToken];
            AddMetrics(
                services,
                new MetricsAccess(
                    settings.MetricsPublic,
                    [.. tokens.OfType<RotatingSecret>()],
                    ShowsNames: settings.UsageSeries > 0
                )
                {
                    Domains = settings.Domains,
                }
            );
        }

        if (settings is { Metrics: true, UsageSeries: > 0 })
        {
            services.AddSingleton(provider =>
                ActivatorUtilities.CreateInstance<UsageGauges>(provider, settings.UsageSeries)
            );
            services.AddSingleton<IRequestObserver, BucketTraffic>();
        }

        if (settings is { Metrics: true, HealthCheck: true })
        {
            services.AddSingleton<HealthGauges>();
        }

        if (settings.AccessLog)
        {
            services.AddSingleton<IRequestObserver, AccessLog>();
            services.AddSingleton<IDeletionObserver, AccessLog>();
        }

        AddHealthChecks(services);
        services.AddSingleton<QueueSummary>();
        services.AddSingleton(provider => new HealthEndpoints(
            provider.GetRequiredService<HealthMonitor>(),
            isReady(provider),
            settings.HealthCheck
        )
        {
            WriteSummaryAsync = provider.GetRequiredService<QueueSummary>().WriteAsync,
        });
        services.AddSingleton(_ => OpenApiDocument.ForAllOperations());
        services.AddSingleton<ApiDocumentEndpoints>();
        services.AddSingleton(provider => new SystemEndpoints(
            provider.GetRequiredService<HealthEndpoints>(),
            provider.GetService<MetricsEndpoint>(),
            provider.GetRequiredService<ApiDocumentEndpoints>(),
            settings.Region,
            host => provider.GetRequiredService<S3RequestParser>().FindHostBucket(host) is not null,
            request => provider.GetService<ConsoleAddresses>()?.PageFor(request),
            provider.GetService<RequestAdmission>()
        ));
        return services;
    }

    private static void AddHealthChecks(IServiceCollection services)
    {
        var checks = services
            .AddDefaultHealthChecks()
            .AddCheck<MetadataHealthCheck>("metadata")
            .AddCheck<StorageHealthCheck>("storage");
        services
            .AddOptions<HealthCheckServiceOptions>()
            .Configure<IEnumerable<IHealthCondition>>(
                (options, conditions) =>
                {
                    foreach (var condition in conditions)
                    {
                        options.Registrations.Add(
                            new(
                                condition.Name,
                                new ConditionCheck(condition),
                                HealthStatus.Degraded,
                                [HealthMonitor.PassiveTag]
                            )
                        );
                    }
                }
            );
        checks.AddCheck<QueueHealthCheck>("queue", HealthStatus.Degraded, [HealthMonitor.PassiveTag]);

        var timeout = Deadlines.Scale(HealthCheckRunner.DefaultTimeout);
        services.PostConfigure<HealthCheckServiceOptions>(options =>
        {
            foreach (var check in options.Registrations.Where(check => check.Timeout == Timeout.InfiniteTimeSpan))
            {
                check.Timeout = timeout;
            }
        });
    }

    private static void AddMetrics(IServiceCollection services, MetricsAccess access)
    {
        services.AddMetrics();
        services.AddSingleton(access);
        services.AddSingleton<StoreInstruments>();
        services.AddSingleton<ProcessInstruments>();
        services.AddSingleton<StoreGauges>();
        services.AddSingleton<StorageGauges>();
        services.AddSingleton<IGaugeSet, DatabaseGauges>();
        services.AddSingleton<IGaugeSet, JobGauges>();
        services.AddSingleton<IntegrityGauges>();
        services.AddSingleton<BackupGauges>();
        services.TryAddSingleton<LifecycleCounts>();
        services.AddSingleton<LifecycleGauges>();
        services.AddSingleton<EventGauges>();
        services.AddSingleton<AdmissionGauges>();
        services.AddSingleton<MetricsRegistry>();
        services.AddSingleton<IRequestObserver, RequestMetrics>();
        services.AddSingleton(provider =>
        {
            // Nothing depends on these services, so resolve them here to register their instruments.
            _ = provider.GetRequiredService<ProcessInstruments>();
            _ = provider.GetRequiredService<StorageGauges>();
            _ = provider.GetServices<IGaugeSet>();
            _ = provider.GetRequiredService<IntegrityGauges>();
            _ = provider.GetRequiredService<BackupGauges>();
            _ = provider.GetRequiredService<LifecycleGauges>();
            _ = provider.GetRequiredService<EventGauges>();
            _ = provider.GetRequiredService<AdmissionGauges>();
            return ActivatorUtilities.CreateInstance<MetricsEndpoint>(provider);
        });
    }
}

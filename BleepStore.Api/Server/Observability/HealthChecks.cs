using System.Collections.Immutable;
using BleepStore.Api.Authentication.Identities;
using BleepStore.Api.Authentication.Signatures;
using BleepStore.Api.Maintenance;
using BleepStore.Api.Maintenance.Events;
using BleepStore.Metadata;
using BleepStore.Storage;

namespace BleepStore.Api.Server.Observability;

/// <summary>The result of a health check, by component.</summary>
internal sealed record HealthReport(ImmutableArray<KeyValuePair<string, ComponentHealth>> Components)
{
    /// <summary>True if the server can serve S3 requests.</summary>
    public bool CanServe => Components.All(component => component.Value.CanServe);

    /// <summary>True if no component has failed or is degraded.</summary>
    public bool IsFullyHealthy => Components.All(component => component.Value.Error is null);
}

/// <summary>
/// Checks the metadata, the storage, and each registered <c>IHealthCondition</c>. Concurrent callers share one check, and the result is cached for
/// one second, so unauthenticated probes cannot overload the store.
/// </summary>
internal sealed class HealthChecks(
    IMetadataStore metadata, IObjectStorage storage, TimeProvider time, ILogger<HealthChecks> logger, EventDelivery? delivery = null,
    IEnumerable<IHealthCondition>? conditions = null, RootKey? rootKey = null)
{
    internal static readonly TimeSpan CacheDuration = TimeSpan.FromSeconds(1);

    private readonly ImmutableArray<ComponentCheck> _checks =
    [
        new("metadata", token => CheckMetadataAsync(metadata, rootKey, token), time, logger),
        new("storage", storage.CheckHealthAsync, time, logger),
    ];

    private readonly Lock _lock = new();
    private Task<HealthReport>? _current;
    private long _finishedAt;

    /// <summary>Returns a report that is at most one second old.</summary>
    public Task<HealthReport> CheckAsync(CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            if (_current is null || (_current.IsCompleted && time.GetElapsedTime(_finishedAt) >= CacheDuration))
            {
                _current = RunAsync();
            }

            return _current.WaitAsync(cancellationToken);
        }
    }

    private static async ValueTask CheckMetadataAsync(IMetadataStore store, RootKey? key, CancellationToken cancellationToken)
    {
        await store.CheckHealthAsync(cancellationToken);

        // Another server may have rotated the root key, which encrypts stored secrets, because rotation cannot detect read-only servers. Verify that
        // this server's key can still decrypt the stored secrets.
        if (key is not null && store.IsShared && await store.ListCredentialsAsync(after: null, limit: 1, cancellationToken) is [var credential])
        {
            _ = key.Unwrap(credential.WrappedSecret.Span, StoreCredentialLookup.ContextOf(credential.AccessKey));
        }
    }

    private static KeyValuePair<string, ComponentHealth> Evaluate(IHealthCondition condition)
    {
        var problem = condition.FindProblem();
        return KeyValuePair.Create(condition.Name, new ComponentHealth(problem, TimeSpan.Zero) { IsNonCritical = true, PublicMessage = problem });
    }

    private async Task<HealthReport> RunAsync()
    {
        var components = await Task.WhenAll(_checks.Select(async check => KeyValuePair.Create(check.Name, await check.CheckAsync())));
        components = [.. components, .. (conditions ?? []).Select(Evaluate)];
        _finishedAt = time.GetTimestamp();
        return new HealthReport(delivery?.HasTargets == true
            ? [.. components, KeyValuePair.Create("queue", new ComponentHealth(delivery.FindPauseReason(), TimeSpan.Zero) { IsNonCritical = true })]
            : [.. components]);
    }
}

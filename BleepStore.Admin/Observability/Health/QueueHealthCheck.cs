using BleepStore.Common;
using BleepStore.Events.Delivery;
using BleepStore.ServiceDefaults;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace BleepStore.Admin.Observability.Health;

/// <summary>
/// Reports the server as degraded while delivery to an event target is paused. Only the finding says why
/// delivery is paused, because that text could reveal a broker's address.
/// </summary>
internal sealed class QueueHealthCheck(EventDelivery? delivery = null) : IHealthCheck
{
    public Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context,
        CancellationToken cancellationToken = default
    )
    {
        if (delivery is not { HasTargets: true })
        {
            return Task.FromResult(HealthMonitor.NotConfigured);
        }

        return Task.FromResult(
            delivery.FindPauseReason() is { } reason
                ? StatusKinds.EventsPaused.Create($"Event delivery is paused for {reason}").ToPrivateResult()
                : HealthCheckResult.Healthy()
        );
    }
}

using BleepStore.Common;
using BleepStore.Events.Delivery;
using BleepStore.ServiceDefaults;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace BleepStore.Admin.Observability.Health;

/// <summary>
/// Reports the server as degraded while delivery to an event target is paused, or its backlog is full. Only the finding says why
/// delivery is paused, because that text could reveal a broker's address.
/// </summary>
internal sealed class QueueHealthCheck(EventDelivery? delivery = null, HeldTargets? held = null) : IHealthCheck
{
    private static readonly StatusAction AddTarget = StatusAction.Read(
        "Add the missing target, restart, and run 'bleepstore events redrive'. "
            + "If you do not need it, remove its rules, and run 'bleepstore events drop --target NAME'.",
        "docs/use/events.md#missing-targets"
    );

    public Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context,
        CancellationToken cancellationToken = default
    ) => Task.FromResult(Check());

    private HealthCheckResult Check()
    {
        if (delivery is null or { HasTargets: false, IsFull: false })
        {
            return HealthMonitor.NotConfigured;
        }

        if (delivery.FindPauseReason() is { } reason)
        {
            return StatusKinds.EventsPaused.Create($"Event delivery is paused for {reason}").ToPrivateResult();
        }

        if (delivery.FullTargets is [var full, ..])
        {
            var message =
                $"The backlog of {full} has reached queue.max_pending, so writes that produce events for this target are rejected.";
            var finding = StatusKinds.EventBacklogFull.Create(message);
            var action = FindOtherAction(full, delivery) ?? finding.Action;
            return (finding with { Action = action }).ToPrivateResult();
        }

        return HealthCheckResult.Healthy();
    }

    // The usual advice is to wait, but a held or missing target never catches up.
    private StatusAction? FindOtherAction(string target, EventDelivery events)
    {
        if (held is not null && held.Names.Contains(target))
        {
            return StatusAction.Read(HeldTargets.Explain(target), "docs/reference/ownership.md#held-events");
        }

        return events.GetTargets().Any(known => known.Name == target) ? null : AddTarget;
    }
}

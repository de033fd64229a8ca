using System.Text.Json;
using BleepStore.Common;
using BleepStore.Events.Delivery;
using BleepStore.ServiceDefaults;

namespace BleepStore.Admin.Observability.Health;

/// <summary>
/// Writes the <c>queue</c> property of <c>/health</c>. It is not a health check, so that a slow broker cannot delay <c>/readyz</c>. The
/// endpoint is unauthenticated, so callers share one connection test, and its result is cached.
/// </summary>
internal sealed class QueueSummary(TimeProvider time, EventDelivery? delivery = null, DeliverySettings? settings = null)
{
    private readonly Lock _lock = new();
    private Task<bool>? _test;
    private long _testedAt;

    private static TimeSpan ConnectTimeout => Deadlines.Scale(TimeSpan.FromSeconds(2));

    public async Task WriteAsync(Utf8JsonWriter json, CancellationToken cancellationToken)
    {
        // A read-only server does not start event delivery.
        if (delivery is not { HasTargets: true, ExecuteTask: not null } || settings is null)
        {
            return;
        }

        var isConnected = await IsConnectedAsync(delivery).WaitAsync(cancellationToken);
        var pending = delivery.Pending;
        json.WriteStartObject("queue");
        json.WriteString("backend", settings.Backend);
        json.WriteBoolean("connected", isConnected);
        json.WriteNumber("pending_tasks", pending.Events);
        json.WriteNumber("dead_letter_count", pending.DeadLetters);
        json.WriteEndObject();
    }

    private Task<bool> IsConnectedAsync(EventDelivery events)
    {
        lock (_lock)
        {
            return _test is null || (_test.IsCompleted && time.GetElapsedTime(_testedAt) >= HealthMonitor.CacheDuration)
                ? _test = TestAsync(events)
                : _test;
        }
    }

    private async Task<bool> TestAsync(EventDelivery events)
    {
        using var timeout = new CancellationTokenSource(ConnectTimeout, time);
        var isConnected = await events.IsConnectedAsync(timeout.Token);
        _testedAt = time.GetTimestamp();
        return isConnected;
    }
}

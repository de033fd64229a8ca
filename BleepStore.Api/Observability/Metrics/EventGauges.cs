using System.Diagnostics.Metrics;
using BleepStore.Events.Delivery;

namespace BleepStore.Api.Observability.Metrics;

/// <summary>Publishes event delivery metrics.</summary>
internal sealed class EventGauges
{
    public EventGauges(StoreInstruments instruments, EventDelivery? delivery = null, DeliveryCounts? counts = null)
    {
        if (delivery is null || counts is null)
        {
            return;
        }

        var meter = instruments.Meter;
        meter.CreateObservableGauge("bleepstore_queue_pending", () => delivery.Pending.Events, description: "Events awaiting delivery.");
        meter.CreateObservableGauge("bleepstore_queue_dead_letter", () => delivery.Pending.DeadLetters, description: "Events in the dead-letter queue.");
        meter.CreateObservableCounter(
            "bleepstore_queue_published_total", () => Read(counts, target => target.Delivered), description: "Events acknowledged by the target.");
        meter.CreateObservableCounter(
            "bleepstore_queue_failed_total", () => Read(counts, target => target.Rejected), description: "Delivery attempts rejected by the target.");
        meter.CreateObservableCounter(
            "bleepstore_queue_latency_seconds_total",
            () => Read(counts, target => target.Latency.TotalSeconds),
            "s",
            "Total time from event creation to acknowledgment. To get the mean latency, divide by the number of published events.");
    }

    private static IEnumerable<Measurement<T>> Read<T>(DeliveryCounts counts, Func<TargetCounts, T> select)
        where T : struct
        => counts.Targets.Where(target => target.Key.Length > 0)
            .Select(target => new Measurement<T>(select(target.Value), new KeyValuePair<string, object?>("target", target.Key)));
}

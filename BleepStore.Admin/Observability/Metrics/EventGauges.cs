using System.Diagnostics.Metrics;
using BleepStore.Events.Delivery;

namespace BleepStore.Admin.Observability.Metrics;

/// <summary>Publishes event delivery metrics.</summary>
internal sealed class EventGauges
{
    private static readonly double[] LatencyBoundariesMs =
    [
        10,
        25,
        50,
        100,
        250,
        500,
        1000,
        2500,
        5000,
        10_000,
        60_000,
        600_000,
        3_600_000,
    ];

    public EventGauges(
        StoreInstruments instruments,
        EventDelivery? delivery = null,
        DeliveryCounts? counts = null,
        DeliverySettings? settings = null
    )
    {
        if (delivery is null || counts is null || settings is null)
        {
            return;
        }

        var meter = instruments.Meter;
        meter.CreateObservableGauge(
            "bleepstore_queue_pending",
            () => delivery.Pending.Events,
            description: "Events awaiting delivery."
        );
        meter.CreateObservableGauge(
            "bleepstore_queue_dead_letter",
            () => delivery.Pending.DeadLetters,
            description: "Events in the dead-letter queue."
        );
        meter.CreateObservableCounter(
            "bleepstore_queue_published_total",
            () => Read(counts, target => target.Delivered),
            description: "Events acknowledged by the target."
        );
        meter.CreateObservableCounter(
            "bleepstore_queue_failed_total",
            () => Read(counts, target => target.Rejected),
            description: "Delivery attempts rejected by the target."
        );
        meter.CreateObservableCounter(
            "bleepstore_queue_latency_seconds_total",
            () => Read(counts, target => target.Latency.TotalSeconds),
            "s",
            "Total time from event creation to acknowledgment. To get the mean latency, divide by the number of published events."
        );
        meter.CreateObservableCounter(
            "bleepstore_queue_consumed_total",
            () =>
                settings.Targets.Select(target => new Measurement<long>(
                    counts.CountConsumed(target.Name),
                    Label(target.Name)
                )),
            description: "Events taken from the queue: acknowledged by the target, or dead-lettered after it rejected them."
        );
        meter.CreateObservableCounter(
            "bleepstore_queue_discarded_total",
            () => counts.Discarded.Select(target => new Measurement<long>(target.Value, Label(target.Key))),
            description: "Events discarded because their target is missing and its backlog is full."
        );

        // The instrument has no unit, because exporters would append the unit to its name.
        var latency = meter.CreateHistogram(
            "bleepstore_queue_latency_ms",
            unit: null,
            "Time from event creation to acknowledgment, in milliseconds.",
            tags: null,
            new InstrumentAdvice<double> { HistogramBucketBoundaries = LatencyBoundariesMs }
        );
        counts.OnDelivered = (target, elapsed) => latency.Record(elapsed.TotalMilliseconds, Label(target));
    }

    private static KeyValuePair<string, object?> Label(string target) => new("target", target);

    private static IEnumerable<Measurement<T>> Read<T>(DeliveryCounts counts, Func<TargetCounts, T> select)
        where T : struct =>
        counts
            .Targets.Where(target => target.Key.Length > 0)
            .Select(target => new Measurement<T>(select(target.Value), Label(target.Key)));
}

using System.Diagnostics.Metrics;
using BleepStore.Common;

namespace BleepStore.Admin.Observability.Metrics;

/// <summary>Publishes the status of each background job. The label is <c>name</c>, because Prometheus reserves <c>job</c> for the target.</summary>
internal sealed class JobGauges : IGaugeSet
{
    public JobGauges(StoreInstruments instruments, JobRunner? jobs = null)
    {
        var meter = instruments.Meter;
        meter.CreateObservableGauge(
            "bleepstore_job_degraded",
            () => Measure(job => job.IsDegraded ? 1 : 0),
            description: "1 if a background job keeps failing or has stalled."
        );
        meter.CreateObservableGauge(
            "bleepstore_job_consecutive_failures",
            () => Measure(job => job.ConsecutiveFailures),
            description: "Failures of a job since its last success."
        );
        meter.CreateObservableGauge(
            "bleepstore_job_failed_items",
            () => Measure(job => job.FailedItems),
            description: "Items that a job has skipped because they failed."
        );
        meter.CreateObservableCounter(
            "bleepstore_job_failures_total",
            () => Measure(job => job.Failures),
            description: "Failed attempts of a job."
        );
        meter.CreateObservableGauge(
            "bleepstore_job_last_success_timestamp_seconds",
            () => Measure(job => job.LastSuccess?.ToUnixTimeSeconds()),
            description: "Unix time of the last success of a job."
        );
        meter.CreateObservableGauge(
            "bleepstore_job_last_failure_timestamp_seconds",
            () => Measure(job => job.LastFailure?.ToUnixTimeSeconds()),
            description: "Unix time of the last error of a job."
        );
        meter.CreateObservableGauge(
            "bleepstore_resting",
            () => jobs?.Rest.IsResting == true ? 1L : 0L,
            description: "1 while the server is idle, and its background jobs run less often."
        );

        IEnumerable<Measurement<long>> Measure(Func<JobStatus, long?> read)
        {
            foreach (var job in jobs?.List() ?? [])
            {
                if (read(job) is { } value)
                {
                    yield return new Measurement<long>(value, new KeyValuePair<string, object?>("name", job.Name));
                }
            }
        }
    }
}

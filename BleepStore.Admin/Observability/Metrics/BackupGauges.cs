using System.Diagnostics.Metrics;
using BleepStore.Maintenance.Integrity;
using BleepStore.Transfer.Backups;

namespace BleepStore.Admin.Observability.Metrics;

/// <summary>Exposes backup age and failures as metrics. The series of an entry of <c>backup.targets</c> have the label <c>target</c>.</summary>
internal sealed class BackupGauges
{
    public BackupGauges(StoreInstruments instruments, TimeProvider time, BackupLanes? lanes = null)
    {
        if (lanes is null)
        {
            return;
        }

        var meter = instruments.Meter;
        meter.CreateObservableGauge(
            "bleepstore_backup_running",
            () => Measure<int>(lanes, lane => lane.Jobs.Slot.Run is { State: CheckState.Running } ? 1 : 0),
            description: "1 while a backup is running."
        );
        meter.CreateObservableGauge(
            "bleepstore_backup_last_run_failed",
            () => Measure<int>(lanes, lane => lane.Status.HasFailed ? 1 : 0),
            description: "1 if the last backup failed or found corrupt data."
        );
        meter.CreateObservableCounter(
            "bleepstore_backup_failures_total",
            () => Measure<long>(lanes, lane => lane.Status.Failures),
            description: "Backup attempts that failed or found corrupt data."
        );
        meter.CreateObservableGauge(
            "bleepstore_backup_last_success_timestamp_seconds",
            () => Measure(lanes, lane => (lane.Status.LastSuccess - DateTimeOffset.UnixEpoch)?.TotalSeconds),
            description: "Unix time of the latest complete backup."
        );
        meter.CreateObservableGauge(
            "bleepstore_backup_age_seconds",
            () => Measure(lanes, lane => (time.GetUtcNow() - lane.Status.LastSuccess)?.TotalSeconds),
            description: "Age of the latest complete backup."
        );
        meter.CreateObservableGauge(
            "bleepstore_backup_interval_seconds",
            () => Measure<double>(lanes, lane => lane.Options.IsScheduled ? lane.Options.Interval.TotalSeconds : null),
            description: "Time between scheduled backups."
        );
    }

    private static IEnumerable<Measurement<T>> Measure<T>(BackupLanes lanes, Func<BackupLane, T?> read)
        where T : struct
    {
        foreach (var lane in lanes.All)
        {
            if (read(lane) is { } value)
            {
                KeyValuePair<string, object?>[] labels = lane == lanes.Main ? [] : [new("target", lane.Options.Target)];
                yield return new Measurement<T>(value, labels);
            }
        }
    }
}

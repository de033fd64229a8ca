using System.Diagnostics.Metrics;
using BleepStore.Admin.Observability.Health;
using BleepStore.Admin.Observability.Metrics;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Provisioning.Store;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Tiers;

namespace BleepStore.Admin.Disks;

/// <summary>Warns about this server's disks before they are full or fail, and gives a single disk the metrics of a pool.</summary>
internal sealed partial class DiskWatch : IFindingSource, IGaugeSet
{
    private readonly GaugeCache<DiskReading[]> _readings;
    private readonly LowSpaceLimit _limit;

    public DiskWatch(
        OpenedStore store,
        BleepStoreOptions options,
        LowSpaceLimit limit,
        TimeProvider time,
        ILogger<DiskWatch> logger,
        StoreInstruments? instruments = null
    )
    {
        _limit = limit;
        _readings = new(_ => Task.FromResult(Measure(store, options)), e => LogUnmeasured(logger, e), time);
        if (store.Pool is not null || options.Storage.Directory is null)
        {
            return;
        }

        instruments?.Meter.CreateObservableGauge(
            "bleepstore_disk_capacity_bytes",
            () => Read(status => status.TotalBytes),
            description: "Size of the disk's file system."
        );
        instruments?.Meter.CreateObservableGauge(
            "bleepstore_disk_available_bytes",
            () => Read(status => status.AvailableBytes),
            description: "Free space on the disk, excluding storage.min_free."
        );
        instruments?.Meter.CreateObservableGauge(
            "bleepstore_disk_read_only",
            () => Read(status => status.IsWritable ? 0 : 1),
            description: "1 if the disk serves reads but rejects writes."
        );
        instruments?.Meter.CreateObservableCounter(
            "bleepstore_disk_errors_total",
            () =>
                (_readings.Find() ?? []).SelectMany(disk =>
                    DiskGauges.MeasureErrors(disk.Status.Errors, LabelsOf(disk))
                ),
            description: "Read, write and checksum errors of the disk since its node started."
        );
    }

    /// <summary>Measures the disks that receive new objects. Does not wake them, but blocks the calling thread.</summary>
    public static DiskReading[] Measure(OpenedStore store, BleepStoreOptions options)
    {
        if (store.Pool is { } pool)
        {
            return
            [
                .. (store.Disks?.Disks ?? [])
                    .Where(disk => pool.Context.Layout.FindActive(disk.Id) is not null)
                    .OfType<LocalDisk>()
                    .Select(disk => (disk.Status, disk.Errors.DriveCounts))
                    .Where(disk => disk.Status.IsOnline)
                    .Select(disk =>
                        DiskReading.Measure(disk.Status, isInPool: true, options) with
                        {
                            DriveErrors = disk.DriveCounts,
                        }
                    ),
            ];
        }

        var single = store.Storage.Primary() as SingleDisk;
        return
            options.Storage.Directory is { } directory
            && DiskReading.MeasureSingle(directory, single, isTier: false, options) is { } only
            ? [only]
            : [];
    }

    public Task RefreshAsync(CancellationToken cancellationToken) => _readings.RefreshAsync(cancellationToken);

    public IEnumerable<StatusFinding> ListFindings()
    {
        var disks = _readings.Find() ?? [];
        var devices = disks.DistinctBy(disk => (disk.Status.Device, disk.Status.Mount)).ToList();

        // The disk list reports a full single disk.
        return devices
            .Where(disk => disk.IsInPool)
            .Select(disk => disk.FindFull())
            .Concat(disks.Select(disk => disk.FindErrors()))
            .Concat(devices.Select(disk => disk.FindLow(_limit)))
            .OfType<StatusFinding>();
    }

    private static KeyValuePair<string, object?>[] LabelsOf(DiskReading disk) => [new("location", disk.Status.Path)];

    private IEnumerable<Measurement<long>> Read(Func<DiskStatus, long> select) =>
        (_readings.Find() ?? []).Select(disk => new Measurement<long>(select(disk.Status), LabelsOf(disk)));

    [LoggerMessage(9860, LogLevel.Debug, "Failed to measure the disks")]
    private static partial void LogUnmeasured(ILogger logger, Exception exception);
}

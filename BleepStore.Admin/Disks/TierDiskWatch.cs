using BleepStore.Admin.Observability.Health;
using BleepStore.Admin.Observability.Metrics;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Maintenance.Tiering;
using BleepStore.Provisioning.Store;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Tiers;

namespace BleepStore.Admin.Disks;

/// <summary>Warns before the disk of a local tier is full or fails. A tier's mount can hang, which must not stall <see cref="DiskWatch"/>.</summary>
internal sealed class TierDiskWatch(
    OpenedStore store,
    BleepStoreOptions options,
    LowSpaceLimit limit,
    TimeProvider time
) : IFindingSource
{
    private static readonly StatusAction CheckDrive = StatusAction.Read(
        "Check its SMART data and the kernel log, and recall the tier's data from a failing drive. A restart resets the counts.",
        "docs/operate/tiering.md#bring-it-back"
    );

    private readonly GaugeCache<StatusFinding[]> _findings = new(
        _ => Task.FromResult(store.Tiers.All.SelectMany(tier => Examine(tier, options, limit)).ToArray()),
        failed: _ => { },
        time
    );

    public Task RefreshAsync(CancellationToken cancellationToken) => _findings.RefreshAsync(cancellationToken);

    public IEnumerable<StatusFinding> ListFindings() => _findings.Find() ?? [];

    private static IEnumerable<StatusFinding> Examine(StorageTier tier, BleepStoreOptions options, LowSpaceLimit limit)
    {
        // A tier with a problem has its own finding, and its path may lead to another disk.
        if (
            tier is not { Problem: null, Guard.Storage: SingleDisk disk }
            || DiskReading.MeasureSingle(tier.Location, disk, isTier: true, options) is not { } reading
        )
        {
            yield break;
        }

        if (reading.FindErrors() is { } errors)
        {
            yield return ForTier(errors, CheckDrive);
        }

        if (reading.FindLow(limit) is { } low)
        {
            yield return ForTier(low, TierMonitor.FreeSpace);
        }

        StatusFinding ForTier(StatusFinding finding, StatusAction action) =>
            finding with
            {
                Message = $"{finding.Message} It holds tier {tier.Name}.",
                Action = action,
                Subject = StatusSubjects.Tier,
            };
    }
}

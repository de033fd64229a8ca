using BleepStore.Admin.Observability.Health;
using BleepStore.Admin.Observability.Metrics;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Provisioning.Store;
using BleepStore.S3.Content.Writing;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Status;
using BleepStore.Storage.Tiers;

namespace BleepStore.Admin.Disks;

/// <summary>Describes a single disk or a provider with the states of a pool's disk.</summary>
internal static class UnpooledStorage
{
    public static async ValueTask<(DiskView View, StatusFinding[] Findings)> DescribeAsync(
        OpenedStore store,
        BleepStoreOptions options,
        CancellationToken cancellationToken
    )
    {
        var problem = await FindProblemAsync(store, cancellationToken);
        var disk = store.Storage.Primary() as SingleDisk;
        var isOnline = problem is null || disk?.WriteProblem is not null;
        var free = isOnline ? StorageGauges.FindFreeBytes(store.Storage) : null;
        var total =
            isOnline && options.Storage.Directory is { } directory ? DiskSpace.Measure(directory, free).Total : null;
        var reading = isOnline ? DiskWatch.Measure(store, options).FirstOrDefault() : null;
        var full = problem is null ? FindFull(reading, free) : null;
        var readOnly = reading?.FindReadOnly();
        var outage = problem is null
            ? null
            : StatusKinds.StorageUnavailable.Create(CheckFindings.DescribeFailure("storage", problem));
        var view = new DiskView(
            Id: null,
            Node: null,
            Zone: null,
            options.Storage.Location,
            Device: null,
            DiskReporter.NameOf(DiskState.Active),
            isOnline,
            problem,
            total,
            free,
            SafeToRemove: false
        )
        {
            AnsweredAt = disk?.Health.AnsweredAt,
            ReadOnly = readOnly is not null,
            Full = full is not null,
        };
        StatusFinding?[] findings = [full, readOnly, outage];
        return (view, [.. findings.OfType<StatusFinding>()]);
    }

    private static async ValueTask<string?> FindProblemAsync(OpenedStore store, CancellationToken cancellationToken)
    {
        try
        {
            await store.Storage.CheckHealthAsync(cancellationToken);
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e.Message;
        }
    }

    // The health checks ignore full storage, because reads still work.
    private static StatusFinding? FindFull(DiskReading? disk, long? freeBytes)
    {
        if (disk is not null)
        {
            return disk.FindFull();
        }

        return freeBytes == 0 ? StatusKinds.StorageFull.Create("The object storage is full, so uploads fail.") : null;
    }
}

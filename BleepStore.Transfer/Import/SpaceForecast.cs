using System.Globalization;
using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;

namespace BleepStore.Transfer.Import;

/// <summary>Compares what a dry run would copy with the free space of the target's primary storage. Thread-safe.</summary>
internal sealed class SpaceForecast
{
    private const long MiB = 1 << 20;

    private long _neededBytes;
    private long _availableBytes = long.MaxValue;

    public void Add(ObjectRecord version, SettingsResponse server)
    {
        if (
            server.AvailableBytes is { } available
            && server.TierClasses?.Contains(version.StorageClass, StringComparer.Ordinal) != true
        )
        {
            Interlocked.Add(ref _neededBytes, version.Size);
            Volatile.Write(ref _availableBytes, available);
        }
    }

    public void ReportShortage(ImportProgress progress)
    {
        if (_neededBytes > _availableBytes)
        {
            var reason = string.Create(
                CultureInfo.InvariantCulture,
                $"The import needs {(_neededBytes + MiB - 1) / MiB:N0} MiB, but only {_availableBytes / MiB:N0} MiB fit above storage.min_free."
            );
            progress.Report(
                ImportCount.Failed,
                "not enough space",
                "the target",
                $"{reason} Add space, or import fewer buckets."
            );
        }
    }
}

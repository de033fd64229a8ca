using System.Globalization;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Values;
using BleepStore.Provisioning.Store;
using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Admin.Disks;

/// <summary>The share of a disk's space or inodes below which the status warns.</summary>
internal sealed record LowSpaceLimit(double Share)
{
    /// <summary>The same limit as in the alert rule.</summary>
    public static readonly LowSpaceLimit Default = new(0.1);
}

/// <summary>The space and the errors of a local disk for object data, with or without a pool.</summary>
/// <param name="Inodes">Null if the file system has no fixed number of them.</param>
internal sealed record DiskReading(
    DiskStatus Status,
    (long Free, long Total)? Inodes,
    bool IsInPool,
    bool HoldsMetadata
)
{
    private const int RepeatedErrors = 3;

    // Each upload needs a file, and may need a directory.
    private const int MinFreeInodes = 8;

    private static readonly StatusAction FreeInodes = StatusAction.Read(
        $"Delete other files or objects from it, or expand its file system. {StatusKinds.VersionsNote}",
        "docs/operate/maintenance.md#full-disks"
    );

    /// <inheritdoc cref="DiskHealth.HasBeenFull"/>
    public bool HasBeenFull { get; init; }

    /// <inheritdoc cref="DiskErrorCounter.DriveCounts"/>
    public DiskErrorCounts DriveErrors { get; init; }

    /// <summary>True for the directory of a tier, which keeps no reserve, and so accepts writes until its own check fails.</summary>
    public bool IsTier { get; init; }

    // Some file systems invent their counts, so only a rejected write confirms them.
    private bool LacksInodes => Inodes?.Free < MinFreeInodes && (IsInPool ? Status.IsFull : HasBeenFull);

    private string Space =>
        $"{ByteSizes.Describe(Status.AvailableBytes)} of {ByteSizes.Describe(Status.TotalBytes)} is available"
        + (IsTier ? "" : " above storage.min_free");

    private string? Subject => HoldsMetadata ? StatusSubjects.SharedDisk : null;

    /// <summary>Measures a disk outside a pool. Returns null if it is gone, which the health check reports. Blocks the calling thread.</summary>
    public static DiskReading? MeasureSingle(string directory, SingleDisk? disk, bool isTier, BleepStoreOptions options)
    {
        try
        {
            var total = Volume.GetTotalBytes(directory);
            var reserve = isTier ? 0 : DiskSpaceBudget.ReserveOf(total, options.Storage.MinFree);
            var status = new DiskStatus(Node: "", directory)
            {
                TotalBytes = total,
                AvailableBytes = Math.Max(0, Volume.GetFreeBytes(directory) - reserve),
                Errors = disk?.Health.Errors.Counts ?? default,
                WriteProblem = disk?.WriteProblem,
            };
            return Measure(status, isInPool: false, options) with
            {
                HasBeenFull = disk?.Health.HasBeenFull == true,
                DriveErrors = disk?.Health.Errors.DriveCounts ?? default,
                IsTier = isTier,
            };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Adds what only Linux reports. Blocks the calling thread.</summary>
    public static DiskReading Measure(DiskStatus status, bool isInPool, BleepStoreOptions options)
    {
        if (!OperatingSystem.IsLinux())
        {
            return new DiskReading(status, Inodes: null, isInPool, HoldsMetadata: false);
        }

        var holdsMetadata =
            options.Metadata.Directory is { } metadata
            && LinuxCalls.Identify(metadata)?.Device is { } device
            && LinuxCalls.Identify(status.Path)?.Device == device;
        var inodes = KeepIfCounted(LinuxCalls.CountInodes(status.Path), status.Path);
        return new DiskReading(status, inodes, isInPool, holdsMetadata);
    }

    /// <summary>Returns null for a FUSE file system without free inodes. Some, such as rclone, always report that and still create files.</summary>
    /// <param name="mountTable">Replaces the system's table.</param>
    public static (long Free, long Total)? KeepIfCounted(
        (long Free, long Total)? inodes,
        string path,
        IEnumerable<string>? mountTable = null
    )
    {
        if (inodes is not { Free: 0 })
        {
            return inodes;
        }

        var kind = NetworkFileSystem.FindKind(NetworkFileSystem.Resolve(path), mountTable) ?? "";
        return kind.StartsWith("fuse", StringComparison.Ordinal) ? null : inodes;
    }

    public StatusFinding? FindReadOnly() =>
        Status.WriteProblem is { } cause
            ? StatusKinds.DiskReadOnly.Create($"The disk of {Status.Path} is read-only: {cause}") with
            {
                Subject = Subject,
            }
            : null;

    /// <summary>Describes a disk that rejects uploads, unless the pool already does.</summary>
    public StatusFinding? FindFull()
    {
        if (LacksInodes)
        {
            var kind = IsInPool ? StatusKinds.DiskFull : StatusKinds.StorageFull;
            var finding = kind.Create($"The disk of {Status.Path} has run out of inodes, so it rejects uploads.");
            return finding with { Action = FreeInodes };
        }

        if (IsInPool || !Status.IsFull)
        {
            return null;
        }

        var full = StatusKinds.StorageFull.Create(
            $"The object storage is full. In {Status.Path}, {Space}, and larger uploads fail."
        );
        return full with { Subject = Subject };
    }

    public StatusFinding? FindLow(LowSpaceLimit limit)
    {
        if (LacksInodes || (Status.IsFull && !IsTier) || !Status.IsWritable)
        {
            return null;
        }

        if (Status.AvailableBytes < Status.TotalBytes * limit.Share)
        {
            var finding = StatusKinds.DiskLow.Create($"The disk of {Status.Path} is nearly full: {Space}.");
            return finding with { Subject = Subject };
        }

        if (Inodes is not { } inodes || inodes.Free >= inodes.Total * limit.Share)
        {
            return null;
        }

        var message = string.Create(
            CultureInfo.InvariantCulture,
            $"The disk of {Status.Path} is running out of inodes: {inodes.Free:N0} of {inodes.Total:N0} are free."
        );
        return StatusKinds.DiskLow.Create(message) with { Action = FreeInodes };
    }

    public StatusFinding? FindErrors()
    {
        var (read, write, checksum) = DriveErrors;
        if (read + write + checksum < RepeatedErrors)
        {
            return null;
        }

        (long Count, string Noun)[] counts =
        [
            (read, "read error"),
            (write, "write error"),
            (checksum, "checksum error"),
        ];
        var found = counts.Where(entry => entry.Count > 0).Select(entry => Plural.Count(entry.Count, entry.Noun));
        var finding = StatusKinds.DiskErrors.Create(
            $"The disk of {Status.Path} has had {string.Join(" and ", found)} since the server started."
        );
        return IsInPool && !Status.IsWritable ? finding with { Subject = StatusSubjects.ReadOnlyDisk } : finding;
    }
}

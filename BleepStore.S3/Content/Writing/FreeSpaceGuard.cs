using BleepStore.Common;
using BleepStore.Metadata;
using BleepStore.Storage;
using BleepStore.Storage.FileSystem;

namespace BleepStore.S3.Content.Writing;

/// <summary>
/// Rejects writes when free space on the data or metadata file system falls below <c>storage.min_free</c>. Deletes, garbage collection and
/// database checkpoints continue. Thread-safe.
/// </summary>
/// <param name="blobSpace">Measures the free and total space for object data. Both are null if the storage is unbounded.</param>
/// <param name="metadataSpace">Measures the free and total space for metadata.</param>
/// <param name="minFree">
/// The bytes that must stay free on each file system. If null, the minimum is 1 GiB or 2% of the file system, whichever is larger.
/// </param>
/// <param name="time">The clock used to expire cached measurements.</param>
internal sealed class FreeSpaceGuard(
    Func<DiskSpace> blobSpace,
    Func<DiskSpace> metadataSpace,
    long? minFree,
    TimeProvider time
)
{
    private const long DefaultMinFree = 1L << 30;
    private const int DefaultMinFreePercent = 2;

    private static readonly TimeSpan CacheDuration = TimeSpan.FromSeconds(1);

    private volatile Measurement? _measured;

    // Running totals in bytes. Their difference belongs to writes in flight, which a measurement may not see yet.
    private long _admitted;
    private long _settled;

    /// <summary>Measures how much more object data fits, after the reserve and the writes in flight. Null if the storage is unbounded.</summary>
    public long? AvailableBytes =>
        Measure() switch
        {
            { HasMetadataSpace: false } => 0,
            { Limit: { } limit } => Math.Max(0, limit - Volatile.Read(ref _admitted)),
            _ => null,
        };

    /// <summary>
    /// Creates a guard for a store. The minimum free space does not apply to a backend that has no local path. Such a backend can be filled
    /// to capacity.
    /// </summary>
    public static FreeSpaceGuard Create(
        IObjectStorage storage,
        string? storagePath,
        IMetadataStore metadata,
        string? metadataPath,
        long? minFree,
        TimeProvider time
    ) =>
        new(
            () =>
                storagePath is null
                    ? new DiskSpace(storage.FreeBytes, Total: null)
                    : DiskSpace.Measure(storagePath, storage.FreeBytes),
            () =>
                metadataPath is null
                    ? new DiskSpace(metadata.FreeBytes, Total: null)
                    : DiskSpace.Measure(metadataPath, metadata.FreeBytes),
            minFree,
            time
        );

    /// <summary>Checks whether writing <paramref name="bytes"/> would leave enough free space. Reserves nothing.</summary>
    public bool CanAddBytes(long bytes) => TryAdmit(bytes, held: 0) is not null;

    /// <summary>Reserves the space for a write until the result is disposed.</summary>
    /// <param name="length">The length in bytes, or null if unknown.</param>
    /// <param name="tier">The tier that receives the data, in which case only the metadata needs space.</param>
    /// <param name="content">The data, which the caller must then read through <see cref="SpaceReservation.Content"/>.</param>
    /// <exception cref="StorageFullException">There is not enough free space.</exception>
    public SpaceReservation Reserve(long? length, string? tier, Stream? content = null)
    {
        if (tier is not null)
        {
            return CanAddMetadata() ? new SpaceReservation(this, 0, content, isMetered: false) : throw Full();
        }

        // The whole body must fit. But a client can declare any length and then stall, so it holds only the start in advance.
        var needed = length ?? 0;
        var held = content is null ? needed : Math.Min(needed, PhysicalFileSystem.MaxPreallocationBytes);
        var measured = TryAdmit(needed, held) ?? throw Full();
        var isMetered = measured.IsFileSystem && length is null or > SpaceReservation.BufferedBytes;
        return new SpaceReservation(this, held, content, isMetered);
    }

    /// <summary>Admits more bytes of a write in flight.</summary>
    /// <exception cref="StorageFullException">There is not enough free space.</exception>
    public void Admit(long bytes) => _ = TryAdmit(bytes, bytes) ?? throw Full();

    /// <summary>Records that admitted bytes were written or abandoned, so that the next measurement accounts for them.</summary>
    public void Settle(long bytes) => Interlocked.Add(ref _settled, bytes);

    /// <summary>Checks only the metadata's free space.</summary>
    public bool CanAddMetadata() => FindRecent() is { HasMetadataSpace: true } || Measure().HasMetadataSpace;

    private static StorageFullException Full() => new("Free space is below storage.min_free.");

    // A cached measurement does not get back the space of failed writes or deleted data, so measure again before rejecting a write.
    private Measurement? TryAdmit(long needed, long held) =>
        TryAdmit(FindRecent(), needed, held) ?? TryAdmit(Measure(), needed, held);

    private Measurement? TryAdmit(Measurement? measured, long needed, long held)
    {
        while (measured is { HasMetadataSpace: true })
        {
            var admitted = Volatile.Read(ref _admitted);
            if (needed > measured.Limit - admitted)
            {
                break;
            }

            if (Interlocked.CompareExchange(ref _admitted, admitted + held, admitted) == admitted)
            {
                return measured;
            }
        }

        return null;
    }

    private Measurement? FindRecent() =>
        _measured is { } measured && time.GetElapsedTime(measured.Timestamp) < CacheDuration ? measured : null;

    private Measurement Measure()
    {
        // Read the counter first. A write that settles during the measurement is then counted twice instead of not at all.
        var settled = Volatile.Read(ref _settled);
        var blobs = blobSpace();
        var hasMetadataSpace = GetUsableBytes(metadataSpace()) is not < 0;

        // The other backends, such as a pool, deduct their own writes in flight.
        var isFileSystem = blobs.Total is not null;
        var counted = isFileSystem ? settled : Volatile.Read(ref _admitted);
        return _measured = new Measurement(
            counted + GetUsableBytes(blobs),
            isFileSystem,
            hasMetadataSpace,
            time.GetTimestamp()
        );
    }

    private long? GetUsableBytes(DiskSpace space)
    {
        // Some network file systems report an unlimited size as a huge number, which would overflow the totals.
        if (space.Free is not { } free || free > long.MaxValue / 2)
        {
            return null;
        }

        // Backends that report no total size, such as the memory backend, need no reserve.
        var reserve = space.Total is { } total
            ? minFree ?? Math.Max(DefaultMinFree, total / 100 * DefaultMinFreePercent)
            : 0;
        return free - reserve;
    }

    /// <summary>The result of measuring the free space.</summary>
    /// <param name="Limit">The total of admitted bytes at which only the reserve is left, or null if the storage is unbounded.</param>
    private sealed record Measurement(long? Limit, bool IsFileSystem, bool HasMetadataSpace, long Timestamp);
}

/// <summary>The free and total space of a file system.</summary>
/// <param name="Free">Bytes available to this process; null when unbounded or unknown.</param>
/// <param name="Total">The total size in bytes, or null if unknown.</param>
internal readonly record struct DiskSpace(long? Free, long? Total)
{
    /// <summary>Measures the file system that contains an existing path.</summary>
    public static DiskSpace Measure(string path, long? free)
    {
        try
        {
            return new DiskSpace(free, Volume.GetTotalBytes(path));
        }
        catch (IOException)
        {
            return new DiskSpace(free, Total: null);
        }
    }
}

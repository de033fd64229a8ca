using System.Collections.Concurrent;

namespace BleepStore.Storage.Pool.Disks;

/// <summary>
/// Keeps a disk's free space above a minimum (the reserve). A write must first be admitted (<see cref="TryAdmit"/>), which deducts its size
/// from the last measured free space. Call <see cref="Settle"/> once the write has taken up its space or has been abandoned. The next
/// measurement then replaces the deduction. Thread-safe.
/// </summary>
/// <param name="device">The counters of the disk's device, which all directories on that device share.</param>
/// <param name="minFree">The reserve in bytes, or null for the larger of 1 GiB and 2% of the disk.</param>
internal sealed class DiskSpaceBudget(DiskSpaceBudget.Counters device, long? minFree)
{
    private const long DefaultMinFree = 1L << 30;
    private const int DefaultMinFreePercent = 2;

    // The upper limit for Counters.Admitted.
    private long _limit;

    public long AvailableBytes => Math.Max(0, Volatile.Read(ref _limit) - Volatile.Read(ref device.Admitted));

    /// <summary>Returns the space that must stay free on a file system.</summary>
    public static long ReserveOf(long totalBytes, long? minFree) => minFree ?? Math.Max(DefaultMinFree, totalBytes / 100 * DefaultMinFreePercent);

    public void Measure(Func<long> freeBytes, long totalBytes)
    {
        // Read the counter before measuring. A write that is settled during the measurement is then counted twice instead of not at all.
        var settled = Volatile.Read(ref device.Settled);
        Volatile.Write(ref _limit, settled + freeBytes() - ReserveOf(totalBytes, minFree));
    }

    /// <summary>Records the space that hard links save in one directory. Returns the total for all directories on the device.</summary>
    public long RecordShared(string directory, long bytes)
    {
        device.Shared[directory] = bytes;
        return device.Shared.Sum(entry => entry.Value);
    }

    /// <summary>Admits a write. The caller must pass the same number of bytes to <see cref="Settle"/>, at once or in parts.</summary>
    public bool TryAdmit(long bytes)
    {
        while (true)
        {
            var admitted = Volatile.Read(ref device.Admitted);
            if (bytes > Volatile.Read(ref _limit) - admitted)
            {
                return false;
            }

            if (Interlocked.CompareExchange(ref device.Admitted, admitted + bytes, admitted) == admitted)
            {
                return true;
            }
        }
    }

    /// <summary>Records that admitted bytes have been allocated or will not be written, so that the next measurement accounts for them.</summary>
    public void Settle(long bytes) => Interlocked.Add(ref device.Settled, bytes);

    /// <summary>Running totals in bytes.</summary>
    internal sealed class Counters
    {
        internal long Admitted;
        internal long Settled;

        public ConcurrentDictionary<string, long> Shared { get; } = new(StringComparer.Ordinal);
    }
}

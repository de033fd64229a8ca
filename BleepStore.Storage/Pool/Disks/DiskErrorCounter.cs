namespace BleepStore.Storage.Pool.Disks;

/// <summary>The errors of a disk since its node started.</summary>
/// <param name="Read">Failed calls that open, list or read a file.</param>
/// <param name="Write">Failed calls that change or sync a file, except for lack of space.</param>
/// <param name="Checksum">Reads of a shard that returned corrupt or truncated data.</param>
internal readonly record struct DiskErrorCounts(long Read, long Write, long Checksum);

/// <summary>Counts the errors of one disk across its sessions. Thread-safe.</summary>
internal sealed class DiskErrorCounter
{
    private long _read;
    private long _write;
    private long _checksum;

    public DiskErrorCounts Counts => new(Volatile.Read(ref _read), Volatile.Read(ref _write), Volatile.Read(ref _checksum));

    public void AddRead() => Interlocked.Increment(ref _read);

    public void AddWrite() => Interlocked.Increment(ref _write);

    public void AddChecksum() => Interlocked.Increment(ref _checksum);
}

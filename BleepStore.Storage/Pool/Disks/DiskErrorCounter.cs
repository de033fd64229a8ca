namespace BleepStore.Storage.Pool.Disks;

/// <summary>The errors of a disk since its node started.</summary>
/// <param name="Read">Failed calls that open, list or read a file.</param>
/// <param name="Write">Failed calls that change or sync a file, except for lack of space.</param>
/// <param name="Checksum">Shards that were found corrupt or truncated.</param>
internal readonly record struct DiskErrorCounts(long Read, long Write, long Checksum);

/// <summary>Counts the errors of one disk across its sessions. Thread-safe.</summary>
internal sealed class DiskErrorCounter
{
    // A repair reads a damaged shard again, and so may clients. Beyond this number of shards, such a read can count a second time.
    private const int MaxRemembered = 65_536;

    private readonly Lock _lock = new();
    private readonly HashSet<BlobId> _damaged = [];
    private long _read;
    private long _write;
    private long _checksum;
    private long _driveRead;
    private long _driveWrite;

    public DiskErrorCounts Counts =>
        new(Volatile.Read(ref _read), Volatile.Read(ref _write), Volatile.Read(ref _checksum));

    /// <summary>The errors that suggest a failing drive. Those of a wrong mount or wrong permissions do not.</summary>
    public DiskErrorCounts DriveCounts =>
        new(Volatile.Read(ref _driveRead), Volatile.Read(ref _driveWrite), Volatile.Read(ref _checksum));

    public void AddRead(bool isFromDrive)
    {
        Interlocked.Increment(ref _read);
        Interlocked.Add(ref _driveRead, isFromDrive ? 1 : 0);
    }

    public void AddWrite(bool isFromDrive)
    {
        Interlocked.Increment(ref _write);
        Interlocked.Add(ref _driveWrite, isFromDrive ? 1 : 0);
    }

    /// <summary>Counts a damaged shard, unless it has been counted since it was written.</summary>
    public void AddChecksum(BlobId shard)
    {
        lock (_lock)
        {
            if (_damaged.Count == MaxRemembered)
            {
                _damaged.Clear();
            }

            _checksum += _damaged.Add(shard) ? 1 : 0;
        }
    }

    public void OnRewritten(BlobId shard)
    {
        lock (_lock)
        {
            _damaged.Remove(shard);
        }
    }
}

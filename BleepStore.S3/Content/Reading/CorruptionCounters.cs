using BleepStore.Storage;

namespace BleepStore.S3.Content.Reading;

/// <summary>The activity that detected data corruption.</summary>
internal enum CorruptionSource
{
    /// <summary>A client request.</summary>
    Read,

    Scrub,
    Fsck,
}

/// <summary>Thread-safe counters of corruption detected by this process, exposed as metrics.</summary>
internal sealed class CorruptionCounters
{
    private const int MaxNamedObjects = 3;

    private readonly Lock _lock = new();
    private readonly List<(string Name, long Total)> _objects = [];
    private readonly long[] _counts = new long[Enum.GetValues<CorruptionSource>().Length];
    private readonly BlobIdSet _blobs = new();

    public long Total => Enum.GetValues<CorruptionSource>().Sum(GetCount);

    public void Add(CorruptionSource source, BlobId? blob = null, string? objectName = null)
    {
        if (blob is { } id)
        {
            _blobs.Add(id);
        }

        Interlocked.Increment(ref _counts[(int)source]);
        if (objectName is null)
        {
            return;
        }

        lock (_lock)
        {
            _objects.RemoveAll(known => known.Name == objectName);
            _objects.Add((objectName, Total));
            if (_objects.Count > MaxNamedObjects)
            {
                _objects.RemoveAt(0);
            }
        }
    }

    /// <summary>Names the last few objects that were found corrupt after <see cref="Total"/> had the given value.</summary>
    public string[] ListObjects(long after)
    {
        lock (_lock)
        {
            return [.. _objects.Where(known => known.Total > after).Select(known => known.Name)];
        }
    }

    /// <summary>Returns true if this process has found the blob to be corrupt.</summary>
    public bool Includes(BlobId blob) => _blobs.Contains(blob);

    public long GetCount(CorruptionSource source) => Interlocked.Read(ref _counts[(int)source]);
}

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
    private readonly long[] _counts = new long[Enum.GetValues<CorruptionSource>().Length];
    private readonly BlobIdSet _blobs = new();

    public void Add(CorruptionSource source, BlobId? blob = null)
    {
        if (blob is { } id)
        {
            _blobs.Add(id);
        }

        Interlocked.Increment(ref _counts[(int)source]);
    }

    /// <summary>Returns true if this process has found the blob to be corrupt.</summary>
    public bool Includes(BlobId blob) => _blobs.Contains(blob);

    public long GetCount(CorruptionSource source) => Interlocked.Read(ref _counts[(int)source]);
}

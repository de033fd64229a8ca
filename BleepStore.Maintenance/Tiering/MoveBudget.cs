using BleepStore.Storage;

namespace BleepStore.Maintenance.Tiering;

/// <summary>Bounds the bandwidth and the memory of one tier's transitions or of one recall. Thread-safe.</summary>
internal sealed class MoveBudget(LineRate rate) : IDisposable
{
    /// <summary>The number of versions that move at the same time.</summary>
    public const int Versions = 16;

    /// <summary>The number of large blobs that are copied at the same time. An upload to a provider buffers up to 16 MiB of each.</summary>
    public const int LargeBlobs = 4;

    private const long LargeBytes = 1 << 20;

    private readonly SemaphoreSlim _large = new(LargeBlobs);
    private long _copiedBytes;

    public LineRate Rate => rate;

    /// <summary>The bytes that have been read for copying, including those of failed and unfinished moves.</summary>
    public long CopiedBytes => Interlocked.Read(ref _copiedBytes);

    /// <summary>Runs the copy of a blob once there is memory for it.</summary>
    public async Task<T> RunAsync<T>(long bytes, Func<Task<T>> copy, CancellationToken cancellationToken)
    {
        if (bytes <= LargeBytes)
        {
            return await copy();
        }

        await _large.WaitAsync(cancellationToken);
        try
        {
            return await copy();
        }
        finally
        {
            _large.Release();
        }
    }

    /// <summary>Counts copied bytes, and paces a copy between local disks. A provider's transfers are paced on the line.</summary>
    public ValueTask ChargeAsync(int bytes, CancellationToken cancellationToken)
    {
        Interlocked.Add(ref _copiedBytes, bytes);
        return BackgroundCopy.Current is { UsesLine: true }
            ? ValueTask.CompletedTask
            : rate.Up.WaitAsync(bytes, cancellationToken);
    }

    public void Dispose() => _large.Dispose();
}

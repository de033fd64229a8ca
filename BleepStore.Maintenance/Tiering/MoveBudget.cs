using BleepStore.Storage;

namespace BleepStore.Maintenance.Tiering;

/// <summary>Bounds the bandwidth and the memory of one tier's transitions or of one recall. Thread-safe.</summary>
internal sealed class MoveBudget(LineRate rate) : IDisposable
{
    /// <summary>The number of versions that move at the same time.</summary>
    public const int Versions = 16;

    /// <summary>The number of large blobs that are written at the same time. An upload to a provider buffers up to 16 MiB of each.</summary>
    public const int LargeWrites = 4;

    /// <summary>The number of large blobs that are being written or read back. The two steps use opposite directions of the line.</summary>
    public const int LargeCopies = 2 * LargeWrites;

    private const long LargeBytes = 1 << 20;

    private readonly SemaphoreSlim _copies = new(LargeCopies);
    private readonly SemaphoreSlim _writes = new(LargeWrites);
    private long _copiedBytes;

    public LineRate Rate => rate;

    /// <summary>The bytes that have been read for copying, including those of failed and unfinished moves.</summary>
    public long CopiedBytes => Interlocked.Read(ref _copiedBytes);

    /// <summary>Runs the copy of a blob once there is memory for it.</summary>
    /// <param name="copy">Calls its argument after its write, so that the next blob is written while it reads this one back.</param>
    public async Task<T> RunAsync<T>(long bytes, Func<Action, Task<T>> copy, CancellationToken cancellationToken)
    {
        if (bytes <= LargeBytes)
        {
            return await copy(static () => { });
        }

        // Nothing waits between the write and the commit, because the store could lose its tier meanwhile.
        using var copying = await Turn.TakeAsync(_copies, cancellationToken);
        using var writing = await Turn.TakeAsync(_writes, cancellationToken);
        return await copy(writing.Dispose);
    }

    /// <summary>Counts copied bytes, and paces a copy between local disks. A provider's transfers are paced on the line.</summary>
    public ValueTask ChargeAsync(int bytes, CancellationToken cancellationToken)
    {
        Interlocked.Add(ref _copiedBytes, bytes);
        return BackgroundCopy.Current is { UsesLine: true }
            ? ValueTask.CompletedTask
            : rate.Up.WaitAsync(bytes, cancellationToken);
    }

    public void Dispose()
    {
        _copies.Dispose();
        _writes.Dispose();
    }

    /// <summary>A place in a semaphore, which the first disposal releases.</summary>
    private sealed class Turn(SemaphoreSlim places) : IDisposable
    {
        private bool _isReleased;

        public static async Task<Turn> TakeAsync(SemaphoreSlim places, CancellationToken cancellationToken)
        {
            await places.WaitAsync(cancellationToken);
            return new Turn(places);
        }

        public void Dispose()
        {
            if (!Interlocked.Exchange(ref _isReleased, value: true))
            {
                places.Release();
            }
        }
    }
}

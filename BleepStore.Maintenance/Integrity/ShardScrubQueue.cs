using BleepStore.Common;
using BleepStore.Storage;

namespace BleepStore.Maintenance.Integrity;

/// <summary>
/// Verifies the shards of several blobs ahead of the scrub, so that every disk has work, and returns the results in order. Not thread-safe.
/// </summary>
internal sealed class ShardScrubQueue(
    ShardScrub shards,
    IEnumerable<StoredBlob> blobs,
    BandwidthLimiter throttle,
    CancellationToken cancellationToken
) : IAsyncDisposable
{
    // Limits how far the disks run ahead of the position from which a stopped scrub resumes. The data is not kept in memory.
    private const long MaxBytesAhead = 1L << 30;

    private readonly CancellationTokenSource _stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
    private readonly Queue<StoredBlob> _waiting = new(blobs);
    private readonly Queue<(long Bytes, Task<ShardVerdict?> Verdict)> _started = new();
    private long _bytesAhead;

    /// <summary>Returns the result for the next blob, or null if only other nodes can verify that blob.</summary>
    public Task<ShardVerdict?> TakeAsync()
    {
        while (_bytesAhead < MaxBytesAhead && _waiting.TryDequeue(out var blob))
        {
            var size = shards.Measure(blob);
            _bytesAhead += size;
            _started.Enqueue((size, VerifyAsync(blob, size)));
        }

        var (bytes, verdict) = _started.Dequeue();
        _bytesAhead -= bytes;
        return verdict;
    }

    /// <summary>Ends the verifications whose results were not taken.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        Task ended = Task.WhenAll(_started.Select(static started => started.Verdict));
        await ended.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private async Task<ShardVerdict?> VerifyAsync(StoredBlob blob, long bytes)
    {
        if (!shards.Covers(blob))
        {
            return null;
        }

        // Waiting after the read would let all started blobs exceed the rate together.
        await throttle.WaitAsync(bytes, _stop.Token);
        return await shards.VerifyAsync(blob, _stop.Token);
    }
}

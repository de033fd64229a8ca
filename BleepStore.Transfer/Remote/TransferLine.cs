using BleepStore.Common;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Transfer.Remote;

/// <summary>Applies the <see cref="TransferPolicy"/> and a rate limit to all traffic with one server, and reports on it. Thread-safe.</summary>
internal sealed class TransferLine
{
    private const int MaxReasonLength = 500;

    private static readonly TimeSpan MaxBurst = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(10);

    private readonly TimeProvider _time;
    private BandwidthLimiter _limiter;
    private long _movedBytes;
    private long _interruptions;

    public TransferLine(TransferLimits limits, TimeProvider time)
    {
        _time = time;
        _limiter = new BandwidthLimiter(bytesPerSecond: 0, time);
        Policy = new TransferPolicy(limits, time, ReportWaiting);
    }

    public TransferPolicy Policy { get; }

    /// <summary>Receives the size of each chunk as it moves, and the negative size of an upload that has failed.</summary>
    public Action<long>? OnMoved { get; set; }

    /// <summary>Receives a printable reason when transfers begin to wait for the server, and null when they continue.</summary>
    public Action<string?>? OnWaiting { get; set; }

    /// <summary>The bytes that were sent or received, including those of failed attempts.</summary>
    public long MovedBytes => Interlocked.Read(ref _movedBytes);

    /// <summary>Grows with each failure or silence that may have been an outage.</summary>
    public long Interruptions => Interlocked.Read(ref _interruptions);

    /// <summary>The most bytes to move between two calls of <see cref="MeterAsync"/>.</summary>
    public int ChunkBytes => _limiter.ChunkBytes;

    /// <summary>The rate, or 0 for none.</summary>
    public long BytesPerSecond { get; private set; }

    /// <summary>Makes the cause of an outage printable.</summary>
    public static string Describe(Exception cause) => LogText.Escape(RemoteFailures.Describe(cause), MaxReasonLength);

    /// <summary>Sets the rate, or none for 0. Call it before the first transfer.</summary>
    public void Limit(long bytesPerSecond)
    {
        BytesPerSecond = bytesPerSecond;
        _limiter = new BandwidthLimiter(bytesPerSecond, _time, MaxBurst);
    }

    /// <summary>Prints a message when transfers begin to wait, and when they continue.</summary>
    public void ReportWaits(string server, Action<string> print) =>
        OnWaiting += reason =>
            print(
                reason is null ? $"bleepstore: continuing with {server}" : $"bleepstore: waiting for {server}: {reason}"
            );

    /// <summary>Waits until the rate covers some bytes, and counts them.</summary>
    public async ValueTask MeterAsync(int bytes, CancellationToken cancellationToken)
    {
        // Charging a whole file at once would hold up small requests, such as the renewal of a lock.
        for (var left = bytes; left > 0; left -= ChunkBytes)
        {
            var count = Math.Min(left, ChunkBytes);
            await _limiter.WaitAsync(count, cancellationToken);
            Interlocked.Add(ref _movedBytes, count);
            Policy.EndWait();
            OnMoved?.Invoke(count);
        }
    }

    /// <summary>Repeats a request that has its own stall timeout.</summary>
    public Task<T> RunAsync<T>(Func<Task<T>> request, CancellationToken cancellationToken) =>
        Policy.RunAsync(_ => WatchAsync(request()), RemoteFailures.Classify, cancellationToken);

    /// <summary>Repeats a request only while the server throttles. The caller handles every other failure.</summary>
    public Task<T> RunWhileThrottledAsync<T>(Func<Task<T>> request, CancellationToken cancellationToken) =>
        Policy.RunAsync(
            _ => request(),
            e => e is S3CallException { Rejection.IsGeneral: true } ? TransferFault.Throttled : TransferFault.Permanent,
            cancellationToken
        );

    /// <summary>Waits for an attempt, and reports it if the whole line falls silent, which is long before the attempt times out.</summary>
    public async Task<T> WatchAsync<T>(Task<T> attempt)
    {
        while (!attempt.IsCompleted)
        {
            var before = (MovedBytes, Policy.Responses);
            await ((Task)attempt)
                .WaitAsync(Deadlines.Scale(QuietTime), CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!attempt.IsCompleted && before == (MovedBytes, Policy.Responses))
            {
                Policy.OnOutage(new TimeoutException($"No data has moved for {QuietTime.TotalSeconds} seconds."));
            }
        }

        if (!attempt.IsCompletedSuccessfully)
        {
            Interlocked.Increment(ref _interruptions);
        }

        return await attempt.WaitAsync(CancellationToken.None);
    }

    /// <summary>Starts the timeout of one attempt. Sockets run on the system's clock.</summary>
    public StallTimer StartStallTimer(CancellationToken cancellationToken) =>
        new(Policy.Limits.Stall, TimeProvider.System, cancellationToken);

    private void ReportWaiting(Exception? cause)
    {
        Interlocked.Increment(ref _interruptions);
        OnWaiting?.Invoke(cause is null ? null : Describe(cause));
    }
}

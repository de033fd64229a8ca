using System.Runtime.CompilerServices;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Storage;

namespace BleepStore.S3.Pipeline.Admission;

/// <summary>
/// Wraps a request body. Fails the request if the client sends the body too slowly while other requests are waiting for memory. Time spent
/// waiting for the storage backend does not count against the client.
/// </summary>
internal sealed class SlowBodyGuard : ReadOnlyStream
{
    public static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    // The client has GraceChecks check intervals (10 seconds) to send MinProgressBytes. That is an average of 32 KiB per second.
    public const int GraceChecks = 10;
    private const long MinProgressBytes = GraceChecks * (32 << 10);

    private static readonly S3Error TooSlow = S3Errors.SlowDown.WithMessage(
        "The request body arrived too slowly while the server was short of memory. Retry the request."
    );

    private readonly Lock _lock = new();

    // Kestrel owns the request body.
    private readonly Stream _body;
    private readonly Tenant _tenant;
    private readonly MemoryBudget _budget;
    private readonly ThrottleCounts _counts;
    private readonly CancellationTokenSource _cancellation;
    private readonly ITimer _timer;
    private volatile bool _isReading;
    private volatile bool _isTooSlow;
    private bool _isDisposed;
    private long _bytes;
    private long _bytesAtProgress;
    private int _slowChecks;

    public SlowBodyGuard(
        Stream body,
        Tenant tenant,
        MemoryBudget budget,
        ThrottleCounts counts,
        TimeProvider time,
        CancellationToken requestAborted
    )
    {
        _body = body;
        _tenant = tenant;
        _budget = budget;
        _counts = counts;
        _cancellation = CancellationTokenSource.CreateLinkedTokenSource(requestAborted);
        _timer = time.CreateTimer(static state => ((SlowBodyGuard)state!).Check(), this, CheckInterval, CheckInterval);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        _isReading = true;
        try
        {
            var count = await _body.ReadAsync(buffer, _cancellation.Token);
            Volatile.Write(ref _bytes, _bytes + count);
            return count;
        }
        catch (OperationCanceledException) when (_isTooSlow)
        {
            _counts.Add(ThrottleReason.SlowBody);
            throw new S3Exception(TooSlow);
        }
        finally
        {
            _isReading = false;
        }
    }

    protected override void Dispose(bool disposing)
    {
        lock (_lock)
        {
            _isDisposed = true;
            _timer.Dispose();
            _cancellation.Dispose();
        }

        base.Dispose(disposing);
    }

    private void Check()
    {
        lock (_lock)
        {
            var bytes = Volatile.Read(ref _bytes);
            if (!_isReading || bytes - _bytesAtProgress >= MinProgressBytes)
            {
                _bytesAtProgress = bytes;
                _slowChecks = 0;
                return;
            }

            _slowChecks++;
            if (!_isDisposed && _slowChecks >= GraceChecks && _budget.IsContended(_tenant))
            {
                _isTooSlow = true;
                _cancellation.Cancel();
            }
        }
    }
}

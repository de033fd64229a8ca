using BleepStore.Storage;

namespace BleepStore.S3.Content.Writing;

/// <summary>The space that one write holds in the <see cref="FreeSpaceGuard"/>. It does not own the content.</summary>
/// <param name="held">The bytes that the guard has already admitted.</param>
/// <param name="isMetered">Whether to admit further bytes as they are read, and to settle those that the backend has written.</param>
internal sealed class SpaceReservation(FreeSpaceGuard guard, long held, Stream? content, bool isMetered)
    : ReadOnlyStream
{
    /// <summary>How much a backend may have read without having written it.</summary>
    public const long BufferedBytes = 2 << 20;

    private readonly Lock _lock = new();
    private long _admitted = held;
    private long _settled;
    private long _read;
    private bool _isDisposed;

    /// <summary>The data to write. A read throws <see cref="StorageFullException"/> once the data would use the reserve.</summary>
    public Stream Content => isMetered ? this : Source;

    private Stream Source => content ?? throw new InvalidOperationException("The reservation has no content.");

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var count = await Source.ReadAsync(buffer, cancellationToken);
        lock (_lock)
        {
            // Bytes that an abandoned read admitted would never be settled.
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            SettleUpTo(_read - BufferedBytes);
            if (_read + count > _admitted)
            {
                guard.Admit(_read + count - _admitted);
                _admitted = _read + count;
            }

            _read += count;
        }

        return count;
    }

    protected override void Dispose(bool disposing)
    {
        lock (_lock)
        {
            _isDisposed = true;
            SettleUpTo(_admitted);
        }

        base.Dispose(disposing);
    }

    private void SettleUpTo(long position)
    {
        if (position > _settled)
        {
            guard.Settle(position - _settled);
            _settled = position;
        }
    }
}

using BleepStore.Storage;

namespace BleepStore.Cluster.Blobs;

/// <summary>Reads a blob range from one replica, and fails over to another at the same offset if the replica is corrupt or its node fails.</summary>
/// <param name="first">The range, opened on the first replica.</param>
/// <param name="length">The length of the range.</param>
/// <param name="openNext">Opens another replica, given the offset within the range and the error. Returns null if none is available.</param>
internal sealed class FailoverStream(Stream first, long length, Func<long, IOException, CancellationToken, ValueTask<Stream?>> openNext) : ReadOnlyStream
{
    private const int MaxAttempts = 8;

    private Stream _current = first;
    private long _position;
    private int _attempts = 1;

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        // Fast path: local reads complete synchronously.
        var read = _current.ReadAsync(buffer, cancellationToken);
        if (!read.IsCompletedSuccessfully)
        {
            return ReadWithFailoverAsync(read, buffer, cancellationToken);
        }

#pragma warning disable VSTHRD103 // The task has already completed.
        var count = read.Result;
#pragma warning restore VSTHRD103
        if (count == 0 && !buffer.IsEmpty && _position < length)
        {
            return ReadWithFailoverAsync(ValueTask.FromException<int>(Truncated()), buffer, cancellationToken);
        }

        _position += count;
        return ValueTask.FromResult(count);
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _current.Dispose();
        }

        base.Dispose(disposing);
    }

    private async ValueTask<int> ReadWithFailoverAsync(ValueTask<int> read, Memory<byte> buffer, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                var count = await read;
                if (count == 0 && !buffer.IsEmpty && _position < length)
                {
                    throw Truncated();
                }

                _position += count;
                return count;
            }
            catch (IOException e) when (_attempts < MaxAttempts && !cancellationToken.IsCancellationRequested)
            {
                _attempts++;
                if (await openNext(_position, e, cancellationToken) is not { } next)
                {
                    throw;
                }

                await _current.DisposeAsync();
                _current = next;
                read = _current.ReadAsync(buffer, cancellationToken);
            }
        }
    }

    private StorageUnavailableException Truncated() => new($"The replica ended after {_position} of {length} bytes.");
}

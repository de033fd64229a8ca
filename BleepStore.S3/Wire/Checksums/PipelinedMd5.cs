using System.Runtime.CompilerServices;

namespace BleepStore.S3.Wire.Checksums;

/// <summary>
/// Computes the MD5 of a body. MD5 is the slowest step of a large upload, so this class gives a copy of the data to the
/// <see cref="Md5Batcher"/>. Meanwhile, the caller can store one buffer and receive the next. Not thread-safe.
/// </summary>
internal sealed class PipelinedMd5(Md5Batcher batcher) : IDisposable
{
    /// <summary>The number of bytes at the start of a body that the caller's thread hashes. A small body gains nothing from a second thread.</summary>
    public const int DirectBytes = 4 * Md5Batcher.ChunkBytes;

    private readonly Md5Digest _digest = new();
    private Md5Backlog? _backlog;
    private byte[]? _chunk;
    private long _length;

    private int Filled => (int)(_length % Md5Batcher.ChunkBytes);

    /// <summary>Appends data. The buffer must not change until the task completes.</summary>
    public ValueTask AppendAsync(ReadOnlyMemory<byte> data)
    {
        if (_length + data.Length > DirectBytes)
        {
            return AppendChunksAsync(_backlog ??= batcher.Open(_digest), data);
        }

        _length += data.Length;
        _digest.Append(data.Span);
        return ValueTask.CompletedTask;
    }

    /// <summary>Returns the hash. Call once.</summary>
    public async ValueTask<byte[]> FinishAsync()
    {
        if (_backlog is not null)
        {
            await batcher.DrainAsync(_backlog);
            _digest.Append(_chunk is null ? [] : _chunk.AsSpan(0, Filled));
            _chunk = null;
            batcher.Close(_backlog, isAbandoned: false);
        }

        return _digest.Finish();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_backlog is not null)
        {
            batcher.Close(_backlog, isAbandoned: true);
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask AppendChunksAsync(Md5Backlog backlog, ReadOnlyMemory<byte> data)
    {
        while (!data.IsEmpty)
        {
            // Without a free chunk, this thread hashes the data, after all the data before it.
            if (Filled == 0 && _length >= DirectBytes)
            {
                _chunk = batcher.TryRent(backlog);
                if (_chunk is null)
                {
                    await batcher.DrainAsync(backlog);
                }
            }

            var piece = data[..Math.Min(data.Length, Md5Batcher.ChunkBytes - Filled)];
            if (_chunk is null)
            {
                _digest.Append(piece.Span);
            }
            else
            {
                piece.CopyTo(_chunk.AsMemory(Filled));
            }

            data = data[piece.Length..];
            _length += piece.Length;
            if (Filled == 0 && _chunk is not null)
            {
                _chunk = null;
                await batcher.SubmitAsync(backlog);
            }
        }
    }
}

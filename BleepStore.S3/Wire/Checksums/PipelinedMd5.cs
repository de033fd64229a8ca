using System.IO.Pipelines;

namespace BleepStore.S3.Wire.Checksums;

/// <summary>
/// Computes the MD5 of a request body. MD5 is the slowest step of a large upload, so this class hashes a copy of the data on another thread
/// whenever a CPU is available. Meanwhile, the caller can store one buffer and receive the next. Not thread-safe.
/// </summary>
internal sealed class PipelinedMd5(Md5Batcher batches) : IDisposable
{
    /// <summary>
    /// The number of bytes at the start of a body that are hashed without the second thread. A small body gains nothing from that thread.
    /// </summary>
    public const int DirectBytes = 256 << 10;

    private static readonly PipeOptions Options = new(
        pauseWriterThreshold: 1 << 20, resumeWriterThreshold: 768 << 10, minimumSegmentSize: 64 << 10, useSynchronizationContext: false);

    private readonly Md5Digest _digest = new(batches);
    private (PipeWriter Writer, Task Hashing)? _pipeline;
    private long _length;

    /// <summary>Appends data. The buffer must not change until the task completes.</summary>
    public ValueTask AppendAsync(ReadOnlyMemory<byte> data)
    {
        _length += data.Length;
        return _length <= DirectBytes ? _digest.AppendAsync(data) : AppendLargeAsync(data);
    }

    /// <summary>Returns the hash. Call once.</summary>
    public async ValueTask<byte[]> FinishAsync()
    {
        await DrainAsync();
        return _digest.Finish();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        // There is no need to wait for the hashing thread. It finishes by itself and uses none of the caller's buffers.
        _pipeline?.Writer.Complete();
        _digest.Dispose();
    }

    private async ValueTask AppendLargeAsync(ReadOnlyMemory<byte> data)
    {
        _digest.Begin();
        if (!batches.HasSpareProcessor)
        {
            await DrainAsync();
            await _digest.AppendAsync(data);
            return;
        }

        if (_pipeline is null)
        {
            var pipe = new Pipe(Options);
            _pipeline = (pipe.Writer, HashAsync(pipe.Reader));
        }

        await _pipeline.Value.Writer.WriteAsync(data, CancellationToken.None);
    }

    private async ValueTask DrainAsync()
    {
        if (_pipeline is var (writer, hashing))
        {
            _pipeline = null;
            await writer.CompleteAsync();
            await hashing;
        }
    }

    private async Task HashAsync(PipeReader reader)
    {
        try
        {
            while (await reader.ReadAsync(CancellationToken.None) is var read && !(read.IsCompleted && read.Buffer.IsEmpty))
            {
                // Release each segment as soon as it is hashed, so that the writer can refill the pipe before it runs empty.
                _digest.Append(read.Buffer.FirstSpan);
                reader.AdvanceTo(read.Buffer.GetPosition(read.Buffer.First.Length));
            }
        }
        finally
        {
            await reader.CompleteAsync();
        }
    }
}

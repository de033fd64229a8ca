using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Threading.Tasks.Sources;

namespace BleepStore.S3.Wire.Checksums;

/// <summary>
/// Computes an MD5 (RFC 1321) incrementally. A large buffer may go to the <see cref="Md5Batcher"/>, which uses SIMD to hash it together
/// with the buffers of other instances. Not thread-safe.
/// </summary>
internal sealed class Md5Digest(Md5Batcher batches) : IValueTaskSource, IDisposable
{
    public const int LengthBytes = 16;

    /// <summary>Smaller buffers are hashed immediately because batching would cost more than it saves.</summary>
    private const int MinBatchedBytes = 16 * 1024;

    private readonly uint[] _state = Md5Rounds.InitialState.ToArray();
    private Block _tail;
    private long _length;
    private bool _isCounted;
    private MemoryHandle _pin;
    private ManualResetValueTaskSourceCore<bool> _hashed = new() { RunContinuationsAsynchronously = true };

    /// <summary>Creates a digest that uses the process-wide batcher.</summary>
    public Md5Digest()
        : this(Md5Batcher.Shared)
    {
    }

    /// <summary>A pointer to the next block to hash. Valid only while this digest is queued in the <see cref="Md5Batcher"/>.</summary>
    public unsafe byte* Next { get; private set; }

    /// <summary>The number of blocks left to hash. Valid only while this digest is queued in the <see cref="Md5Batcher"/>.</summary>
    public int Blocks { get; private set; }

    /// <summary>The four MD5 state words.</summary>
    public Span<uint> State => _state;

    private int Filled => (int)(_length % Md5Rounds.BlockBytes);

    public static byte[] Compute(ReadOnlySpan<byte> data)
    {
        using var digest = new Md5Digest();
        digest.Append(data);
        return digest.Finish();
    }

    /// <summary>Hashes data synchronously.</summary>
    public void Append(ReadOnlySpan<byte> data)
    {
        data = data[FillBlock(data)..];
        Hash(data);
        SaveTail(data);
    }

    /// <summary>Hashes data, possibly in a batch. The buffer must not change until the task completes.</summary>
    public ValueTask AppendAsync(ReadOnlyMemory<byte> data)
    {
        if (data.Length < MinBatchedBytes)
        {
            Append(data.Span);
            return ValueTask.CompletedTask;
        }

        Begin();
        if (!batches.ShouldBatch())
        {
            Append(data.Span);
            return ValueTask.CompletedTask;
        }

        data = data[FillBlock(data.Span)..];
        PinBlocks(data);
        SaveTail(data.Span);
        batches.Add(this);
        return new ValueTask(this, _hashed.Version);
    }

    /// <summary>
    /// Tells the <see cref="Md5Batcher"/> that this instance is hashing a large request body. Called automatically for the first large
    /// buffer.
    /// </summary>
    public void Begin()
    {
        if (!_isCounted)
        {
            _isCounted = true;
            batches.Enter();
        }
    }

    /// <summary>Returns the hash. Call once.</summary>
    public byte[] Finish()
    {
        Leave();
        Span<byte> end = stackalloc byte[2 * Md5Rounds.BlockBytes];
        end.Clear();
        ((Span<byte>)_tail)[..Filled].CopyTo(end);
        end[Filled] = 0x80;
        end = end[..(Filled < Md5Rounds.BlockBytes - sizeof(long) ? Md5Rounds.BlockBytes : 2 * Md5Rounds.BlockBytes)];
        BinaryPrimitives.WriteInt64LittleEndian(end[^sizeof(long)..], 8 * _length);
        Hash(end);
        var digest = new byte[LengthBytes];
        for (var i = 0; i < Md5Rounds.StateWords; i++)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(digest.AsSpan(i * sizeof(uint)), _state[i]);
        }

        return digest;
    }

    /// <summary>Advances past blocks that have been hashed into <see cref="State"/>.</summary>
    public unsafe void Advance(int blocks)
    {
        Next += (long)blocks * Md5Rounds.BlockBytes;
        Blocks -= blocks;
    }

    /// <summary>Completes the task that <c>AppendAsync</c> returned. The awaiting code may immediately append more data.</summary>
    public void Complete()
    {
        _pin.Dispose();
        _hashed.SetResult(true);
    }

    /// <summary>Hashes the remaining blocks without SIMD.</summary>
    public unsafe void HashScalar()
    {
        var next = Next;
        Md5Rounds.Run<OneLane>(_state, &next, Blocks);
        Blocks = 0;
    }

    /// <inheritdoc/>
    public void Dispose() => Leave();

    /// <inheritdoc/>
    void IValueTaskSource.GetResult(short token)
    {
        _hashed.GetResult(token);
        _hashed.Reset();
    }

    /// <inheritdoc/>
    ValueTaskSourceStatus IValueTaskSource.GetStatus(short token) => _hashed.GetStatus(token);

    /// <inheritdoc/>
    void IValueTaskSource.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags)
        => _hashed.OnCompleted(continuation, state, token, flags);

    // Fills the partial block from a previous append and returns the number of bytes consumed.
    private int FillBlock(ReadOnlySpan<byte> data)
    {
        if (Filled == 0)
        {
            return 0;
        }

        Span<byte> tail = _tail;
        var filled = Filled;
        var count = Math.Min(data.Length, Md5Rounds.BlockBytes - filled);
        data[..count].CopyTo(tail[filled..]);
        _length += count;
        if (Filled == 0)
        {
            Hash(tail);
        }

        return count;
    }

    private unsafe void Hash(ReadOnlySpan<byte> data)
    {
        fixed (byte* start = data)
        {
            var next = start;
            Md5Rounds.Run<OneLane>(_state, &next, data.Length / Md5Rounds.BlockBytes);
        }
    }

    private unsafe void PinBlocks(ReadOnlyMemory<byte> data)
    {
        _pin = data.Pin();
        Next = (byte*)_pin.Pointer;
        Blocks = data.Length / Md5Rounds.BlockBytes;
    }

    // Saves the trailing partial block. This never overwrites an earlier partial block: if that block is still incomplete, FillBlock has
    // already consumed all the data, and nothing is left to save.
    private void SaveTail(ReadOnlySpan<byte> data)
    {
        data[(data.Length - (data.Length % Md5Rounds.BlockBytes))..].CopyTo(_tail);
        _length += data.Length;
    }

    private void Leave()
    {
        if (_isCounted)
        {
            _isCounted = false;
            batches.Leave();
        }
    }

    /// <summary>Buffers a partial block.</summary>
    [InlineArray(Md5Rounds.BlockBytes)]
    private struct Block
    {
        private byte _first;
    }
}

using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;

namespace BleepStore.Storage.Pool.Coding;

/// <summary>
/// Computes a stripe's parity frames from its k data frames, or restores lost data frames from any k intact frames. A stripe consists of
/// one block, called a frame, from each shard. Thread-safe.
/// </summary>
/// <remarks>
/// The data shards are numbered from 0 to k - 1, and the parity shards from k upward. Parity shard r is the sum of <c>shard[c] / (r xor
/// c)</c> over all data shards c, computed in <see cref="GaloisField"/>. The coefficients form the same Cauchy matrix that ISA-L's
/// <c>gf_gen_cauchy1_matrix</c> generates. The stored format depends on this matrix.
/// </remarks>
internal sealed class ReedSolomon
{
    // Each matrix coefficient has a multiplication table. The first 16 entries are the products for each value of a byte's low nibble, and
    // the next 16 are the products for each value of its high nibble.
    private const int Nibbles = 16;
    private const int TableSize = 2 * Nibbles;
    private const int VectorSize = 16;
    private const int Step = 2 * VectorSize;

    private static readonly ConcurrentDictionary<ErasureCode, ReedSolomon> Encoders = new();

    private readonly int _inputCount;

    // One array per output, with one table per input.
    private readonly byte[][] _tables;

    /// <summary>Creates a coder for any matrix, which has a row of coefficients for each output.</summary>
    public ReedSolomon(int inputCount, IEnumerable<byte[]> rows)
    {
        _inputCount = inputCount;
        _tables = [.. rows.Select(TablesOf)];
    }

    /// <summary>Returns the coder whose inputs are the data frames and whose outputs are the parity frames.</summary>
    public static ReedSolomon Encoder(ErasureCode code) =>
        Encoders.GetOrAdd(code, static key => new ReedSolomon(
            key.Data,
            Enumerable.Range(key.Data, key.Parity).Select(shard => RowOf(shard, key.Data))
        ));

    /// <summary>Returns a coder that restores data frames.</summary>
    /// <param name="intact">The indexes of the k shards that are the inputs.</param>
    /// <param name="lost">The indexes of the data shards that are the outputs.</param>
    public static ReedSolomon Decoder(int[] intact, int[] lost)
    {
        var inverse = GaloisField.Invert(Array.ConvertAll(intact, shard => RowOf(shard, intact.Length)));
        return new ReedSolomon(intact.Length, lost.Select(shard => inverse[shard]));
    }

    /// <summary>Computes the first <paramref name="length"/> bytes of each output.</summary>
    public void Compute(ReadOnlySpan<byte[]> inputs, ReadOnlySpan<byte[]> outputs, int length)
    {
        // The vector loop has no bounds checks of its own.
        ArgumentOutOfRangeException.ThrowIfNegative(length);
        RequireFrames(inputs, _inputCount, length);
        RequireFrames(outputs, _tables.Length, length);

        var vectorized = length - (length % Step);
        for (var row = 0; row < outputs.Length; row += 2)
        {
            var next = Math.Min(row + 1, outputs.Length - 1);
            ComputePair(inputs, _tables[row], _tables[next], outputs[row], outputs[next], (nuint)vectorized);
        }

        for (var row = 0; row < outputs.Length; row++)
        {
            for (var at = vectorized; at < length; at++)
            {
                outputs[row][at] = ComputeByte(inputs, _tables[row], at);
            }
        }
    }

    private static void RequireFrames(ReadOnlySpan<byte[]> frames, int count, int length)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(frames.Length, count, nameof(frames));
        foreach (var frame in frames)
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(length, frame.Length);
        }
    }

    private static byte[] RowOf(int shard, int dataShards)
    {
        var row = new byte[dataShards];
        for (var column = 0; column < dataShards; column++)
        {
            row[column] = shard >= dataShards ? GaloisField.Inverse(shard ^ column) : (byte)(shard == column ? 1 : 0);
        }

        return row;
    }

    private static byte[] TablesOf(byte[] row)
    {
        var tables = new byte[row.Length * TableSize];
        for (var column = 0; column < row.Length; column++)
        {
            for (var nibble = 0; nibble < Nibbles; nibble++)
            {
                tables[(column * TableSize) + nibble] = GaloisField.Multiply(row[column], nibble);
                tables[(column * TableSize) + Nibbles + nibble] = GaloisField.Multiply(row[column], nibble << 4);
            }
        }

        return tables;
    }

    private static byte ComputeByte(ReadOnlySpan<byte[]> inputs, byte[] tables, int at)
    {
        var sum = 0;
        for (var input = 0; input < inputs.Length; input++)
        {
            var value = inputs[input][at];
            sum ^= tables[(input * TableSize) + (value & 0xF)] ^ tables[(input * TableSize) + Nibbles + (value >> 4)];
        }

        return (byte)sum;
    }

    /// <summary>
    /// Computes two outputs in one pass, so that each input is loaded and split into nibbles once for both. A table lookup is one instruction:
    /// PSHUFB on x64 and TBL on Arm64.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void ComputePair(
        ReadOnlySpan<byte[]> inputs,
        byte[] firstTables,
        byte[] secondTables,
        byte[] first,
        byte[] second,
        nuint length
    )
    {
        var mask = Vector128.Create((byte)0xF);
        ref var firstTable = ref MemoryMarshal.GetArrayDataReference(firstTables);
        ref var secondTable = ref MemoryMarshal.GetArrayDataReference(secondTables);
        for (nuint at = 0; at < length; at += Step)
        {
            Vector128<byte> firstLeft = default,
                firstRight = default,
                secondLeft = default,
                secondRight = default;
            nuint table = 0;
            foreach (var input in inputs)
            {
                var left = Vector128.LoadUnsafe(ref MemoryMarshal.GetArrayDataReference(input), at);
                var right = Vector128.LoadUnsafe(ref MemoryMarshal.GetArrayDataReference(input), at + VectorSize);
                var leftHigh = (left.AsUInt16() >> 4).AsByte() & mask;
                var rightHigh = (right.AsUInt16() >> 4).AsByte() & mask;
                left &= mask;
                right &= mask;

                var low = Vector128.LoadUnsafe(ref firstTable, table);
                var high = Vector128.LoadUnsafe(ref firstTable, table + Nibbles);
                firstLeft ^= Vector128.ShuffleNative(low, left) ^ Vector128.ShuffleNative(high, leftHigh);
                firstRight ^= Vector128.ShuffleNative(low, right) ^ Vector128.ShuffleNative(high, rightHigh);

                low = Vector128.LoadUnsafe(ref secondTable, table);
                high = Vector128.LoadUnsafe(ref secondTable, table + Nibbles);
                secondLeft ^= Vector128.ShuffleNative(low, left) ^ Vector128.ShuffleNative(high, leftHigh);
                secondRight ^= Vector128.ShuffleNative(low, right) ^ Vector128.ShuffleNative(high, rightHigh);
                table += TableSize;
            }

            firstLeft.StoreUnsafe(ref MemoryMarshal.GetArrayDataReference(first), at);
            firstRight.StoreUnsafe(ref MemoryMarshal.GetArrayDataReference(first), at + VectorSize);
            secondLeft.StoreUnsafe(ref MemoryMarshal.GetArrayDataReference(second), at);
            secondRight.StoreUnsafe(ref MemoryMarshal.GetArrayDataReference(second), at + VectorSize);
        }
    }
}

using System.Diagnostics.CodeAnalysis;

namespace BleepStore.S3.Wire.Checksums;

/// <summary>
/// A SIMD vector of 32-bit words. Each element ("lane") belongs to a separate MD5 computation. Function names follow RFC 1321.
/// </summary>
/// <typeparam name="TSelf">The implementing type.</typeparam>
internal interface IMd5Lanes<TSelf>
    where TSelf : unmanaged, IMd5Lanes<TSelf>
{
    /// <summary>The number of lanes.</summary>
    static abstract int Count { get; }

    /// <summary>The smallest number of messages that is faster to hash together with SIMD than one at a time.</summary>
    static abstract int MinBatchSize { get; }

    /// <summary>Broadcasts a value to all lanes.</summary>
    static abstract TSelf Create(uint value);

    /// <summary>Reads the sixteen words of one block from each of <see cref="Count"/> messages.</summary>
    /// <param name="blocks">A pointer to each message's block.</param>
    /// <param name="words">Receives the 16 transposed words.</param>
    static abstract unsafe void Load(byte** blocks, Span<TSelf> words);

    /// <summary>Adds the corresponding words modulo 2^32.</summary>
    static abstract TSelf operator +(TSelf left, TSelf right);

    /// <summary>Computes <c>(b AND c) OR (NOT b AND d)</c>.</summary>
    static abstract TSelf F(TSelf b, TSelf c, TSelf d);

    /// <summary>Computes <c>sum + ((b AND d) OR (c AND NOT d))</c>.</summary>
    static abstract TSelf AddG(TSelf sum, TSelf b, TSelf c, TSelf d);

    /// <summary>Computes <c>b XOR c XOR d</c>.</summary>
    static abstract TSelf H(TSelf b, TSelf c, TSelf d);

    /// <summary>Computes <c>c XOR (b OR NOT d)</c>.</summary>
    static abstract TSelf I(TSelf b, TSelf c, TSelf d);

    /// <summary>Rotates each word.</summary>
    static abstract TSelf RotateLeft(TSelf value, [ConstantExpected] byte bits);
}

using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;

namespace BleepStore.Minio.Drives.Formats;

/// <summary>HighwayHash-256 (https://arxiv.org/abs/1612.06257) with the fixed key of MinIO's frames.</summary>
internal static class HighwayHash
{
    public const int Bytes = 32;

    private const int HalfBytes = 16;
    private const int FinalRounds = 10;

    private static readonly byte[] Key = Convert.FromHexString(
        "4be734fa8e238acd263e83e6bb968552040f935da39f441497e09d1322de36a0"
    );

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static bool Matches(ReadOnlySpan<byte> data, ReadOnlySpan<byte> hash)
    {
        var low = new Lanes(
            Load(Key),
            Vector128.Create(0xDBE6D5D5FE4CCE2FUL, 0xA4093822299F31D0UL),
            Vector128.Create(0x3BD39E10CB0EF593UL, 0xC0ACF169B5F18A8CUL)
        );
        var high = new Lanes(
            Load(Key.AsSpan(HalfBytes)),
            Vector128.Create(0x13198A2E03707344UL, 0x243F6A8885A308D3UL),
            Vector128.Create(0xBE5466CF34E90C6CUL, 0x452821E638D01377UL)
        );
        for (; data.Length >= Bytes; data = data[Bytes..])
        {
            low.Update(Load(data));
            high.Update(Load(data[HalfBytes..]));
        }

        return Finish(low, high, data) == Vector256.Create(hash);
    }

    private static Vector256<byte> Finish(Lanes low, Lanes high, ReadOnlySpan<byte> rest)
    {
        if (!rest.IsEmpty)
        {
            Span<byte> packet = stackalloc byte[Bytes];
            Pad(rest, packet);
            low.UpdateLast(Load(packet), rest.Length);
            high.UpdateLast(Load(packet[HalfBytes..]), rest.Length);
        }

        for (var round = 0; round < FinalRounds; round++)
        {
            var permutedLow = low.Permuted;
            low.Update(high.Permuted);
            high.Update(permutedLow);
        }

        return Vector256.Create(low.Reduce(), high.Reduce()).AsByte();
    }

    private static void Pad(ReadOnlySpan<byte> rest, Span<byte> packet)
    {
        var aligned = rest.Length & ~3;
        packet.Clear();
        rest[..aligned].CopyTo(packet);
        if (rest.Length >= HalfBytes)
        {
            rest[^4..].CopyTo(packet[^4..]);
        }
        else if (rest[aligned..] is { IsEmpty: false } tail)
        {
            packet[HalfBytes] = tail[0];
            packet[HalfBytes + 1] = tail[tail.Length / 2];
            packet[HalfBytes + 2] = tail[^1];
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<ulong> Load(ReadOnlySpan<byte> bytes) => Vector128.Create(bytes).AsUInt64();

    /// <summary>Two of the state's four lanes. The pairs are independent until the final rounds.</summary>
    [method: MethodImpl(MethodImplOptions.AggressiveInlining)]
    private struct Lanes(Vector128<ulong> key, Vector128<ulong> seed0, Vector128<ulong> seed1)
    {
        private Vector128<ulong> _v0 = seed0 ^ key;
        private Vector128<ulong> _v1 = seed1 ^ SwapHalves(key);
        private Vector128<ulong> _mul0 = seed0;
        private Vector128<ulong> _mul1 = seed1;

        public readonly Vector128<ulong> Permuted => SwapHalves(_v0);

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void Update(Vector128<ulong> packet)
        {
            _v1 += _mul0 + packet;
            _mul0 ^= MultiplyLowByHigh(_v1, _v0);
            _v0 += _mul1;
            _mul1 ^= MultiplyLowByHigh(_v0, _v1);
            _v0 += ZipperMerge(_v1);
            _v1 += ZipperMerge(_v0);
        }

        public void UpdateLast(Vector128<ulong> packet, int length)
        {
            _v0 += Vector128.Create(length).AsUInt64();
            _v1 = ((_v1.AsUInt32() << length) | (_v1.AsUInt32() >> (32 - length))).AsUInt64();
            Update(packet);
        }

        public readonly Vector128<ulong> Reduce()
        {
            var sum = _v1 + _mul1;
            var upper = new UInt128(sum[1] & (ulong.MaxValue >> 2), sum[0]);
            var folded = (upper << 1) ^ (upper << 2);
            return (_v0 + _mul0) ^ Vector128.Create((ulong)folded, (ulong)(folded >> 64));
        }

        private static Vector128<ulong> SwapHalves(Vector128<ulong> value) => (value << 32) | (value >> 32);

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private static Vector128<ulong> MultiplyLowByHigh(Vector128<ulong> left, Vector128<ulong> right) =>
            Sse2.IsSupported
                ? Sse2.Multiply(left.AsUInt32(), (right >> 32).AsUInt32())
                : (left & Vector128.Create((ulong)uint.MaxValue)) * (right >> 32);

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private static Vector128<ulong> ZipperMerge(Vector128<ulong> value) =>
            Vector128
                .Shuffle(value.AsByte(), Vector128.Create((byte)3, 12, 2, 5, 14, 1, 15, 0, 11, 4, 10, 13, 9, 6, 8, 7))
                .AsUInt64();
    }
}

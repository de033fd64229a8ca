using System.Runtime.InteropServices;

namespace BleepStore.Tests.Support;

/// <summary>Generates reproducible pseudorandom bodies. A seeded <see cref="Random"/> is too slow for bodies of several megabytes.</summary>
internal static class SeededBytes
{
    public static byte[] Create(int length, int seed)
    {
        var bytes = new byte[length];
        var random = new Random(seed);
        random.NextBytes(bytes.AsSpan(length - (length % sizeof(ulong))));

        // xorshift64, which needs a nonzero state.
        var state = (ulong)random.NextInt64() | 1;
        foreach (ref var word in MemoryMarshal.Cast<byte, ulong>(bytes.AsSpan()))
        {
            state ^= state << 13;
            state ^= state >> 7;
            state ^= state << 17;
            word = state;
        }

        return bytes;
    }
}

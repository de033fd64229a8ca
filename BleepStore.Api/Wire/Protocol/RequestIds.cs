using System.Globalization;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;

namespace BleepStore.Api.Wire.Protocol;

/// <summary>
/// Generates request IDs with a randomly seeded SplitMix64. IDs are unique within a process and unlikely to collide across processes. They are not
/// suitable as secrets.
/// </summary>
internal sealed class RequestIds
{
    /// <summary>The length of an ID in characters.</summary>
    public const int Length = 16;

    private const ulong Step = 0x9E3779B97F4A7C15;

    private ulong _state;

    public RequestIds() => RandomNumberGenerator.Fill(MemoryMarshal.AsBytes(new Span<ulong>(ref _state)));

    /// <summary>Sixteen hex digits.</summary>
    public string Next()
    {
        var mixed = Interlocked.Add(ref _state, Step);
        mixed = (mixed ^ (mixed >> 30)) * 0xBF58476D1CE4E5B9;
        mixed = (mixed ^ (mixed >> 27)) * 0x94D049BB133111EB;
        return (mixed ^ (mixed >> 31)).ToString("X16", CultureInfo.InvariantCulture);
    }

    /// <summary>The value of <c>x-amz-id-2</c>.</summary>
    public static string HostId(string requestId)
    {
        Span<byte> text = stackalloc byte["bleepstore/".Length + Length];
        "bleepstore/"u8.CopyTo(text);
        Encoding.ASCII.GetBytes(requestId, text["bleepstore/".Length..]);
        return Convert.ToBase64String(text);
    }
}

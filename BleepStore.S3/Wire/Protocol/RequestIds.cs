using System.Globalization;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;

namespace BleepStore.S3.Wire.Protocol;

/// <summary>
/// Generates request IDs with the SplitMix64 pseudorandom generator and a random seed. An instance never repeats an ID, and IDs from
/// different instances are unlikely to collide. The IDs are not suitable as secrets.
/// </summary>
internal sealed class RequestIds
{
    /// <summary>The length of an ID in characters.</summary>
    public const int Length = 16;

    private const ulong Step = 0x9E3779B97F4A7C15;

    private ulong _state;

    public RequestIds() => RandomNumberGenerator.Fill(MemoryMarshal.AsBytes(new Span<ulong>(ref _state)));

    /// <summary>Returns a new ID of 16 hex digits.</summary>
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

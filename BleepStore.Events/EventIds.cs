using System.Security.Cryptography;

namespace BleepStore.Events;

/// <summary>Generates time-ordered event ids: <c>evt_</c> followed by a ULID (https://github.com/ulid/spec).</summary>
internal static class EventIds
{
    private const string Digits = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
    private const string Prefix = "evt_";
    private const int TimeBits = 48;
    private const int RandomBits = 80;
    private const int Length = 26;

    /// <summary>Creates a unique id.</summary>
    public static string New(DateTimeOffset time)
    {
        Span<byte> random = stackalloc byte[RandomBits / 8];
        RandomNumberGenerator.Fill(random);
        var value = (UInt128)(ulong)time.ToUnixTimeMilliseconds() & (((UInt128)1 << TimeBits) - 1);
        foreach (var part in random)
        {
            value = (value << 8) | part;
        }

        return string.Create(Prefix.Length + Length, value, static (text, rest) =>
        {
            Prefix.CopyTo(text);
            for (var i = text.Length - 1; i >= Prefix.Length; i--)
            {
                text[i] = Digits[(int)(rest & 31)];
                rest >>= 5;
            }
        });
    }
}

using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Metadata.Records;

namespace BleepStore.Events;

/// <summary>Generates time-ordered event ids: <c>evt_</c> followed by a ULID (https://github.com/ulid/spec).</summary>
internal static class EventIds
{
    private const string Digits = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
    private const string Prefix = "evt_";
    private const int TimeBits = 48;
    private const int RandomBits = 80;
    private const int Length = 26;

    // Every write needs an id, and new random bytes for each would cost a small write a few percent of its CPU time.
    private static readonly UInt128 Start = BitConverter.ToUInt128(RandomNumberGenerator.GetBytes(16));
    private static ulong _count;

    /// <summary>
    /// Returns the id of the message that has these rows. A batch delete can be split differently when it is sent again, so its id depends
    /// on every row. Otherwise, a consumer would take a message with more keys for a duplicate.
    /// </summary>
    public static string Of(ImmutableArray<OutboxEvent> rows)
    {
        if (rows.Length == 1)
        {
            return rows[0].Id;
        }

        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(string.Join(' ', rows.Select(row => row.Id))));
        return $"{rows[0].Id}-{Convert.ToHexString(hash, 0, 8)}";
    }

    /// <summary>Creates a unique id.</summary>
    public static string New(DateTimeOffset time)
    {
        var milliseconds = (UInt128)(ulong)time.ToUnixTimeMilliseconds() & (((UInt128)1 << TimeBits) - 1);
        var unique = (Start + Interlocked.Increment(ref _count)) & (((UInt128)1 << RandomBits) - 1);
        var value = (milliseconds << RandomBits) | unique;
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

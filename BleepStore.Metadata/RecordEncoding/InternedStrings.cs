using System.Text;

namespace BleepStore.Metadata.RecordEncoding;

/// <summary>Interns strings that repeat across records, such as backends, storage classes, content types and owners.</summary>
internal static class InternedStrings
{
    private const int Slots = 256;

    /// <summary>Longer strings are not cached.</summary>
    private const int MaxCachedBytes = 256;

    private static readonly string?[] Recent = new string?[Slots];

    /// <summary>Decodes UTF-8, reusing a cached string when possible. A race only causes an extra allocation.</summary>
    public static string Of(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty)
        {
            return "";
        }

        if (bytes.Length > MaxCachedBytes)
        {
            return Encoding.UTF8.GetString(bytes);
        }

        var hash = new HashCode();
        hash.AddBytes(bytes);
        ref var slot = ref Recent[hash.ToHashCode() & (Slots - 1)];
        var cached = Volatile.Read(ref slot);
        if (cached is not null && Ascii.Equals(bytes, cached))
        {
            return cached;
        }

        var text = Encoding.UTF8.GetString(bytes);
        Volatile.Write(ref slot, text);
        return text;
    }
}

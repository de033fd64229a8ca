using System.Buffers;
using System.Globalization;

namespace BleepStore.Storage;

/// <summary>
/// A unique blob identifier, formatted as 32 hex digits. It consists of a node number (4 bytes), a boot number (4 bytes) and a sequence
/// number (8 bytes). A boot is one run of a server, from start to exit. Ids are never reused.
/// </summary>
/// <param name="Value">The 16 bytes as a big-endian number: node in the top 32 bits, then boot, then sequence.</param>
public readonly record struct BlobId(UInt128 Value) : IComparable<BlobId>
{
    private static readonly SearchValues<char> HexDigits = SearchValues.Create("0123456789abcdef");

    /// <summary>Length of the text form in characters.</summary>
    public const int TextLength = 32;

    public BlobId(uint node, uint boot, ulong sequence)
        : this(new UInt128(((ulong)node << 32) | boot, sequence))
    {
    }

    /// <summary>
    /// The node number. All servers use 0, so ids from different servers differ in <see cref="Boot"/> instead. A storage pool uses some of
    /// these bits to give each erasure-coded shard of a blob its own id.
    /// </summary>
    public uint Node => (uint)(Value >> 96);

    /// <summary>The boot number of the server run that created the id. Each server start gets a higher number.</summary>
    public uint Boot => (uint)((Value >> 64) & uint.MaxValue);

    /// <summary>The sequence number within the boot.</summary>
    public ulong Sequence => (ulong)(Value & ulong.MaxValue);

    /// <summary>Parses an id. Returns false unless the text is exactly 32 lowercase hex digits.</summary>
    public static bool TryParse(ReadOnlySpan<char> text, out BlobId id)
    {
        id = default;
        if (text.Length != TextLength || text.ContainsAnyExcept(HexDigits))
        {
            return false;
        }

        id = new BlobId(UInt128.Parse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture));
        return true;
    }

    /// <inheritdoc/>
    public int CompareTo(BlobId other) => Value.CompareTo(other.Value);

    /// <summary>Formats the id as 32 lowercase hex digits.</summary>
    public override string ToString() => Value.ToString("x32", CultureInfo.InvariantCulture);

    /// <summary>Orders by node, boot and sequence.</summary>
    public static bool operator <(BlobId left, BlobId right) => left.Value < right.Value;

    /// <summary>Orders by node, boot and sequence.</summary>
    public static bool operator >(BlobId left, BlobId right) => left.Value > right.Value;

    /// <summary>Orders by node, boot and sequence.</summary>
    public static bool operator <=(BlobId left, BlobId right) => left.Value <= right.Value;

    /// <summary>Orders by node, boot and sequence.</summary>
    public static bool operator >=(BlobId left, BlobId right) => left.Value >= right.Value;
}

using System.Buffers;
using System.Globalization;

namespace BleepStore.Storage;

/// <summary>
/// A unique blob identifier, formatted as 32 hex digits. It consists of a node number (4 bytes), a boot number (4 bytes) and a sequence
/// number (8 bytes). A boot is one run of a server, from start to exit. Ids are never reused.
/// </summary>
/// <param name="Value">The 16 bytes as a big-endian number: node in the top 32 bits, then boot, then sequence.</param>
internal readonly record struct BlobId(UInt128 Value) : IComparable<BlobId>
{
    private const int TagShift = 96;
    private const int ShardShift = 112;
    private const ushort LinkFlag = 0x8000;

    private static readonly SearchValues<char> HexDigits = SearchValues.Create("0123456789abcdef");

    /// <summary>Length of the text form in characters.</summary>
    public const int TextLength = 32;

    // ReadyToRun does not compile a method that passes a UInt128 by value, even inside another struct.
    private readonly ulong _upper = (ulong)(Value >> 64);
    private readonly ulong _lower = (ulong)(Value & ulong.MaxValue);

    public BlobId(uint node, uint boot, ulong sequence)
        : this(new UInt128(((ulong)node << 32) | boot, sequence)) { }

    /// <summary>The 16 bytes as a big-endian number: node in the top 32 bits, then boot, then sequence.</summary>
    public UInt128 Value
    {
        get => new(_upper, _lower);
        init
        {
            _upper = (ulong)(value >> 64);
            _lower = (ulong)(value & ulong.MaxValue);
        }
    }

    /// <summary>
    /// The node number. All servers use 0, so ids from different servers differ in <see cref="Boot"/> instead. A storage pool uses some of
    /// these bits to give each erasure-coded shard of a blob its own id. The tag of a link (see <see cref="BlobIdSource.NextLink"/>) is
    /// stored in this field too, but is not part of the number.
    /// </summary>
    public uint Node => (uint)(Untagged.Value >> TagShift);

    /// <summary>The boot number of the server run that created the id. Each server start gets a higher number.</summary>
    public uint Boot => (uint)(_upper & uint.MaxValue);

    /// <summary>The sequence number within the boot.</summary>
    public ulong Sequence => _lower;

    /// <summary>True for an id from <see cref="BlobIdSource.NextLink"/>.</summary>
    internal bool IsLink => ((ushort)(Value >> TagShift) & LinkFlag) != 0;

    /// <summary>The id without its tag. It is still unique, and is close to the other ids of its boot.</summary>
    internal BlobId Untagged => IsLink ? new(Value & ~((UInt128)ushort.MaxValue << TagShift)) : this;

    /// <summary>The tag of every link to this blob, and of the links to those. It is a 15-bit hash of the first id, and part of a stored format.</summary>
    internal ushort LinkTag =>
        IsLink
            ? (ushort)(Value >> TagShift)
            : (ushort)(LinkFlag | (unchecked((Sequence ^ ((ulong)Boot << 32)) * 0x9E3779B97F4A7C15) >> 49));

    /// <summary>Returns true if this id may name a hard link to the file of another blob, or of the same shard of another blob.</summary>
    internal bool MayLinkTo(BlobId other) =>
        IsLink
        && LinkTag == other.LinkTag
        && (byte)Sequence == (byte)other.Sequence
        && Value >> ShardShift == other.Value >> ShardShift;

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

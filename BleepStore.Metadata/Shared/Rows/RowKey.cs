#pragma warning disable MA0097 // Keys are compared by CompareTo alone.

namespace BleepStore.Metadata.Shared.Rows;

/// <summary>A binary row key that sorts lexicographically.</summary>
/// <param name="bytes">The key bytes. The caller must not modify them afterward.</param>
internal readonly struct RowKey(byte[] bytes) : IEquatable<RowKey>, IComparable<RowKey>
{
    public byte[] Bytes { get; } = bytes;

    /// <summary>Returns the immediate successor of this key.</summary>
    public RowKey Next() => With(0);

    /// <summary>Returns an upper bound for all keys with this prefix. The byte 0xFF never occurs in UTF-8.</summary>
    public RowKey PrefixEnd() => With(byte.MaxValue);

    /// <inheritdoc/>
    public int CompareTo(RowKey other) => Bytes.AsSpan().SequenceCompareTo(other.Bytes);

    /// <inheritdoc/>
    public bool Equals(RowKey other) => Bytes.AsSpan().SequenceEqual(other.Bytes);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is RowKey other && Equals(other);

    /// <inheritdoc/>
    public override int GetHashCode()
    {
        var hash = default(HashCode);
        hash.AddBytes(Bytes);
        return hash.ToHashCode();
    }

    /// <inheritdoc/>
    public override string ToString() => Convert.ToHexStringLower(Bytes);

    private RowKey With(byte last) => new([.. Bytes, last]);
}

namespace BleepStore.Metadata.Records;

/// <summary>Compares keys in UTF-8 byte order. Unlike UTF-16 ordinal order, this sorts surrogate pairs after U+E000 through U+FFFF.</summary>
internal sealed class KeyOrder : IComparer<string>
{
    public static readonly KeyOrder Instance = new();

    private KeyOrder() { }

    /// <inheritdoc/>
    public int Compare(string? x, string? y) => Compare(x.AsSpan(), y.AsSpan());

    /// <summary>Compares two strings in UTF-8 byte order without encoding them.</summary>
    public static int Compare(ReadOnlySpan<char> x, ReadOnlySpan<char> y)
    {
        var common = x.CommonPrefixLength(y);
        if (common == x.Length || common == y.Length)
        {
            return x.Length - y.Length;
        }

        // Surrogates stand for code points above U+FFFF and so sort after every other UTF-16 unit.
        var a = x[common];
        var b = y[common];
        return char.IsSurrogate(a) == char.IsSurrogate(b) ? a - b
            : char.IsSurrogate(a) ? 1
            : -1;
    }
}

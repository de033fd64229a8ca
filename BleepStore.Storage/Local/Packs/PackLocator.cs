using System.Globalization;

namespace BleepStore.Storage.Local.Packs;

/// <summary>Locates a blob by pack number and original offset. The locator remains valid after compaction.</summary>
internal readonly record struct PackLocator(ulong Pack, long Home)
{
    /// <summary>Parses <c>{pack}.{offset}</c>, with both numbers in hexadecimal.</summary>
    public static bool TryParse(ReadOnlySpan<char> text, out PackLocator locator)
    {
        locator = default;
        int point = text.IndexOf('.');
        if (point < 0
            || !ulong.TryParse(text[..point], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong pack)
            || !long.TryParse(text[(point + 1)..], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long home))
        {
            return false;
        }

        locator = new PackLocator(pack, home);
        return PackLayout.CanBeEntry(home);
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Pack:x}.{Home:x}");
}

using System.Globalization;

namespace BleepStore.Configuration.Values;

/// <summary>Parses and formats sizes: a number with an optional binary (MiB) or decimal (MB) unit.</summary>
internal static class ByteSizes
{
    private static readonly (string Unit, long Bytes)[] Units =
    [
        ("KiB", 1L << 10),
        ("MiB", 1L << 20),
        ("GiB", 1L << 30),
        ("TiB", 1L << 40),
        ("KB", 1_000),
        ("MB", 1_000_000),
        ("GB", 1_000_000_000),
        ("TB", 1_000_000_000_000),
        ("B", 1),
    ];

    /// <summary>Parses values such as <c>1048576</c>, <c>1.5GiB</c> and <c>5 GB</c>. Rounds up to a whole byte, because 0 often means no limit.</summary>
    public static bool TryParse(string text, out long value)
    {
        var number = text.AsSpan().Trim();
        var scale = 1L;
        foreach (var (unit, bytes) in Units)
        {
            if (number.EndsWith(unit, StringComparison.OrdinalIgnoreCase))
            {
                number = number[..^unit.Length].TrimEnd();
                scale = bytes;
                break;
            }
        }

        var style = scale == 1 ? NumberStyles.None : NumberStyles.AllowDecimalPoint;
        if (
            !decimal.TryParse(number, style, CultureInfo.InvariantCulture, out var count)
            || count > long.MaxValue / scale
        )
        {
            value = 0;
            return false;
        }

        value = (long)Math.Ceiling(count * scale);
        return true;
    }

    /// <summary>Returns the rest of a warning if a rate is written like a number of bits, such as <c>100Mb</c>. Otherwise, returns null.</summary>
    public static string? FindRateWarning(string text) =>
        text.TrimEnd() is [.., not (>= '0' and <= '9'), 'b'] && TryParse(text, out var bytes)
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"is read as bytes per second, not bits: {text} is {bytes * 8.0 / 1e6:0.###} megabits per second. Write a capital B to confirm this."
            )
            : null;

    /// <summary>Formats a size in the largest binary unit that divides it evenly.</summary>
    public static string Format(long value)
    {
        var unit = (Unit: "", Bytes: 1L);
        foreach (var larger in Units.AsSpan(0, 4))
        {
            if (value > 0 && value % larger.Bytes == 0)
            {
                unit = larger;
            }
        }

        return string.Create(CultureInfo.InvariantCulture, $"{value / unit.Bytes}{unit.Unit}");
    }

    /// <summary>Formats a size in binary units.</summary>
    internal static string Describe(double bytes)
    {
        string[] units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
        var unit = 0;
        for (; bytes >= 1024 && unit < units.Length - 1; unit++)
        {
            bytes /= 1024;
        }

        return string.Create(CultureInfo.InvariantCulture, $"{bytes:0.#} {units[unit]}");
    }
}

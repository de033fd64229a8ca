namespace BleepStore.Cli.Printing;

/// <summary>Lays out cells in left-aligned columns.</summary>
internal static class TextTable
{
    /// <summary>Returns one line per row. All rows must have the same number of cells.</summary>
    public static IEnumerable<string> Align(string[][] rows)
    {
        int[] widths = [.. (rows.FirstOrDefault() ?? []).Select((_, column) => rows.Max(row => row[column].Length))];
        return rows.Select(row => Pad(row, widths));
    }

    public static string Pad(string[] cells, int[] widths) =>
        string.Join("  ", cells.Select((cell, index) => cell.PadRight(widths[index]))).TrimEnd();
}

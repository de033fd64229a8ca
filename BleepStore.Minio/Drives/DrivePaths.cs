using System.Globalization;
using System.Text.RegularExpressions;

namespace BleepStore.Minio.Drives;

/// <summary>Expands MinIO's notation for a range of drives, such as <c>/mnt/disk{01...16}</c>.</summary>
internal static partial class DrivePaths
{
    private const int MaxDrives = 4096;

    [GeneratedRegex(@"\{(?<first>[0-9]{1,6})\.\.\.(?<last>[0-9]{1,6})\}", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex Ellipsis { get; }

    /// <summary>Returns distinct absolute paths.</summary>
    public static string[] Expand(IEnumerable<string> patterns)
    {
        var paths = patterns.SelectMany(ExpandRanges).Take(MaxDrives + 1).ToList();
        if (
            paths.Count > MaxDrives
            || paths.Exists(path => path.Length == 0 || path.Contains("://", StringComparison.Ordinal))
        )
        {
            throw new InvalidDataException(
                $"--from needs the paths of up to {MaxDrives} drives that are mounted on this host."
            );
        }

        return [.. paths.Select(path => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path))).Distinct()];
    }

    private static IEnumerable<string> ExpandRanges(string pattern)
    {
        if (Ellipsis.Match(pattern) is not { Success: true } range)
        {
            return [pattern];
        }

        var first = int.Parse(range.Groups["first"].Value, CultureInfo.InvariantCulture);
        var last = int.Parse(range.Groups["last"].Value, CultureInfo.InvariantCulture);
        if (last < first)
        {
            throw new InvalidDataException($"The range {range.Value} is empty.");
        }

        return Enumerable
            .Range(first, last - first + 1)
            .Select(number => number.ToString(CultureInfo.InvariantCulture).PadLeft(range.Groups["first"].Length, '0'))
            .SelectMany(number => ExpandRanges(Ellipsis.Replace(pattern, number, count: 1)));
    }
}

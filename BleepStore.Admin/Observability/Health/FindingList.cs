using System.Globalization;
using BleepStore.Common;

namespace BleepStore.Admin.Observability.Health;

/// <summary>Turns the findings of all sources and servers into one list.</summary>
internal static class FindingList
{
    /// <summary>Bounds the response for a store with thousands of buckets, keys or declared changes.</summary>
    public const int MaxPerCode = 100;

    /// <summary>Merges the findings that differ only in their servers, and sorts the worst first.</summary>
    public static StatusFinding[] Merge(IEnumerable<StatusFinding> findings) =>
        [
            .. findings
                .GroupBy(finding => (finding.Code, finding.Message, finding.Action.Text), (_, same) => Join(same))
                .GroupBy(finding => finding.Code, StringComparer.Ordinal)
                .SelectMany(kind => Limit([.. kind]))
                .OrderBy(RankOf)
                .ThenByDescending(finding => finding.BlocksRestart),
        ];

    /// <summary>Returns the lowest number for the worst severity.</summary>
    public static int RankOf(StatusFinding finding) =>
        finding.Severity switch
        {
            StatusFinding.Critical => 0,
            StatusFinding.Warning => 2,
            _ => 1,
        };

    private static StatusFinding Join(IEnumerable<StatusFinding> same)
    {
        var ordered = same.OrderBy(RankOf).ToList();
        var servers = ordered.SelectMany(finding => finding.Servers).Distinct(StringComparer.Ordinal);
        return ordered[0] with { Servers = [.. servers.Order(StringComparer.Ordinal)] };
    }

    private static IEnumerable<StatusFinding> Limit(StatusFinding[] kind)
    {
        if (kind.Length <= MaxPerCode + 1)
        {
            return kind;
        }

        var next = kind[MaxPerCode];
        var others = kind.Length - MaxPerCode - 1;
        var message = string.Create(
            CultureInfo.InvariantCulture,
            $"{next.Message} ({others} more of this kind are not listed.)"
        );
        return kind.Take(MaxPerCode).Append(next with { Message = message });
    }
}

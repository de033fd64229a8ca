using System.Collections.Concurrent;
using System.IO.Enumeration;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.Minio.Differential;

/// <summary>Collects a run's differences, and checks them against the table in the manual.</summary>
internal sealed class DifferenceTable
{
    public const string Page = "docs/internals/minio-comparison.md";

    private readonly ConcurrentDictionary<(string Label, string Token), string> _examples = new();

    private readonly Row[] _rows =
    [
        .. File.ReadLines(RepositoryFiles.Absolute(Page))
            .Where(line => line.StartsWith("| `", StringComparison.Ordinal))
            .Select(line => line.Split('|'))
            .Select(cells => new Row(ReadCode(cells[1]), ReadCode(cells[2]))),
    ];

    public void Add(Step step, Difference difference, IEnumerable<Step> history) =>
        _examples.GetOrAdd((step.Label, difference.Token), _ =>
            $"MinIO / BleepStore: {difference.Detail}\n    {step}\n    after {string.Join(", ", history.TakeLast(5).Select(earlier => earlier.Label))}"
        );

    /// <summary>Describes each difference that has no row, with the requests that show it and one example.</summary>
    public IEnumerable<string> FindUnlisted() =>
        _examples
            .Where(found => !_rows.Any(row => row.Covers(found.Key.Label, found.Key.Token)))
            .OrderBy(found => found.Key.Label, StringComparer.Ordinal)
            .GroupBy(found => found.Key.Token, StringComparer.Ordinal)
            .Select(group =>
                $"{group.Key}  in {string.Join("; ", group.Select(found => found.Key.Label).Take(30))}\n    {group.First().Value}"
            );

    public IEnumerable<string> FindUnusedRows() =>
        _rows
            .Where(row => !_examples.Keys.Any(found => row.Covers(found.Label, found.Token)))
            .Select(row => $"No longer applies: {string.Join(", ", row.Requests)} | {string.Join(", ", row.Tokens)}");

    private static string[] ReadCode(string cell) => [.. cell.Split('`').Where((_, index) => index % 2 == 1)];

    private sealed record Row(string[] Requests, string[] Tokens)
    {
        // A request without a case stands for all cases of the operation.
        public bool Covers(string label, string token) =>
            Tokens.Any(pattern => Matches(pattern, token))
            && Requests.Any(pattern => Matches(pattern, label) || Matches(pattern + ": *", label));

        private static bool Matches(string pattern, string text) =>
            FileSystemName.MatchesSimpleExpression(pattern, text, ignoreCase: false);
    }
}

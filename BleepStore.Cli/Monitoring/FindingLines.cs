using BleepStore.Admin.Observability.Health;
using BleepStore.Admin.Status;
using BleepStore.Cli.Printing;
using BleepStore.Common;

namespace BleepStore.Cli.Monitoring;

/// <summary>Formats the findings of a status, at three levels of detail.</summary>
internal sealed class FindingLines(OverviewView view)
{
    private const int MaxFindings = 10;

    private readonly StatusFinding[] _findings = view.Findings;

    private StatusFinding[] Causes => Array.FindAll(_findings, finding => finding.CausedBy is null);

    /// <summary>Gives each finding its own severity, message and action. Scripts search these lines, so their format never changes.</summary>
    public List<string> ListEach()
    {
        // The many effects of one cause must not displace another cause.
        var worst = _findings.OrderBy(FindingList.RankOf).ThenByDescending(finding => finding.BlocksRestart);
        var shown = worst.Take(MaxFindings).Concat(Causes.Take(MaxFindings)).ToHashSet();
        var lines = new List<string>();
        foreach (var finding in _findings.Where(shown.Contains))
        {
            lines.Add(Heading(finding.Severity, finding.Code + NameServers([finding])));
            lines.AddRange(Indent(finding.Message));
            lines.Add(Next(finding.Action.Text));
            if (finding.CausedBy is { } cause)
            {
                lines.AddRange(Indent($"This is an effect of {cause}. Fix that first."));
            }
        }

        return [.. lines, .. CountOmitted(_findings.Length - shown.Count)];
    }

    /// <summary>Groups the causes that share a kind and an action, and gives only the codes of their effects.</summary>
    public List<string> ListProblems()
    {
        var explained = new HashSet<string>(StringComparer.Ordinal);
        var lines = new List<string>();
        foreach (var problem in Causes.Take(MaxFindings).GroupBy(cause => (cause.Code, cause.Action.Text)))
        {
            var (code, action) = problem.Key;
            var effects = explained.Add(code) ? Array.FindAll(_findings, finding => finding.CausedBy == code) : [];
            var severity = problem.Concat(effects).MinBy(FindingList.RankOf)!.Severity;
            var servers = NameServers(problem);
            lines.Add(Heading(severity, code + servers));
            foreach (var cause in problem)
            {
                var isShared = cause.Servers.Length == 0 || NameServers([cause]) == servers;
                var message = isShared ? cause.Message : $"{string.Join(", ", cause.Servers)}: {cause.Message}";
                lines.AddRange(Indent(message));
            }

            lines.Add(Next(action));
            if (effects.Length > 0)
            {
                var codes = effects.Select(effect => effect.Code).Distinct(StringComparer.Ordinal);
                lines.AddRange(Indent($"Effects: {string.Join(", ", codes)}"));
            }
        }

        return [.. lines, .. CountOmitted(Causes.Length - MaxFindings)];
    }

    /// <summary>Fits the first warning of a healthy store and its action into a number of lines, and names the other warnings.</summary>
    public List<string> ListWarnings(int maxLines)
    {
        if (Causes is not [var first, .. var others])
        {
            return [];
        }

        var codes = string.Join(", ", others.Select(other => other.Code).Distinct(StringComparer.Ordinal));
        var rest =
            others.Length == 0
                ? []
                : StatusLayout.Shorten(
                    $"{Plural.Count(others.Length, "more warning")} (see --verbose): {codes}",
                    maxLines: 1
                );
        var message = StatusLayout.Shorten(
            $"{first.Code}{NameServers([first])}: {first.Message}",
            Math.Max(1, maxLines - 1 - rest.Length)
        );
        return [.. message, Next(first.Action.Text), .. rest];
    }

    private static string Heading(string severity, string subject) =>
        TerminalText.Escape($"{severity.ToUpperInvariant()} {subject}");

    // A wrapped command could not be pasted.
    private static string Next(string action) => TerminalText.Escape($"  Next: {action}");

    private static IEnumerable<string> Indent(string text) =>
        StatusLayout.Wrap(text).Select(line => "  " + line.TrimStart());

    private static string[] CountOmitted(int count) =>
        count > 0 ? [$"... and {count} more. Use --json to see all."] : [];

    private string NameServers(IEnumerable<StatusFinding> group)
    {
        var names = string.Join(", ", group.SelectMany(finding => finding.Servers).Distinct(StringComparer.Ordinal));
        return view.Servers.Length > 1 && names.Length > 0 ? $" on {names}" : "";
    }
}

using BleepStore.Admin.Observability.Health;
using BleepStore.Admin.Status;
using BleepStore.Cli.Printing;
using BleepStore.Common;

namespace BleepStore.Cli.Monitoring;

/// <summary>Formats the findings of a status, at three levels of detail.</summary>
internal sealed class FindingLines(OverviewView view)
{
    private const int MaxFindings = 10;

    private readonly StatusFinding[] _findings = view.Findings ?? [];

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

    /// <summary>Fits the warnings of a healthy store into a number of lines. The last line says where the rest is.</summary>
    public List<string> ListWarnings(int maxLines)
    {
        if (_findings.Length == 0)
        {
            return [];
        }

        var messageLines = maxLines - 1;
        var shown = Causes.DistinctBy(cause => cause.Code, StringComparer.Ordinal).Take(messageLines).ToList();
        var messages = shown.SelectMany(warning =>
            StatusLayout.Shorten(
                $"{warning.Code}{NameServers([warning])}: {warning.Message}",
                messageLines / shown.Count
            )
        );
        var omitted = Causes.Length - shown.Count;
        var others = omitted > 0 ? $", and {Plural.Count(omitted, "more warning")}" : "";
        return [.. messages, $"Use --verbose to see what to do{others}."];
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
        return view.Servers?.Length > 1 && names.Length > 0 ? $" on {names}" : "";
    }
}

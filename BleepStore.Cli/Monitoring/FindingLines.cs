using BleepStore.Admin.Observability.Health;
using BleepStore.Admin.Status;
using BleepStore.Cli.Printing;
using BleepStore.Common;

namespace BleepStore.Cli.Monitoring;

/// <summary>Formats findings as problems: the causes that share a kind and an action, followed by their effects.</summary>
internal static class FindingLines
{
    private const int MaxFindings = 10;

    /// <summary>Returns the lines of the worst problems.</summary>
    /// <param name="isVerbose">True to give the messages of the effects, and not only their codes.</param>
    public static List<string> Format(OverviewView view, bool isVerbose)
    {
        var findings = view.Findings ?? [];
        var causes = Array.FindAll(findings, finding => finding.CausedBy is null);
        var explained = new HashSet<string>(StringComparer.Ordinal);
        var lines = new List<string>();
        foreach (var problem in causes.Take(MaxFindings).GroupBy(cause => (cause.Code, cause.Action.Text)))
        {
            var (code, action) = problem.Key;
            var effects = explained.Add(code) ? Array.FindAll(findings, finding => finding.CausedBy == code) : [];
            var severity = problem.Concat(effects).MinBy(FindingList.RankOf)!.Severity;
            var servers = NameServers(problem);
            lines.Add(TerminalText.Escape($"{severity.ToUpperInvariant()} {code}{servers}"));
            foreach (var cause in problem)
            {
                var isShared = cause.Servers.Length == 0 || NameServers([cause]) == servers;
                Add(isShared ? cause.Message : $"{string.Join(", ", cause.Servers)}: {cause.Message}");
            }

            // A wrapped command could not be pasted.
            lines.Add(TerminalText.Escape($"  Next: {action}"));
            AddEffects(effects);
        }

        if (causes.Length > MaxFindings)
        {
            lines.Add($"... and {causes.Length - MaxFindings} more. Use --json to see all.");
        }

        return lines;

        void Add(string text) => lines.AddRange(StatusLayout.Wrap(text).Select(line => "  " + line.TrimStart()));

        void AddEffects(StatusFinding[] effects)
        {
            var described = isVerbose ? MaxFindings : 0;
            foreach (var effect in effects.Take(described))
            {
                Add($"Effect {effect.Code}{NameServers([effect])}: {effect.Message}");
            }

            if (effects.Length > described)
            {
                var codes = effects.Skip(described).Select(effect => effect.Code).Distinct(StringComparer.Ordinal);
                Add($"{(isVerbose ? "More effects" : "Effects")}: {string.Join(", ", codes)}");
            }
        }

        string NameServers(IEnumerable<StatusFinding> group)
        {
            var names = string.Join(
                ", ",
                group.SelectMany(finding => finding.Servers).Distinct(StringComparer.Ordinal)
            );
            return view.Servers?.Length > 1 && names.Length > 0 ? $" on {names}" : "";
        }
    }
}

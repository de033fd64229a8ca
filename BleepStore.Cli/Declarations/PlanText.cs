using BleepStore.Common;
using BleepStore.Provisioning.Store.Declarations;

namespace BleepStore.Cli.Declarations;

/// <summary>Formats the values and risks of the changes that <c>config apply</c> reports.</summary>
internal static class PlanText
{
    /// <summary>Returns the indented lines below a change.</summary>
    public static IEnumerable<string> Describe(DeclaredChange change)
    {
        foreach (var value in change.Values ?? [])
        {
            var differences = ValueDifferences.List(value.Old, value.New);
            var summary = differences is null ? $" {value.Old ?? "(none)"} -> {value.New ?? "(none)"}" : "";
            yield return $"    {value.Setting}:{summary}{value.FormatMarks()}";
            if (value.Affects is { } impact)
            {
                yield return $"      {Describe(impact)}";
            }

            foreach (var line in differences ?? [])
            {
                yield return $"      {line}";
            }
        }
    }

    /// <summary>Names the subjects of the risky changes. Returns nothing if there are none.</summary>
    public static IEnumerable<string> SummarizeRisks(DeclaredChange[] changes)
    {
        (string Risk, string[] Names)[] risks =
        [
            ("widen access", [.. changes.Where(change => change.WidensAccess).Select(change => change.Subject)]),
            ("can delete data", [.. changes.Where(change => change.DeletesData).Select(change => change.Subject)]),
            ("are dangerous", [.. changes.Where(change => change.IsDangerous).Select(change => change.Subject)]),
        ];
        return risks
            .Where(risk => risk.Names.Length > 0)
            .Select(risk => $"changes that {risk.Risk}: {Subjects.Abbreviate(risk.Names, limit: 10)}");
    }

    internal static string Describe(RuleImpact impact)
    {
        var atLeast = impact.IsComplete ? "" : "at least ";
        var versions =
            impact.NoncurrentVersions > 0 ? $", {Plural.Count(impact.NoncurrentVersions, "noncurrent version")}" : "";
        var uploads = impact.Uploads > 0 ? $", {Plural.Count(impact.Uploads, "upload")}" : "";
        return (
                impact is { IsComplete: false, Objects: 0 }
                    ? "affects none of the objects that were counted before the limit"
                    : $"affects {atLeast}{Plural.Count(impact.Objects, "object")}"
            )
            + versions
            + uploads
            + $"; {impact.Due} already due";
    }
}

namespace BleepStore.Cli.Declarations;

/// <summary>Reduces a long policy, rule or list of a plan to the parts that differ, one on each line.</summary>
internal sealed class ValueDifferences
{
    /// <summary>A value, or an old and a new one together, of at most this length is shown whole.</summary>
    private const int ShortLength = 100;

    private readonly List<string> _lines = [];

    /// <summary>Returns null if the values should be shown whole. A null value is absent.</summary>
    public static List<string>? List(string? before, string? after)
    {
        var old = before is null ? null : PlanValue.Parse(before);
        var now = after is null ? null : PlanValue.Parse(after);
        var isShort = (before?.Length ?? 0) + (after?.Length ?? 0) <= ShortLength;
        if (isShort || old is { Items: null } || now is { Items: null })
        {
            return null;
        }

        var differences = new ValueDifferences();
        differences.CompareItems(path: "", old?.Items ?? [], now?.Items ?? []);
        return differences._lines.Count == 0 ? ["only the order differs"] : differences._lines;
    }

    /// <summary>Returns the items that the other list lacks. An item that occurs twice counts twice.</summary>
    private static List<PlanItem> Subtract(List<PlanItem> items, List<PlanItem> other)
    {
        var counts = other.CountBy(item => item.Text, StringComparer.Ordinal).ToDictionary(StringComparer.Ordinal);
        var rest = new List<PlanItem>();
        foreach (var item in items)
        {
            if (counts.GetValueOrDefault(item.Text) > 0)
            {
                counts[item.Text]--;
            }
            else
            {
                rest.Add(item);
            }
        }

        return rest;
    }

    /// <summary>Returns the new form of a changed item, or null if it was removed. Of several statements or rules, it takes the most similar.</summary>
    private static PlanItem? FindSuccessor(PlanItem old, List<PlanItem> added)
    {
        var named = added.FindAll(item => item.Name == old.Name);
        if (old.Name is not null && named.Count == 1)
        {
            return named[0];
        }

        var fields = old.Value.Items ?? [];
        return named
            .Select(item => (Item: item, Changed: Subtract(fields, item.Value.Items ?? []).Count))
            .Where(match => match.Changed < fields.Count && 2 * match.Changed <= fields.Count + 1)
            .OrderBy(match => match.Changed)
            .Select(match => match.Item)
            .FirstOrDefault();
    }

    private static string PathOf(string parent, PlanItem item) =>
        item.Name is null ? $"{parent}[{item.Label}]" : $"{parent}.{item.Name}".TrimStart('.');

    private void CompareItems(string path, List<PlanItem> before, List<PlanItem> after)
    {
        var added = Subtract(after, before);
        foreach (var old in Subtract(before, after))
        {
            if (FindSuccessor(old, added) is { } successor)
            {
                added.Remove(successor);
                Compare(PathOf(path, successor), old.Value, successor.Value);
            }
            else
            {
                Show('-', path, old);
            }
        }

        foreach (var item in added)
        {
            Show('+', path, item);
        }
    }

    private void Compare(string path, PlanValue before, PlanValue after)
    {
        if (before.IsList || after.IsList)
        {
            // A policy may have one value in place of a list.
            CompareItems(path, before.AsList(), after.AsList());
        }
        else if (before.Items is { } old && after.Items is { } now)
        {
            CompareItems(path, old, now);
        }
        else
        {
            _lines.Add($"~ {path}: {before.Text} -> {after.Text}");
        }
    }

    private void Show(char sign, string parent, PlanItem item)
    {
        var path = item is { Name: null, Value.Items: null } ? parent : PathOf(parent, item);
        if (item.Value is { Items: { } parts, Text.Length: > ShortLength })
        {
            parts.ForEach(part => Show(sign, path, part));
        }
        else
        {
            _lines.Add(path.Length == 0 ? $"{sign} {item.Value.Text}" : $"{sign} {path}: {item.Value.Text}");
        }
    }
}

using System.Globalization;

namespace BleepStore.Cli.Declarations;

/// <summary>A field of a map, or an entry of a list.</summary>
/// <param name="Name">Null in a list.</param>
/// <param name="Text">The name and the value.</param>
internal sealed record PlanItem(int Index, string? Name, string Text, PlanValue Value)
{
    /// <summary>Identifies an entry of a list: a statement's <c>Sid</c>, or else the index.</summary>
    public string Label =>
        Value.Items?.Find(item => item.Name == "Sid")?.Value.Text ?? Index.ToString(CultureInfo.InvariantCulture);
}

/// <summary>A value in the notation of plans: JSON, or the same brackets with unquoted and repeated names.</summary>
/// <param name="Items">Null unless the value is a map or a list.</param>
internal sealed record PlanValue(string Text, List<PlanItem>? Items)
{
    private const int MaxDepth = 16;

    public bool IsList => Items is not null && Text[0] == '[';

    /// <summary>Never fails. Text with unbalanced brackets or quotes is one value.</summary>
    public static PlanValue Parse(string text, int depth = 0)
    {
        if (
            depth == MaxDepth
            || text is not (['{', .., '}'] or ['[', .., ']'])
            || Split(text[1..^1], ',') is not { } parts
        )
        {
            return new PlanValue(text, Items: null);
        }

        var items = new List<PlanItem>();
        foreach (var part in parts.Where(part => part.Length > 0))
        {
            var name = text[0] == '{' && Split(part, ':') is [var first, _, ..] ? first : null;
            var value = name is null ? part : part[(part.IndexOf(':', name.Length) + 1)..].TrimStart();
            items.Add(new PlanItem(items.Count, name?.Trim('"'), part, Parse(value, depth + 1)));
        }

        return new PlanValue(text, items);
    }

    public List<PlanItem> AsList() => IsList ? Items! : [new PlanItem(Index: 0, Name: null, Text, this)];

    /// <summary>Splits text at the separators outside quotes and brackets. Returns null if those are unbalanced.</summary>
    private static List<string>? Split(string text, char separator)
    {
        var parts = new List<string>();
        var start = 0;
        var open = 0;
        var isQuoted = false;
        var isEscaped = false;
        for (var i = 0; i < text.Length && open >= 0; i++)
        {
            var character = text[i];
            if (isQuoted)
            {
                isQuoted = isEscaped || character != '"';
                isEscaped = !isEscaped && character == '\\';
            }
            else if (character == separator && open == 0)
            {
                parts.Add(text[start..i].Trim());
                start = i + 1;
            }
            else
            {
                isQuoted = character == '"';
                open += character switch
                {
                    '{' or '[' => 1,
                    '}' or ']' => -1,
                    _ => 0,
                };
            }
        }

        return open == 0 && !isQuoted ? [.. parts, text[start..].Trim()] : null;
    }
}

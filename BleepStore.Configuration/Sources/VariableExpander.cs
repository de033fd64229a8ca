using System.Text;

namespace BleepStore.Configuration.Sources;

/// <summary>
/// Expands environment variables using Docker Compose syntax: <c>${NAME}</c>, <c>${NAME:-default}</c>, <c>${NAME:?message}</c> and
/// <c>${NAME:+other}</c>, with or without the colon. <c>$${</c> escapes a placeholder. Other dollar signs are kept as written, and substituted values
/// are not expanded again, because secrets may contain dollar signs.
/// </summary>
/// <param name="variables">Environment variables by name.</param>
/// <param name="markEmpty">Returns the text for a variable that is empty without an explicit default, such as <c>${NAME:-}</c>.</param>
/// <param name="onMissing">Receives the name of a variable whose lack of a value causes an error.</param>
internal sealed class VariableExpander(
    IReadOnlyDictionary<string, string> variables,
    Func<string, string>? markEmpty = null,
    Action<string>? onMissing = null
)
{
    private const int MaxDepth = 8;

    /// <summary>Returns the expanded text or an error. Errors never include variable values.</summary>
    public (string Text, string? Fault) Expand(string text)
    {
        if (!text.Contains('$', StringComparison.Ordinal))
        {
            return (text, null);
        }

        var result = new StringBuilder();
        var error = Expand(text, result, depth: 0);
        return error is null ? (result.ToString(), null) : (text, error);
    }

    private string? Expand(ReadOnlySpan<char> text, StringBuilder result, int depth)
    {
        if (depth == 0 && LeadingName(text) is { Length: > 0 } leading)
        {
            if (!variables.TryGetValue(leading, out var value))
            {
                onMissing?.Invoke(leading);
                return NotSet(leading);
            }

            Append(leading, value, result);
            text = text[(leading.Length + 1)..];
        }
        else if (depth == 0 && text is ['$', '$', ..] && LeadingName(text[1..]).Length > 0)
        {
            result.Append('$');
            text = text[2..];
        }

        while (text.IndexOf('$') is >= 0 and var dollar)
        {
            result.Append(text[..dollar]);
            text = text[dollar..];
            var dollars = text.IndexOfAnyExcept('$') is >= 0 and var length ? length : text.Length;
            if (text[dollars..] is not ['{', ..])
            {
                result.Append(text[..dollars]);
                text = text[dollars..];
                continue;
            }

            result.Append('$', dollars / 2);
            text = text[(dollars - (dollars % 2))..];
            if (text is ['$', ..])
            {
                var end = FindClosingBrace(text);
                if (end < 0 || depth == MaxDepth)
                {
                    return Malformed;
                }

                if (Substitute(text[2..end], result, depth) is { } error)
                {
                    return error;
                }

                text = text[(end + 1)..];
            }
        }

        result.Append(text);
        return null;
    }

    private string? Substitute(ReadOnlySpan<char> inner, StringBuilder result, int depth)
    {
        var name = NameOf(inner).ToString();
        var rest = inner[name.Length..];
        var emptyCounts = rest is not [':', ..];
        var sign = emptyCounts ? rest : rest[1..];
        if (name.Length == 0 || (rest.Length > 0 && sign is not ['-' or '?' or '+', ..]))
        {
            return Malformed;
        }

        var isSet = variables.TryGetValue(name, out var value) && (emptyCounts || value.Length > 0);
        switch (sign)
        {
            case ['-', .. var fallback] when !isSet:
                return Expand(fallback, result, depth + 1);
            case ['-']:
                result.Append(value);
                return null;
            case ['+', .. var other] when isSet:
                return Expand(other, result, depth + 1);
            case ['+', ..]:
                Append(name, value: null, result);
                return null;
            case ['?', .. { Length: > 0 } message] when !isSet:
                onMissing?.Invoke(name);
                return $"the variable {name} is {(value is null ? "not set" : "empty")}: {message}";
            case [] or ['?'] when !isSet:
                onMissing?.Invoke(name);
                return value is null ? NotSet(name) : $"the variable {name} is empty.";
            default:
                Append(name, value, result);
                return null;
        }
    }

    private void Append(string name, string? value, StringBuilder result) =>
        result.Append(markEmpty is not null && string.IsNullOrWhiteSpace(value) ? markEmpty(name) : value);

    private static string Malformed => "has a malformed placeholder; write ${NAME}, or $${ for a literal ${.";

    private static string NotSet(string name) =>
        $"the variable {name} is not set; set it, give a default (${{{name}:-default}}), or write $$ for a dollar sign.";

    // Without braces, $NAME is expanded only if it is the whole value or the first segment of a path, as in $HOME/data. This rule leaves
    // dollar signs in secrets unchanged.
    private static string LeadingName(ReadOnlySpan<char> text)
    {
        if (text is not ['$', .. var remainder])
        {
            return "";
        }

        var name = NameOf(remainder);
        return
            name.ContainsAnyInRange('a', 'z')
            || (name.Length < remainder.Length && remainder[name.Length] is not ('/' or '\\'))
            ? ""
            : name.ToString();
    }

    private static ReadOnlySpan<char> NameOf(ReadOnlySpan<char> text)
    {
        var length = 0;
        while (
            length < text.Length
            && (
                text[length] == '_'
                || char.IsAsciiLetter(text[length])
                || (length > 0 && char.IsAsciiDigit(text[length]))
            )
        )
        {
            length++;
        }

        return text[..length];
    }

    /// <summary>Returns the index of the matching closing brace, or -1.</summary>
    private static int FindClosingBrace(ReadOnlySpan<char> text)
    {
        var open = 0;
        for (var i = 0; i < text.Length; i++)
        {
            if (text[i] == '{' && i > 0 && text[i - 1] == '$')
            {
                open++;
            }
            else if (text[i] == '}' && --open == 0)
            {
                return i;
            }
        }

        return -1;
    }
}

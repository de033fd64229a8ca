using System.Collections.Immutable;
using System.Text;

namespace BleepStore.S3.Rules.Policies;

/// <summary>
/// A compiled action, resource or condition value that can contain wildcards and policy variables. See
/// https://docs.aws.amazon.com/IAM/latest/UserGuide/reference_policies_variables.html
/// </summary>
internal sealed class PolicyPattern
{
    private readonly ImmutableArray<Token> _tokens;
    private readonly bool _ignoreCase;
    private readonly char[] _fixedText;
    private readonly bool[] _fixedWild;

    private PolicyPattern(string source, ImmutableArray<Token> tokens, bool ignoreCase)
    {
        Source = source;
        _tokens = tokens;
        _ignoreCase = ignoreCase;
        HasVariables = tokens.Any(token => token.Variable is not null);
        (_fixedText, _fixedWild) = HasVariables ? ([], []) : Resolve(NoConditionKeys.Instance) ?? ([], []);
    }

    /// <summary>The original text from the policy.</summary>
    public string Source { get; }

    public bool HasVariables { get; }

    /// <summary>Whether the pattern is a literal without wildcards or variables.</summary>
    public bool IsFixed => !HasVariables && !_fixedWild.Contains(true);

    /// <summary>Compiles a pattern.</summary>
    /// <param name="withVariables">Whether to expand <c>${…}</c> variables, which require policy version 2012-10-17.</param>
    /// <param name="withWildcards">Whether <c>*</c> and <c>?</c> are wildcards.</param>
    public static PolicyPattern Compile(string source, bool withVariables, bool withWildcards, bool ignoreCase = false)
        => new(source, Split(source, withVariables, withWildcards), ignoreCase);

    /// <summary>Matches the entire text. The match fails if a policy variable cannot be resolved or has more than one value.</summary>
    public bool Matches(ReadOnlySpan<char> text, IConditionKeys keys)
    {
        if (!HasVariables)
        {
            return Glob.Matches(_fixedText, _fixedWild, text, _ignoreCase);
        }

        return Resolve(keys) is { } resolved && Glob.Matches(resolved.Text, resolved.IsWild, text, _ignoreCase);
    }

    /// <summary>Expands variables for numeric, date and address comparisons. Returns null if a variable cannot be resolved.</summary>
    public string? Expand(IConditionKeys keys)
        => HasVariables ? (Resolve(keys) is { } resolved ? new string(resolved.Text) : null) : new string(_fixedText);

    /// <summary>Expands variables and returns the text before the first wildcard. Returns null if a variable cannot be resolved.</summary>
    public string? FindLiteralPrefix(IConditionKeys keys)
        => Resolve(keys) is { } resolved ? new string(resolved.Text, 0, resolved.IsWild.TakeWhile(isWild => !isWild).Count()) : null;

    private (char[] Text, bool[] IsWild)? Resolve(IConditionKeys keys)
    {
        var text = new StringBuilder(Source.Length);
        var isWild = new List<bool>(Source.Length);
        foreach (var token in _tokens)
        {
            var value = token.Text;
            if (token.Variable is { } variable)
            {
                var values = keys.Find(variable);
                value = values.Length == 1 ? values[0] : values.IsEmpty ? token.Default : null;
                if (value is null)
                {
                    return null;
                }
            }

            text.Append(value);
            isWild.AddRange(Enumerable.Repeat(token.IsWild, value.Length));
        }

        return (text.ToString().ToCharArray(), [.. isWild]);
    }

    private static ImmutableArray<Token> Split(string source, bool withVariables, bool withWildcards)
    {
        var tokens = ImmutableArray.CreateBuilder<Token>();
        var literal = new StringBuilder();
        for (var at = 0; at < source.Length; at++)
        {
            var end = withVariables && source[at] == '$' && at + 1 < source.Length && source[at + 1] == '{' ? source.IndexOf('}', at) : -1;
            if (end > at + 2)
            {
                var name = source[(at + 2)..end];
                at = end;

                // ${*}, ${?} and ${$} are escapes for the literal characters.
                if (name is "*" or "?" or "$")
                {
                    literal.Append(name);
                    continue;
                }

                Flush(tokens, literal);
                tokens.Add(ParseVariable(name));
            }
            else if (withWildcards && source[at] is '*' or '?')
            {
                Flush(tokens, literal);
                tokens.Add(new Token(source[at].ToString(), IsWild: true, Variable: null, Default: null));
            }
            else
            {
                literal.Append(source[at]);
            }
        }

        Flush(tokens, literal);
        return tokens.DrainToImmutable();
    }

    private static Token ParseVariable(string name)
    {
        var comma = name.IndexOf(',', StringComparison.Ordinal);
        var key = (comma < 0 ? name : name[..comma]).Trim();
        var fallback = comma < 0 ? null : name[(comma + 1)..].Trim();
        return new Token("", IsWild: false, ConditionKey.Normalize(key), fallback is ['\'', .., '\''] ? fallback[1..^1] : fallback);
    }

    private static void Flush(ImmutableArray<Token>.Builder tokens, StringBuilder literal)
    {
        if (literal.Length > 0)
        {
            tokens.Add(new Token(literal.ToString(), IsWild: false, Variable: null, Default: null));
            literal.Clear();
        }
    }

    /// <summary>A literal string, wildcard or variable within a pattern.</summary>
    private sealed record Token(string Text, bool IsWild, string? Variable, string? Default);
}

using System.Globalization;

namespace BleepStore.S3.Rules.Policies;

/// <summary>A valid statement that cannot do what its author meant. An API rejects only a new one; a stored or declared one is reported.</summary>
/// <param name="Index">The position of the statement, counted from 0.</param>
/// <param name="Subject">The normalized condition key or the identity provider that the flaw concerns.</param>
/// <param name="Problem">The rest of a sentence whose subject is the statement, without a period.</param>
internal sealed record StatementFlaw(int Index, PolicyStatement Statement, string Subject, string Problem)
{
    /// <summary>Describes the flaw as a clause, such as <c>statement 2 can never apply, because…</c>.</summary>
    public string Description => string.Create(CultureInfo.InvariantCulture, $"statement {Index + 1} {Problem}");

    /// <summary>Returns the first flaw of a stored or declared policy, or null if it has none.</summary>
    /// <param name="isTranslated">True for the translation of a MinIO policy, which can split a statement by resource type.</param>
    public static StatementFlaw? FindFirst(PolicyDocument policy, bool isTranslated = false) =>
        OpenTrust.Find(policy).FirstOrDefault()
        ?? IncompleteArns.Find(policy).FirstOrDefault()
        ?? UnmatchableStatements
            .Find(policy)
            .FirstOrDefault(flaw => !isTranslated || !flaw.IsPartOfUsefulStatement(policy));

    /// <summary>
    /// Returns the first flaw that the stored policy does not have too, or null. Clients save whole policies, and reformat them, so the
    /// statements are compared by meaning.
    /// </summary>
    public static StatementFlaw? FindNew(IEnumerable<StatementFlaw> flaws, IEnumerable<StatementFlaw> stored)
    {
        var known = stored.Select(flaw => Summarize(flaw.Statement)).ToHashSet(StringComparer.Ordinal);
        return flaws.FirstOrDefault(flaw => !known.Contains(Summarize(flaw.Statement)));
    }

    private bool IsPartOfUsefulStatement(PolicyDocument policy) =>
        policy.Statements.Any(other =>
            other.Effect == Statement.Effect
            && other.Conditions.Any(condition => condition.Key == Subject)
            && UnmatchableStatements.FindMissingKey(other)?.Key != Subject
        );

    private static string Summarize(PolicyStatement statement)
    {
        var conditions = statement.Conditions.Select(condition =>
            $"{condition.Operator} {condition.Key} {Sort(condition.Values.Select(value => value.Source))}"
        );
        string[] parts =
        [
            $"{statement.Effect} {statement.Principals?.IsNegated} {statement.Actions.IsNegated} {statement.Resources?.IsNegated}",
            Sort(statement.Principals?.Entries.Select(entry => entry.Name) ?? []),
            Sort(statement.Actions.Patterns.Select(action => action.Source.ToUpperInvariant())),
            Sort(statement.Resources?.Patterns.Select(resource => resource.Source) ?? []),
            Sort(conditions),
        ];
        return string.Join('\0', parts);
    }

    private static string Sort(IEnumerable<string> texts) =>
        string.Join('\n', texts.Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal));
}

using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Rules.Policies;

/// <summary>
/// Describes, for operators, the statements behind a decision that has already been made. All searches share one work budget. After it is
/// exhausted, they find nothing. Not thread-safe.
/// </summary>
internal sealed class StatementFinder(PolicyRequest decided)
{
    private const int MaxNearMisses = 2;
    private const int MaxListedValues = 3;

    // Unlike a copy, a new request has its own budget.
    private readonly PolicyRequest _request = new(decided.Action, decided.Resource, decided.Caller, decided.Keys);

    private PolicyEvaluation Evaluation => _request.Evaluation;

    /// <summary>Returns whether one of the policies allows the request.</summary>
    public bool Allows(IEnumerable<PolicyDocument> policies) =>
        policies.Any(policy => policy.Evaluate(_request) is PolicyDecision.Allow or PolicyDecision.AllowAccount);

    /// <summary>Describes the first statement that has this effect on the request. Returns null if there is none.</summary>
    public string? FindMatch(IEnumerable<PolicyDocument> policies, PolicyEffect effect)
    {
        foreach (var (policy, index, statement) in StatementsOf(policies, effect))
        {
            if (ReferenceEquals(statement, PolicyCache.DenyAll.Statements[0]))
            {
                return $"All access is denied because of {policy.Name}.";
            }

            if (statement.Match(_request) != PrincipalMatch.None && !Evaluation.Budget.IsExhausted)
            {
                var verb = effect == PolicyEffect.Deny ? "denies" : "allows";
                var conditions = statement.Conditions.IsEmpty
                    ? ""
                    : $" Its condition matches: {Join(statement.Conditions.Select(Describe), "; ")}.";
                var subject = $"{_request.Action} on {LogText.Quote(_request.Resource)}";
                return $"{NameOf(policy, index)} {verb} {subject}.{DescribeVariableResources(statement)}{conditions}";
            }
        }

        return null;
    }

    /// <summary>
    /// Describes the Allow statements that name the action and come closest to the request. Each sentence starts with a space, so the result
    /// can be appended even if it is empty.
    /// </summary>
    public string DescribeNearMisses(IEnumerable<PolicyDocument> policies)
    {
        var misses = StatementsOf(policies, PolicyEffect.Allow)
            .Where(found => found.Statement.Actions.Matches(_request.Action, Evaluation))
            .Select(found => (found.Policy, found.Index, Miss: FindMiss(found.Statement)))
            .Where(found => found.Miss is not null && !Evaluation.Budget.IsExhausted)
            .OrderBy(found => found.Miss!.Distance)
            .Take(MaxNearMisses);
        return string.Concat(misses.Select(found => $" {NameOf(found.Policy, found.Index)} {found.Miss!.Describe()}."));
    }

    private static IEnumerable<(PolicyDocument Policy, int Index, PolicyStatement Statement)> StatementsOf(
        IEnumerable<PolicyDocument> policies,
        PolicyEffect effect
    ) =>
        policies
            .SelectMany(policy =>
                policy.Statements.Select((statement, index) => (Policy: policy, Index: index, Statement: statement))
            )
            .Where(found => found.Statement.Effect == effect);

    private static string NameOf(PolicyDocument policy, int index)
    {
        var sid = policy.Statements[index].Sid is { Length: > 0 } text ? $" (Sid {LogText.Quote(text)})" : "";
        return $"Statement {index + 1}{sid} of {policy.Name ?? "a policy"}";
    }

    private static string Join(IEnumerable<string> items, string separator)
    {
        var first = items.Take(MaxListedValues + 1).ToArray();
        return string.Join(separator, first.Take(MaxListedValues))
            + (first.Length > MaxListedValues ? " and more" : "");
    }

    private Miss? FindMiss(PolicyStatement statement)
    {
        var principal = statement.Principals?.Match(_request.Caller, Evaluation) ?? PrincipalMatch.Direct;
        if (statement.Resources is { } resources && !resources.Matches(_request.Resource, Evaluation))
        {
            var patterns = resources.Patterns.Select(Show);
            var relation = resources.IsNegated ? "excludes" : "covers only";
            return principal == PrincipalMatch.None
                ? null
                : new Miss(Distance: 2, () => $"{relation} the resource {Join(patterns, ", ")}");
        }

        if (principal == PrincipalMatch.None)
        {
            return new Miss(Distance: 3, () => "names other principals");
        }

        if (statement.Conditions.FirstOrDefault(condition => !condition.IsSatisfied(Evaluation)) is { } failed)
        {
            return new Miss(Distance: 0, () => $"has a condition that does not match: {Describe(failed)}");
        }

        return principal == PrincipalMatch.ThroughAccount
            ? new Miss(Distance: 1, () => "names only the caller's account, which must pass the grant on")
            : null;
    }

    private string DescribeVariableResources(PolicyStatement statement)
    {
        if (statement.Resources is not { } resources || !resources.Patterns.Any(pattern => pattern.HasVariables))
        {
            return "";
        }

        var relation = resources.IsNegated ? "excludes" : "covers";
        return $" It {relation} {Join(resources.Patterns.Select(Show), ", ")}.";
    }

    private string Show(PolicyPattern resource) =>
        LogText.Quote(resource.Source) + ConditionText.ShowVariables(resource, Evaluation);

    private string Show(string key, PolicyPattern value)
    {
        var isHidden =
            ConditionText.IsSecret(key, value.Source)
            || (key == "aws:referer" && value.Source.Contains('?', StringComparison.Ordinal));
        return ConditionText.Show(key, value.Source) + (isHidden ? "" : ConditionText.ShowVariables(value, Evaluation));
    }

    private string Describe(PolicyCondition condition)
    {
        var expected = Join(condition.Values.Select(value => Show(condition.Key, value.Pattern)), ", ");
        var found = _request.Keys.Find(condition.Key);
        var actual = found.IsEmpty
            ? "no value"
            : Join(found.Select(value => ConditionText.Show(condition.Key, value)), ", ");
        var note = "";
        if (condition.DescribeInvalidValue() is { } invalid)
        {
            note = $" ({invalid}; an invalid value counts against the request)";
        }
        else if (_request.Keys.IsUnreliable(condition.Key))
        {
            note = " (the address of a proxy that is not in server.trusted_proxies, which counts against the request)";
        }

        return $"{condition.Spelling.Operator} {LogText.Quote(condition.Spelling.Key)} lists {expected}, and the request has {actual}{note}";
    }

    /// <summary>Why an Allow statement does not apply. The text is built only for the closest statements.</summary>
    private sealed record Miss(int Distance, Func<string> Describe);
}

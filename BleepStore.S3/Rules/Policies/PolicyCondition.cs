using System.Collections.Immutable;

namespace BleepStore.S3.Rules.Policies;

/// <summary>A single operator and key in a statement's <c>Condition</c> block.</summary>
/// <param name="Operator">The condition operator.</param>
/// <param name="Key">The normalized condition key.</param>
/// <param name="Values">The policy values. At least one must match the request. If the operator is negated, none may match.</param>
internal sealed record PolicyCondition(ConditionOperator Operator, string Key, ImmutableArray<ConditionValue> Values)
{
    /// <summary>The operator and the key as the policy spells them.</summary>
    public (string Operator, string Key) Spelling { get; init; }

    /// <summary>The effect of the condition's statement. It determines how an invalid value is evaluated.</summary>
    public PolicyEffect Effect { get; init; }

    /// <summary>Describes the first value that the operator cannot compare, or returns null if there is none.</summary>
    public string? DescribeInvalidValue() =>
        Values.FirstOrDefault(value => !value.IsValid) is { } invalid
            ? $"{ConditionText.Show(Key, invalid.Source)} is invalid for {Spelling.Operator}, which needs {ConditionSyntax.Describe(Operator.Comparison)}"
            : null;

    /// <summary>Checks whether the request satisfies the condition.</summary>
    public bool IsSatisfied(PolicyEvaluation evaluation)
    {
        if (Effect == PolicyEffect.Deny && evaluation.IsDeferred(Key))
        {
            return false;
        }

        if (evaluation.IsUnreliable(Key))
        {
            return Effect == PolicyEffect.Deny;
        }

        var found = evaluation.Find(Key);
        if (Operator.Comparison == Comparison.Null)
        {
            return MatchesAny(found.IsEmpty ? "true" : "false", evaluation);
        }

        if (found.IsEmpty)
        {
            return Operator.IfExists
                || Operator.Quantifier switch
                {
                    Quantifier.ForAllValues => true,
                    Quantifier.ForAnyValue => false,
                    _ => Operator.IsNegated,
                };
        }

        // Without ForAllValues or ForAnyValue, a negated condition must hold for every request value. Otherwise, a request with a forbidden
        // value could satisfy the condition by also sending a permitted value.
        var needsAll =
            Operator.Quantifier == Quantifier.ForAllValues
            || (Operator.Quantifier == Quantifier.None && Operator.IsNegated);
        foreach (var value in found)
        {
            var holds = MatchesAny(value, evaluation) != Operator.IsNegated;
            if (holds != needsAll)
            {
                return holds;
            }
        }

        return needsAll;
    }

    private bool MatchesAny(string value, PolicyEvaluation evaluation)
    {
        if (!evaluation.Budget.TrySpend(1))
        {
            return false;
        }

        if (evaluation.Comparisons is not { } earlier)
        {
            return Compare(value, evaluation);
        }

        if (earlier.TryGetValue(this, out var last) && last.Value == value)
        {
            return last.Matches;
        }

        // A variable can have another value for the next key, and the result of an exhausted budget is meaningless.
        var matches = Compare(value, evaluation);
        if (!evaluation.Budget.IsExhausted && !Values.Any(expected => expected.Pattern.HasVariables))
        {
            earlier[this] = (value, matches);
        }

        return matches;
    }

    private bool Compare(string value, PolicyEvaluation evaluation)
    {
        // Nobody knows what an invalid value was meant to match. Assume whichever result makes a Deny apply, or keeps an Allow from applying.
        var assumed = (Effect == PolicyEffect.Deny) != Operator.IsNegated;
        foreach (var expected in Values)
        {
            if (expected.Matches(Operator, value, evaluation) ?? assumed)
            {
                return true;
            }
        }

        return false;
    }
}

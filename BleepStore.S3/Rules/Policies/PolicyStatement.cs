using System.Collections.Immutable;

namespace BleepStore.S3.Rules.Policies;

/// <summary>Whether a statement allows or denies access.</summary>
internal enum PolicyEffect
{
    Allow,
    Deny,
}

/// <summary>The input to policy evaluation.</summary>
/// <param name="Action">The action, such as <c>s3:GetObject</c>.</param>
/// <param name="Resource">The resource ARN.</param>
/// <param name="Caller">The principal making the request.</param>
/// <param name="Keys">The request's condition keys.</param>
internal sealed record PolicyRequest(string Action, string Resource, PolicyCaller Caller, IConditionKeys Keys);

/// <summary>A list of action or resource patterns, optionally negated.</summary>
/// <param name="IsNegated">True for <c>NotAction</c> and <c>NotResource</c>.</param>
/// <param name="Patterns">The patterns.</param>
internal sealed record PolicyPatterns(bool IsNegated, ImmutableArray<PolicyPattern> Patterns)
{
    public bool Matches(string text, IConditionKeys keys)
    {
        foreach (var pattern in Patterns)
        {
            if (pattern.Matches(text, keys))
            {
                return !IsNegated;
            }
        }

        return IsNegated;
    }
}

/// <summary>One statement of a policy.</summary>
internal sealed record PolicyStatement
{
    public string? Sid { get; init; }

    public required PolicyEffect Effect { get; init; }

    /// <summary>The principals, or null in identity and session policies.</summary>
    public PolicyPrincipals? Principals { get; init; }

    public required PolicyPatterns Actions { get; init; }

    /// <summary>The resources, or null in a trust policy, which applies to its role.</summary>
    public PolicyPatterns? Resources { get; init; }

    /// <summary>The conditions, all of which must be satisfied.</summary>
    public ImmutableArray<PolicyCondition> Conditions { get; init; } = [];

    /// <summary>Matches the statement against a request. Returns <see cref="PrincipalMatch.None"/> if it does not apply.</summary>
    public PrincipalMatch Match(PolicyRequest policyRequest)
    {
        if (!Actions.Matches(policyRequest.Action, policyRequest.Keys) || Resources?.Matches(policyRequest.Resource, policyRequest.Keys) == false)
        {
            return PrincipalMatch.None;
        }

        var match = Principals?.Match(policyRequest.Caller) ?? PrincipalMatch.Direct;
        return match != PrincipalMatch.None && Conditions.All(condition => condition.IsSatisfied(policyRequest.Keys)) ? match : PrincipalMatch.None;
    }
}

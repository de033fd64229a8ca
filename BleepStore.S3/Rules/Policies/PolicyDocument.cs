using System.Collections.Immutable;
using BleepStore.S3.Rules.Policies.Minio;

namespace BleepStore.S3.Rules.Policies;

/// <summary>The policy type, which determines the required and allowed elements.</summary>
internal enum PolicyKind
{
    /// <summary>A bucket policy, which has a Principal element. Its resources must belong to the bucket.</summary>
    Bucket,

    /// <summary>A user, group or role policy, which has no Principal element.</summary>
    Identity,

    /// <summary>A session policy, which restricts a session and uses identity policy syntax.</summary>
    Session,

    /// <summary>A role trust policy, which specifies principals but no resources.</summary>
    Trust,
}

/// <summary>The result of policy evaluation. Higher values take precedence.</summary>
internal enum PolicyDecision
{
    /// <summary>No statement applies. Access is denied unless another policy allows it.</summary>
    None,

    /// <summary>The caller's account is allowed. The caller also needs permission from an identity policy.</summary>
    AllowAccount,

    /// <summary>The caller is allowed.</summary>
    Allow,

    /// <summary>An explicit deny, which overrides any allow.</summary>
    Deny,
}

/// <summary>A compiled policy: https://docs.aws.amazon.com/IAM/latest/UserGuide/reference_policies_grammar.html</summary>
/// <param name="Id">The optional policy ID.</param>
/// <param name="Statements">The statements. Their order is not significant.</param>
internal sealed record PolicyDocument(string? Id, ImmutableArray<PolicyStatement> Statements)
{
    /// <summary>Whether Version is 2012-10-17. A missing Version defaults to 2008-10-17.</summary>
    public bool IsCurrentVersion { get; init; }

    /// <summary>True only for the built-in policy of a server role. A copy of its text grants no role.</summary>
    public bool IsServerRole { get; init; }

    /// <summary>How an explanation refers to the policy, such as <c>the bucket policy</c>. Null in a policy that was loaded for a decision.</summary>
    public string? Name { get; init; }

    /// <summary>An estimate of the memory that the compiled policy takes.</summary>
    public long SizeBytes { get; } = (2L * (Id?.Length ?? 0)) + Statements.Sum(statement => statement.SizeBytes);

    /// <summary>Reads and compiles a policy.</summary>
    /// <param name="text">The JSON document.</param>
    /// <param name="kind">The policy type.</param>
    /// <param name="bucket">For a bucket policy, the bucket to which all resources must belong.</param>
    /// <exception cref="PolicyException">The document is not a valid policy of this type.</exception>
    public static PolicyDocument Parse(string text, PolicyKind kind, string? bucket = null)
    {
        var document = PolicyParser.Parse(text, new PolicyValidator(kind));
        if (kind == PolicyKind.Bucket)
        {
            MinioDenials.Check(document);
        }

        if (kind == PolicyKind.Bucket && bucket is not null)
        {
            BucketPolicyRules.Check(document, bucket);
        }

        return document;
    }

    /// <summary>Compiles a stored policy, which can have condition values that <see cref="Parse"/> rejects.</summary>
    /// <exception cref="PolicyException">The document is not a policy of this type.</exception>
    public static PolicyDocument ParseStored(string text, PolicyKind kind) =>
        PolicyParser.Parse(text.TrimStart(), new PolicyValidator(kind) { IsStored = true });

    /// <summary>
    /// Evaluates the statements and returns the decision with the highest precedence. Denies if the request's work budget is exhausted, because a
    /// Deny statement may not have been matched.
    /// </summary>
    public PolicyDecision Evaluate(PolicyRequest policyRequest)
    {
        var decision = PolicyDecision.None;
        foreach (var statement in Statements)
        {
            var match = statement.Match(policyRequest);
            if (match == PrincipalMatch.None)
            {
                continue;
            }

            if (statement.Effect == PolicyEffect.Deny)
            {
                return PolicyDecision.Deny;
            }

            var allowed = match == PrincipalMatch.Direct ? PolicyDecision.Allow : PolicyDecision.AllowAccount;
            decision = allowed > decision ? allowed : decision;
        }

        return policyRequest.Evaluation.Budget.IsExhausted ? PolicyDecision.Deny : decision;
    }
}

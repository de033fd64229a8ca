using BleepStore.S3.Authentication.Identities.Oidc;

namespace BleepStore.S3.Rules.Policies;

/// <summary>
/// Finds the statements of a trust policy that admit every customer of a shared CI service. Anyone can get a token with any audience from
/// these issuers. See https://docs.aws.amazon.com/IAM/latest/UserGuide/id_roles_providers_oidc_secure-by-default.html
/// </summary>
internal static class OpenTrust
{
    private const string Action = "sts:AssumeRoleWithWebIdentity";

    private static readonly (string Host, string SubjectPrefix)[] Issuers =
    [
        ("token.actions.githubusercontent.com", "repo:"),
        ("gitlab.com", "project_path:"),
    ];

    // Every customer's token can have the same value for these claims.
    private static readonly string[] SharedClaims = ["aud", "oaud", "azp", "iss"];

    // Every token has the claims that start with these names, so an operator that passes on a missing key still tests them.
    private static readonly string[] RequiredClaims =
    [
        "sub",
        "repository",
        "job_workflow_ref",
        "namespace_",
        "project_",
    ];

    public static IEnumerable<StatementFlaw> Find(PolicyDocument policy) =>
        from issuer in Issuers
        where !policy.Statements.Any(statement => DeniesOthers(statement, issuer))
        from entry in policy.Statements.Index()
        where Trusts(entry.Item, issuer.Host) && !entry.Item.Conditions.Any(condition => Restricts(condition, issuer))
        select new StatementFlaw(
            entry.Index,
            entry.Item,
            issuer.Host,
            $"trusts every repository, so it admits nobody: restrict {issuer.Host}:sub or another claim besides the audience"
        );

    /// <summary>Returns a trust policy without the statements that <see cref="Find"/> lists.</summary>
    public static PolicyDocument Without(PolicyDocument policy)
    {
        var open = Find(policy).Select(flaw => flaw.Index).ToHashSet();
        return policy with { Statements = [.. policy.Statements.Where((_, index) => !open.Contains(index))] };
    }

    private static bool Trusts(PolicyStatement statement, string host)
    {
        if (statement.Effect != PolicyEffect.Allow || !CoversTokens(statement))
        {
            return false;
        }

        var testsClaim = statement.Conditions.Any(condition => FindClaim(condition, host) is not null);
        return Names(statement, host) || (testsClaim && IsForEveryone(statement));
    }

    private static bool DeniesOthers(PolicyStatement statement, (string Host, string SubjectPrefix) issuer) =>
        statement is { Effect: PolicyEffect.Deny, Conditions: [{ Operator.IsNegated: true } condition] }
        && CoversTokens(statement)
        && (Names(statement, issuer.Host) || IsForEveryone(statement))
        && IsSelective(condition, issuer);

    private static bool CoversTokens(PolicyStatement statement) =>
        statement.Resources is null
        && statement.Actions.Patterns.Any(action => action.MatchesName(Action)) != statement.Actions.IsNegated;

    private static bool IsForEveryone(PolicyStatement statement) =>
        statement.Principals is { IsNegated: false } principals && principals.Entries.Any(entry => entry.Name == "*");

    private static bool Names(PolicyStatement statement, string host) =>
        statement.Principals is { IsNegated: false } principals
        && principals.Entries.Any(entry =>
            entry.Kind == PrincipalKind.Federated
            && host.Equals(OidcNames.TryParseArn(entry.Name)?.Name ?? entry.Name, StringComparison.OrdinalIgnoreCase)
        );

    private static bool Restricts(PolicyCondition condition, (string Host, string SubjectPrefix) issuer)
    {
        if (condition.Operator.IsNegated || !IsSelective(condition, issuer))
        {
            return false;
        }

        var claim = FindClaim(condition, issuer.Host)!;
        var passesWithoutClaim =
            condition.Operator.IfExists || condition.Operator.Quantifier == Quantifier.ForAllValues;
        return !passesWithoutClaim || RequiredClaims.Any(name => claim.StartsWith(name, StringComparison.Ordinal));
    }

    private static bool IsSelective(PolicyCondition condition, (string Host, string SubjectPrefix) issuer) =>
        condition.Operator is { Comparison: not Comparison.Null, Relation: Relation.Equal }
        && FindClaim(condition, issuer.Host) is { } claim
        && !SharedClaims.Contains(claim, StringComparer.Ordinal)
        && !condition.Values.Any(value => MatchesEveryone(value.Source, issuer.SubjectPrefix));

    private static string? FindClaim(PolicyCondition condition, string host) =>
        condition.Key.StartsWith(host + ":", StringComparison.Ordinal) ? condition.Key[(host.Length + 1)..] : null;

    // True for patterns such as *, repo* and repo:*/*, which have no text of their own after the prefix that all subjects share.
    private static bool MatchesEveryone(string pattern, string subjectPrefix)
    {
        var rest = pattern.AsSpan(pattern.AsSpan().CommonPrefixLength(subjectPrefix));
        return rest.Contains('*') && !rest.ContainsAnyExcept("*?:/");
    }
}

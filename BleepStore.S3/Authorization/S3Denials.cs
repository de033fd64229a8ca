using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authorization;

/// <summary>Finds the Deny statements, in the caller's policies or the bucket's, that limit a request without requiring another Allow.</summary>
internal sealed class S3Denials(AccessRules rules, IPrincipalPolicies principals, StoreRegion region, TimeProvider time)
{
    /// <summary>Returns true if any Deny covers the permission.</summary>
    public async ValueTask<bool> CoversAsync(AuthorizationRequest check, CancellationToken cancellationToken) =>
        !await rules.IsAllowedAsync(
            check.WithRequirement(check.Requirement with { IsImplied = true }),
            cancellationToken
        );

    /// <summary>Returns true if a Deny <see cref="NamedDenials">names</see> the permission's action, and covers the permission.</summary>
    public async ValueTask<bool> NamesAsync(AuthorizationRequest check, CancellationToken cancellationToken)
    {
        var keys = new RequestConditionKeys(check, region, time.GetUtcNow());
        var request = new PolicyRequest(check.Requirement.Action, check.Resource, PolicyCallers.Of(check.Caller), keys);
        return NamedDenials.Denies(await ListPoliciesAsync(check, cancellationToken), request);
    }

    /// <summary>Returns true if a decision could depend on the tags of the object, which the caller must then load.</summary>
    public async ValueTask<bool> TestsObjectTagsAsync(
        AuthorizationRequest check,
        CancellationToken cancellationToken
    ) =>
        (await ListPoliciesAsync(check, cancellationToken))
            .SelectMany(policy => policy.Statements)
            .SelectMany(statement => statement.Conditions)
            .Any(condition => condition.Key.StartsWith("s3:existingobjecttag/", StringComparison.Ordinal));

    /// <summary>Returns true if a Deny has a condition on a key that starts with a lowercase prefix.</summary>
    public async ValueTask<bool> TestsKeyAsync(
        AuthorizationRequest check,
        string prefix,
        CancellationToken cancellationToken
    ) =>
        (await ListPoliciesAsync(check, cancellationToken))
            .SelectMany(policy => policy.Statements)
            .Where(statement => statement.Effect == PolicyEffect.Deny)
            .SelectMany(statement => statement.Conditions)
            .Any(condition => condition.Key.StartsWith(prefix, StringComparison.Ordinal));

    private async ValueTask<IEnumerable<PolicyDocument>> ListPoliciesAsync(
        AuthorizationRequest check,
        CancellationToken cancellationToken
    )
    {
        var own = check.Caller is Caller.Account { HasFullAccountAccess: false } user
            ? await principals.FindAsync(user, cancellationToken)
            : PrincipalPolicies.None;
        return check.Bucket is { } bucket && BucketAccess.ForBucket(bucket).Policy is { } policy
            ? own.All.Append(policy)
            : own.All;
    }
}

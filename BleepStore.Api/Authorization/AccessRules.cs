using BleepStore.Api.Authentication.Signatures;
using BleepStore.Api.Requests;
using BleepStore.Api.Rules.Acl;
using BleepStore.Api.Rules.Policies;
using BleepStore.Api.Wire.Protocol;
using BleepStore.Metadata.Records;

namespace BleepStore.Api.Authorization;

/// <summary>
/// Evaluates access for all callers. An explicit deny always wins. Same-account access needs an allow from either the identity or the resource;
/// cross-account access needs both. The default is deny. See
/// https://docs.aws.amazon.com/AmazonS3/latest/userguide/how-s3-evaluates-access-control.html
/// </summary>
internal sealed class AccessRules(IPrincipalPolicies principals, StoreRegion region, TimeProvider time)
{
    public ValueTask<bool> IsAllowedAsync(in AccessQuestion question, CancellationToken cancellationToken)
    {
        var access = question.Bucket is { } bucket ? BucketAccess.Of(bucket) : BucketAccess.Plain;
        return HasNoPolicy(question.Caller, access)
            ? ValueTask.FromResult(Decide(question, access, callerSays: OwnRights(question.Caller), bucketSays: PolicyDecision.None))
            : AskPoliciesAsync(question, access, cancellationToken);
    }

    /// <summary>Returns true if no policy applies, which enables a fast path that checks only ownership and ACLs.</summary>
    public static bool HasNoPolicy(Caller caller, BucketAccess access)
        => access.Policy is null && caller is not Caller.Account { HasAccountRights: false };

    private async ValueTask<bool> AskPoliciesAsync(AccessQuestion question, BucketAccess access, CancellationToken cancellationToken)
    {
        var keys = new RequestConditionKeys(question, region, time.GetUtcNow());
        var asked = new PolicyQuestion(question.Demand.Action, question.Resource, PolicyCallers.Of(question.Caller), keys);
        var policies = question.Caller is Caller.Account { HasAccountRights: false } user ? await principals.FindAsync(user, cancellationToken) : null;
        var callerSays = policies?.Decide(asked) ?? OwnRights(question.Caller);
        var bucketSays = BucketSays(question, access, asked);
        if (callerSays == PolicyDecision.Deny || bucketSays == PolicyDecision.Deny
            || (policies?.IsWithinSession(asked) == false && !IsGivenToSession(question.Caller, access, asked)))
        {
            return false;
        }

        return question.IsAboutAbsentObject
            ? await IsAllowedAsync(question.About(question.Demand.Listing), cancellationToken)
            : Decide(question, access, callerSays, bucketSays);
    }

    // Session policies limit grants to the role or user, but not grants that name the session ARN directly.
    private static bool IsGivenToSession(Caller caller, BucketAccess access, PolicyQuestion asked)
        => caller is Caller.Account { Session: not null }
            && access.Policy is { } policy
            && policy.Decide(asked with { Caller = new PolicyCaller { Arn = asked.Caller.Arn } }) == PolicyDecision.Allow
            && policy.Decide(asked with { Caller = PolicyCaller.Anonymous }) != PolicyDecision.Allow;

    private static PolicyDecision BucketSays(AccessQuestion question, BucketAccess access, PolicyQuestion asked)
    {
        var says = access.Policy?.Decide(asked) ?? PolicyDecision.None;
        var isOwners = IsOf(question.Caller, question.Bucket?.OwnerId);
        if (says == PolicyDecision.Deny)
        {
            // The owning account's root can always manage the bucket policy, so it cannot be locked out.
            var isWayBack = isOwners && question.Caller is Caller.Account { HasAccountRights: true }
                && asked.Action is "s3:GetBucketPolicy" or "s3:PutBucketPolicy" or "s3:DeleteBucketPolicy";
            return isWayBack ? PolicyDecision.None : PolicyDecision.Deny;
        }

        var isRestricted = access.Block.RestrictPublicBuckets && !isOwners && access.Policy is { } policy && PublicPolicy.IsPublic(policy);
        return isRestricted ? PolicyDecision.None : says;
    }

    /// <summary>Decides access after explicit denies have been ruled out.</summary>
    private static bool Decide(in AccessQuestion question, BucketAccess access, PolicyDecision callerSays, PolicyDecision bucketSays)
    {
        if (question.Bucket is not { } bucket)
        {
            return callerSays == PolicyDecision.Allow;
        }

        if (question.IsAboutAbsentObject)
        {
            // Reveal that a key is missing only to callers with list permission.
            return Decide(question.About(question.Demand.Listing), access, callerSays, bucketSays);
        }

        if (question.Demand.IsOfNewObject)
        {
            // The writer owns the new object, so an allow from either side is enough. An anonymous caller has no identity policy and needs an allow
            // from the bucket policy or a WRITE grant in the ACL.
            return callerSays == PolicyDecision.Allow || bucketSays == PolicyDecision.Allow
                || (question.Caller is Caller.Anonymous && IsGranted(question.About(question.Demand with { Permission = AclPermission.Write }), bucket, access));
        }

        // A bucket policy can deny access to objects owned by other accounts, but cannot grant it.
        var owner = OwnerOf(question, bucket, access);
        var allowedByPolicy = owner == bucket.OwnerId ? bucketSays : PolicyDecision.None;
        if (IsOf(question.Caller, owner))
        {
            return callerSays == PolicyDecision.Allow || allowedByPolicy == PolicyDecision.Allow;
        }

        return (callerSays == PolicyDecision.Allow || question.Caller is Caller.Anonymous)
            && (allowedByPolicy is PolicyDecision.Allow or PolicyDecision.AllowAccount || IsGranted(question, bucket, access));
    }

    private static string OwnerOf(in AccessQuestion question, BucketRecord bucket, BucketAccess access)
    {
        if (question.Object is not { } record || access.AreAclsDisabled || question.Demand.Resource != S3Resource.Object)
        {
            return bucket.OwnerId;
        }

        // Actions that ACLs cannot grant are available to both the bucket owner and the object owner.
        return question.Demand.Permission is null && IsOf(question.Caller, bucket.OwnerId) ? bucket.OwnerId : record.Acl.OwnerId;
    }

    private static bool IsGranted(in AccessQuestion question, BucketRecord bucket, BucketAccess access)
    {
        if (question.Demand.Permission is not { } permission || access.AreAclsDisabled || question.IsAboutOthersObjects)
        {
            return false;
        }

        var acl = question.Demand.Resource == S3Resource.Object ? question.Object?.Acl : bucket.Acl;
        return acl is not null && AclRules.Grants(acl, question.Caller, permission, ignorePublic: access.Block.IgnorePublicAcls);
    }

    private static PolicyDecision OwnRights(Caller caller)
        => caller is Caller.Account { HasAccountRights: true } ? PolicyDecision.Allow : PolicyDecision.None;

    private static bool IsOf(Caller caller, string? accountId) => caller is Caller.Account account && account.AccountId == accountId;
}

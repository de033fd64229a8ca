using System.Text.Json;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authorization;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Copies;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.S3.Operations.Import;

/// <summary>Applies the target bucket's protections to the ACLs and the policy that an import brings.</summary>
internal sealed class ImportedAccess(AclAdapter acls, CopiedPolicies policies, CopiedDenials denials)
{
    /// <summary>
    /// Adapts a version's ACL, and adds a message for each unknown account to <paramref name="losses"/>. The command counts the other changes.
    /// </summary>
    public async ValueTask<AccessControlList> AdaptVersionAsync(
        AccessControlList acl,
        BucketRecord bucket,
        List<string> losses,
        CancellationToken cancellationToken
    )
    {
        var state =
            PublicAccessBlock.ForBucket(bucket).BlockPublicAcls
            && bucket.Configurations.TryGetValue(ObjectVersions.ImportConfiguration, out var text)
                ? JsonSerializer.Deserialize(text, ImportJson.Default.BucketImportState)
                : null;
        var adapted = await acls.AdaptAsync(acl, ScopeOf(bucket, state), cancellationToken);
        losses.AddRange(
            adapted
                .Changes.Where(change => change.Kind == AclChangeKind.UnknownAccount)
                .Select(change => change.Message)
        );
        return adapted.Acl;
    }

    /// <summary>Returns the value to store for the bucket's ACL.</summary>
    public async ValueTask<string?> ConvertAclAsync(
        SettingsMerge merge,
        string document,
        List<string> losses,
        CancellationToken cancellationToken
    )
    {
        var bucket = merge.Bucket;
        if (!merge.IsRestricted && document == ImportedAcl.Format(bucket.Acl, bucket.OwnerId))
        {
            return document;
        }

        var scope = ScopeOf(bucket, merge.State) with { LacksSourceLimits = merge.IsRestricted };
        var adapted = await acls.AdaptAsync(ImportedAcl.Parse(document, ""), scope, cancellationToken);
        losses.AddRange(adapted.Changes.Select(change => change.Message));
        return ImportedAcl.Format(adapted.Acl, bucket.OwnerId);
    }

    /// <summary>Returns the value to store for the bucket's policy.</summary>
    public async ValueTask<string?> ConvertPolicyAsync(
        SettingsMerge merge,
        string document,
        CancellationToken cancellationToken
    )
    {
        var bucket = merge.Bucket;
        BucketPolicyRules.CheckSize(document);
        var policy = PolicyDocument.Parse(document, PolicyKind.Bucket, bucket.Name);
        var isPublic = PublicPolicy.IsPublic(policy);
        var current = bucket.Configurations.GetValueOrDefault(BucketAccess.PolicyName);
        var ids = merge.Request.PrincipalIds ?? [];
        var wanted = await policies.RebindAsync(document, ids, current, cancellationToken);
        if (!isPublic || wanted == current || FindPublicPolicyRule(merge) is not { } rule)
        {
            return wanted;
        }

        var loss = $"The statements that grant public access were skipped because {rule}.";
        merge.Results.Add(new SettingResult(ImportedSetting.Policy, IsLost: true, loss));
        return CopiedPolicies.WithoutPublic(wanted);
    }

    /// <summary>Describes the source's Denies that cannot apply. A policy that was changed here after its import is the operator's choice.</summary>
    public async ValueTask<string[]> ListLostDenialsAsync(SettingsMerge merge, CancellationToken cancellationToken)
    {
        var isReplaced = merge.Results.Exists(result => result is { Name: ImportedSetting.Policy, IsLost: false });
        if (isReplaced || merge.Request.Settings.GetValueOrDefault(ImportedSetting.Policy) is not { } policy)
        {
            return [];
        }

        return (await denials.ReviewAsync(policy, merge.Bucket, isSameStore: false, cancellationToken)).Problems;
    }

    public async ValueTask<DescribedBucket> DescribeAsync(
        BucketRecord bucket,
        BucketImportState state,
        CancellationToken cancellationToken
    ) => DescribedBucket.Of(ScopeOf(bucket, state), state, await policies.ReviewAsync(bucket, cancellationToken));

    /// <inheritdoc cref="AclAdapter.FindUnknownAsync"/>
    public ValueTask<string[]> FindUnknownAsync(string[] ids, CancellationToken cancellationToken) =>
        acls.FindUnknownAsync(ids, cancellationToken);

    private static string? FindPublicPolicyRule(SettingsMerge merge)
    {
        if (merge.IsRestricted)
        {
            return AclAdapter.MissingLimit;
        }

        var block = PublicAccessBlock.ForBucket(merge.Bucket);
        return block.BlockPublicPolicy && !HasBlockOfSource(merge.Bucket, merge.State, block.RestrictPublicBuckets)
            ? "the target bucket has BlockPublicPolicy"
            : null;
    }

    // A block that the operator set here admits the source's public grants only if it equals the source's, and takes their effect away.
    private static bool HasBlockOfSource(BucketRecord bucket, BucketImportState? state, bool disablesGrants)
    {
        if (state is null || !bucket.Configurations.TryGetValue(ImportedSetting.Block, out var block))
        {
            return false;
        }

        var isSame = state.Settings.GetValueOrDefault(BucketImportState.SourceBlock) == ImportMark.Digest(block);
        return state.HasWritten(ImportedSetting.Block, bucket) || (isSame && disablesGrants);
    }

    private AccessScope ScopeOf(BucketRecord bucket, BucketImportState? state) =>
        acls.ScopeOf(bucket) with
        {
            HasBlockOfSource = HasBlockOfSource(bucket, state, PublicAccessBlock.ForBucket(bucket).IgnorePublicAcls),
        };
}

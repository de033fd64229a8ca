using BleepStore.Api.Configuration;
using BleepStore.Api.Startup;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.Api.Store;

/// <summary>
/// Creates the buckets in <c>server.buckets</c> and applies their declared settings. Only differences are written, so restarts and additional servers
/// change nothing. Settings that are not declared are kept.
/// </summary>
/// <param name="warn">Called with the bucket name, the setting and the reason whenever a setting is not applied.</param>
internal sealed class BucketSeeding(IMetadataStore metadata, ServerOptions options, string rootId, TimeProvider time, Action<string, string, string> warn)
{
    public async Task SeedAsync(CancellationToken cancellationToken)
    {
        foreach (var declared in options.DeclaredBuckets.Concat(options.Buckets.Select(name => new DeclaredBucket(name, BucketSettings.None))))
        {
            var bucket = await metadata.FindBucketAsync(declared.Name, cancellationToken);
            if (bucket is null && !await TryCreateAsync(declared, cancellationToken))
            {
                // Another server created the bucket in the meantime.
                bucket = await metadata.FindBucketAsync(declared.Name, cancellationToken);
            }

            if (bucket is not null)
            {
                await UpdateAsync(declared, bucket, cancellationToken);
            }
        }
    }

    // Create the bucket and its settings together, so that clients of other servers never see the bucket without its settings.
    private async Task<bool> TryCreateAsync(DeclaredBucket declared, CancellationToken cancellationToken)
    {
        var bucket = new BucketRecord { Name = declared.Name, Region = options.Region, OwnerId = rootId, Acl = CannedAcl.Private(rootId) };
        var settings = await ResolvePolicyAsync(declared, bucket, cancellationToken);
        return (await metadata.ExecuteAsync(new CreateBucket { Time = time.GetUtcNow(), Bucket = settings.ApplyTo(bucket) }, cancellationToken)).IsDone;
    }

    private async Task UpdateAsync(DeclaredBucket declared, BucketRecord bucket, CancellationToken cancellationToken)
    {
        var settings = bucket.OwnerId == rootId ? await ResolvePolicyAsync(declared, bucket, cancellationToken) : QuotaOnly(declared.Settings, bucket);
        var wanted = settings.ApplyTo(bucket);
        if (wanted.ObjectLockEnabled && (settings.ObjectLock == false || settings.Versioning == false))
        {
            warn(bucket.Name, settings.ObjectLock == false ? "object_lock" : "versioning", "Object Lock is enabled and cannot be turned off");
        }

        if (settings.DefaultRetention is { } retention && retention != wanted.DefaultRetention)
        {
            warn(bucket.Name, "default_retention", "the bucket's default retention is longer or stricter; use PutObjectLockConfiguration to reduce it");
        }

        if (wanted != bucket)
        {
            await metadata.ExecuteAsync(new ApplyBucketSettings(bucket.Name, bucket.BucketId, settings) { Time = time.GetUtcNow() }, cancellationToken);
        }
    }

    // If the root account does not own the bucket, apply only the quota. A declared policy could expose the owner's objects, and a
    // lifecycle rule could delete them.
    private BucketSettings QuotaOnly(BucketSettings settings, BucketRecord bucket)
    {
        var others = settings.Configurations.Keys.Where(name => name != BucketQuota.Configuration).ToList();
        if (others.Count > 0 || settings.Versioning is not null || settings.ObjectLock is not null)
        {
            warn(bucket.Name, "all settings except quota", $"the bucket belongs to account {bucket.OwnerId}, not to the root account");
        }

        return BucketSettings.None with { Configurations = settings.Configurations.RemoveRange(others) };
    }

    /// <summary>
    /// Returns the declared settings, with the policy converted to the form in which it is stored. If the bucket's current policy must be
    /// kept, the returned settings contain no policy.
    /// </summary>
    private async Task<BucketSettings> ResolvePolicyAsync(DeclaredBucket declared, BucketRecord bucket, CancellationToken cancellationToken)
    {
        var (settings, stored) = (declared.Settings, bucket.Configurations.GetValueOrDefault(BucketAccess.PolicyName));
        if (declared.PublicRead == false && !settings.Configurations.ContainsKey(BucketAccess.PolicyName))
        {
            if (stored == DeclaredBucket.PublicReadPolicy(bucket.Name))
            {
                return WithPolicy(settings, document: null);
            }

            if (BucketAccess.ForBucket(bucket).Policy is { } other && PublicPolicy.IsPublic(other))
            {
                warn(bucket.Name, "public_read", "the bucket has a public policy that public_read did not create; to remove it, set 'policy: none'");
            }
        }

        if (settings.Configurations.GetValueOrDefault(BucketAccess.PolicyName) is not { } text)
        {
            return settings;
        }

        // A stored policy identifies users by unique ID. If the declared policy is unchanged, keep those IDs. Resolving the names again
        // would grant access to a new user who has the name of a deleted one.
        if (stored is not null && PrincipalBinding.WithoutIds(stored) == text)
        {
            return WithPolicy(settings, stored);
        }

        var policy = PolicyDocument.Parse(text, PolicyKind.Bucket, bucket.Name);
        if (BucketAccess.ForBucket(bucket).Block.BlockPublicPolicy && PublicPolicy.IsPublic(policy))
        {
            warn(bucket.Name, declared.PublicRead == true ? "public_read" : "policy", "the bucket's public access block forbids public policies");
            return settings with { Configurations = settings.Configurations.Remove(BucketAccess.PolicyName) };
        }

        try
        {
            return WithPolicy(settings, await new PrincipalBinding(metadata, new AccountDirectory(metadata)).BindAsync(text, policy, cancellationToken));
        }
        catch (PolicyException e)
        {
            throw new StartException(
                ExitCodes.Usage,
                $"server.buckets: the policy setting of bucket {bucket.Name} names an account, user or role that does not exist. {e.Explanation}",
                e);
        }
    }

    private static BucketSettings WithPolicy(BucketSettings settings, string? document)
        => settings with { Configurations = settings.Configurations.SetItem(BucketAccess.PolicyName, document) };
}

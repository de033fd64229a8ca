using System.Collections.Immutable;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Pipeline;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Copies;
using BleepStore.S3.Rules.Notifications;
using BleepStore.S3.Rules.Policies;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups.Buckets;

/// <summary>Validates or creates the bucket to restore into. The settings of an existing bucket are never changed.</summary>
internal sealed class RestoreDestination(
    IMetadataStore metadata,
    PrincipalBinding binding,
    AclAdapter acls,
    CopiedPolicies policies,
    CopiedDenials denials,
    S3RequestParser parser,
    EventIntents events,
    TimeProvider time
)
{
    /// <summary>The settings that refer to the original bucket, and that a bucket with another name therefore does not get.</summary>
    public static readonly string[] TiedToName =
    [
        BucketAccess.PolicyName,
        NotificationConfiguration.Document.Name,
        LoggingConfiguration.Document.Name,
        ReplicationPlan.Configuration,
    ];

    /// <summary>Returns the destination bucket, which is null if it does not exist and this is a dry run, and its review.</summary>
    /// <exception cref="BackupTargetException">The bucket cannot receive the objects. Nothing was changed.</exception>
    public async Task<(BucketRecord? Bucket, RestoreReview Review)> PrepareAsync(
        SnapshotBucket snapshot,
        BucketRestoreSettings settings,
        BucketRestoreReport report,
        CancellationToken cancellationToken
    )
    {
        var source = snapshot.Record;
        var name = settings.ToBucket ?? source.Name;
        var existing = await metadata.FindBucketAsync(name, cancellationToken);
        var (bucket, notes) = existing is null
            ? await DescribeNewAsync(source, name, settings.IsDryRun, cancellationToken)
            : (existing, []);
        if (bucket.OwnerId != source.OwnerId && settings.ToBucket is null)
        {
            throw new BackupTargetException(
                $"Bucket {name} now belongs to another account. "
                    + $"To restore the objects into it anyway and make that account their owner, pass --to-bucket {name}."
            );
        }

        var feature =
            source.ObjectLockEnabled && !bucket.ObjectLockEnabled ? "Object Lock"
            : source.Versioning != VersioningState.Unversioned && bucket.Versioning == VersioningState.Unversioned
                ? "versioning"
            : null;
        if (feature is not null)
        {
            throw new BackupTargetException(
                $"The bucket in the snapshot uses {feature}, but {name} does not. "
                    + $"Enable {feature} on {name}, or restore into a new bucket with --to-bucket."
            );
        }

        var isSameStore = snapshot.Manifest.StoreId == metadata.StoreId;
        var isOriginal = existing is not null && IsOriginal(snapshot, existing, isSameStore);
        if (!snapshot.IsReplacement)
        {
            notes.AddRange(
                await CheckLimitsAsync(source, bucket, settings, isSameStore, isOriginal, cancellationToken)
            );
        }

        if (existing is null && !settings.IsDryRun)
        {
            bucket = await CreateAsync(bucket, cancellationToken);
        }

        notes.ForEach(report.AddNote);
        foreach (var note in MissingSettings.Describe(source, bucket, isNew: existing is null))
        {
            report.AddNote(note);
        }

        if (BucketCompression.IsOn(source) && !BucketCompression.IsOn(bucket))
        {
            report.AddNote(
                $"Bucket {name} has compression off, so compressed objects are restored at their full size. "
                    + $"To keep them compressed, run 'bleepstore bucket compression {name} on' first."
            );
        }

        if (!settings.IsDryRun && !BucketQuota.Of(bucket).IsUnlimited)
        {
            await new CountUsage(name, bucket.BucketId) { Time = time.GetUtcNow() }.RunToEndAsync(
                metadata,
                cancellationToken
            );
        }

        if (
            !settings.IsDryRun
            && source.Configurations.TryGetValue(ObjectVersions.ImportConfiguration, out var history)
            && !bucket.Configurations.ContainsKey(ObjectVersions.ImportConfiguration)
        )
        {
            await AllowImportedVersionIdsAsync(bucket, history, cancellationToken);
        }

        var principals = await policies.ReviewAsync(bucket, cancellationToken);
        var review = new RestoreReview(acls, snapshot, bucket, isSameStore, principals, time.GetUtcNow())
        {
            AllowsExposure = isOriginal || settings.AcceptsDifferences,
            MayPublishKmsObjects = parser.Dialect.IsMinio && !isSameStore,
        };
        return (existing is null && settings.IsDryRun ? null : bucket, review);
    }

    // The replacement of a lost record has the bucket's ID, but not its creation time.
    private static bool IsOriginal(SnapshotBucket snapshot, BucketRecord bucket, bool isSameStore) =>
        bucket.BucketId == snapshot.Record.BucketId
        && (snapshot.IsReplacement ? isSameStore : bucket.CreatedAt == snapshot.Record.CreatedAt);

    /// <summary>Returns the warnings about limits on access that the destination lacks.</summary>
    /// <exception cref="BackupTargetException">The operator must accept the difference first.</exception>
    private async Task<List<string>> CheckLimitsAsync(
        BucketRecord source,
        BucketRecord bucket,
        BucketRestoreSettings settings,
        bool isSameStore,
        bool isOriginal,
        CancellationToken cancellationToken
    )
    {
        var policy = await FindPolicyAsync(source, bucket.Name, cancellationToken);
        var review = policy is null
            ? new DenialReview(IsAnyMissing: false, [])
            : await denials.ReviewAsync(policy, bucket, isSameStore, cancellationToken);
        var limits = AccessLimits.ListMissing(source, bucket).ToList();
        var missing = string.Join(
            "; ",
            review.IsAnyMissing ? limits.Prepend("a Deny statement of the bucket policy") : limits
        );
        List<string> problems =
            missing.Length > 0
                ?
                [
                    $"Bucket {bucket.Name} lacks settings that limited access to the objects in the snapshot: {missing}.",
                ]
                : [];
        problems.AddRange(review.Problems);
        if (problems.Count == 0)
        {
            return [];
        }

        // The snapshot may hold the only copy of the policy.
        var problem = string.Join(' ', problems);
        var shown =
            review.IsAnyMissing || review.Problems.Length > 0
                ? $" The bucket policy in the snapshot is: {await FormatAsync(policy!, cancellationToken)}"
                : "";

        // A setting that the original bucket lacks was removed on purpose. An application that re-created the bucket never knew the setting.
        var isUnsafe = review.Problems.Length > 0 || (limits.Count > 0 && settings.ToBucket is null);
        if (isUnsafe && !isOriginal && !settings.AcceptsDifferences)
        {
            throw new BackupTargetException(
                $"{problem} Nothing was restored. Give the bucket those settings first, or pass --accept-differences.{shown}"
            );
        }

        return [$"Warning: {problem}{shown}"];
    }

    /// <summary>Returns the snapshot's policy in the form that a bucket of this store would keep.</summary>
    private async Task<string?> FindPolicyAsync(BucketRecord source, string name, CancellationToken cancellationToken)
    {
        if (!source.Configurations.TryGetValue(BucketAccess.PolicyName, out var stored))
        {
            return null;
        }

        // A copy under another name must stay as closed as the original, but is not meant to serve the original's clients.
        var policy =
            name == source.Name
                ? stored
                : CopiedPolicies.WithoutAllows(CopiedPolicies.Rename(stored, source.Name, name));
        return policy is null ? null : await RebindAsync(policy, cancellationToken);
    }

    // JSON has these characters only between its tokens.
    private async Task<string> FormatAsync(string policy, CancellationToken cancellationToken) =>
        string.Concat(
            (await binding.UnbindAsync(policy, cancellationToken)).Split(
                ['\r', '\n', '\t'],
                StringSplitOptions.TrimEntries
            )
        );

    private ValueTask<string> RebindAsync(string stored, CancellationToken cancellationToken) =>
        policies.RebindAsync(stored, ImmutableDictionary<string, string>.Empty, current: null, cancellationToken);

    // Versions that were imported from another S3 server keep that server's version IDs. Some requests accept such IDs only if the bucket
    // has an import record (BucketImportState), so give the bucket an empty record. It confirms an import only if the snapshot's record does.
    private async Task AllowImportedVersionIdsAsync(
        BucketRecord bucket,
        string sourceHistory,
        CancellationToken cancellationToken
    )
    {
        var command = new SetBucketConfiguration
        {
            Time = time.GetUtcNow(),
            Bucket = bucket.Name,
            BucketId = bucket.BucketId,
            Name = ObjectVersions.ImportConfiguration,
            Document = BucketImportState.IsUnconfirmed(sourceHistory)
                ? BucketImportState.OfReplicas
                : BucketImportState.FormatEmpty(),
        };
        await metadata.ExecuteAsync(command, cancellationToken);
    }

    private static BucketRecord MarkRestoredBlock(BucketRecord bucket) =>
        PublicAccessBlock.ForBucket(bucket) is { BlockPublicAcls: true, IgnorePublicAcls: false }
            ? RestoredBlock.AddTo(bucket)
            : bucket;

    /// <summary>Returns the bucket to create, and the notes about it.</summary>
    private async Task<(BucketRecord Bucket, List<string> Notes)> DescribeNewAsync(
        BucketRecord source,
        string name,
        bool isDryRun,
        CancellationToken cancellationToken
    )
    {
        if (await metadata.FindAccountAsync(source.OwnerId, cancellationToken) is null)
        {
            throw new BackupTargetException(
                $"The account that owned {source.Name} does not exist in this store. Create a bucket and pass it with --to-bucket."
            );
        }

        // Always omit the lifecycle rules, because they could expire the objects as they arrive.
        string[] omitted = [LifecycleConfiguration.Document.Name, .. name == source.Name ? [] : TiedToName];
        var settings = source.Configurations.RemoveRange(omitted);
        if (await FindPolicyAsync(source, name, cancellationToken) is { } policy)
        {
            settings = settings.SetItem(BucketAccess.PolicyName, policy);
        }

        var bucket = source with { Name = name, Configurations = settings };
        var scope = acls.ScopeOf(bucket) with { HasBlockOfSource = true };
        var (acl, changes) = await acls.AdaptAsync(source.Acl, scope, cancellationToken);
        var without = string.Join(", ", omitted.Where(source.Configurations.ContainsKey).Except(settings.Keys));
        List<string> notes =
        [
            $"{(isDryRun ? "Would create" : "Created")} bucket {name}{(without.Length > 0 ? $" without these settings: {without}" : "")}.",
            .. changes.Select(change =>
                $"Warning: the ACL of bucket {name} differs from the snapshot. {change.Message}"
            ),
        ];
        if (name != source.Name && settings.ContainsKey(BucketAccess.PolicyName))
        {
            notes.Add($"The policy of bucket {name} has only the Deny statements of the snapshot's policy.");
        }

        return (MarkRestoredBlock(bucket with { Acl = acl }), notes);
    }

    // The checks have passed for this record, and not for a bucket that a client has created since.
    private async Task<BucketRecord> CreateAsync(BucketRecord bucket, CancellationToken cancellationToken)
    {
        var create = new CreateBucket
        {
            Time = time.GetUtcNow(),
            Bucket = bucket,
            Event = events.Describe(EventTypes.BucketCreated),
        };
        var outcome = await metadata.ExecuteAsync(create, cancellationToken);
        events.OnCommitted(create.Event);
        var created = outcome.IsDone ? await metadata.FindBucketAsync(bucket.Name, cancellationToken) : null;
        return created
            ?? throw new BackupTargetException(
                $"A client created or deleted bucket {bucket.Name} during the restore. Run the restore again."
            );
    }
}

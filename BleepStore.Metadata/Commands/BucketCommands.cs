using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>Creates a bucket unless the name is taken.</summary>
internal sealed record CreateBucket : MetadataCommand<WriteOutcome>
{
    /// <summary>The bucket; its id is assigned by the store.</summary>
    public required BucketRecord Bucket { get; init; }

    public EventIntent? Event { get; init; }

    /// <inheritdoc/>
    public override WriteOutcome Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindBucket(Bucket.Name) is { } existing)
        {
            return new WriteOutcome(WriteStatus.BucketExists, OwnerId: existing.OwnerId);
        }

        var order = transaction.NextOrder(Time);
        // Object Lock requires versioning.
        var versioning = Bucket.ObjectLockEnabled ? VersioningState.Enabled : Bucket.Versioning;
        var bucketId = transaction.NextBucketId();
        transaction.PutBucket(Bucket with { BucketId = bucketId, CreatedAt = Time, Versioning = versioning });
        transaction.PutUsageCounters(bucketId, new UsageCounters());
        transaction.EnqueueEvent(Event, Bucket, order);
        return new WriteOutcome(WriteStatus.Done, order, LastModified: Time);
    }
}

/// <summary>Deletes an empty bucket and queues its open uploads for garbage collection.</summary>
internal sealed record DeleteBucket : MetadataCommand<WriteOutcome>
{
    public required string Bucket { get; init; }

    public required long BucketId { get; init; }

    public EventIntent? Event { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override WriteOutcome Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindBucket(Bucket, BucketId) is not { } bucket)
        {
            return new WriteOutcome(WriteStatus.BucketMissing);
        }

        if (transaction.HasObjects(BucketId))
        {
            return new WriteOutcome(WriteStatus.BucketNotEmpty);
        }

        foreach (var destination in ReplicationPlan.Of(bucket)?.Destinations ?? [])
        {
            transaction.Retire(bucket, destination);
        }

        var order = transaction.NextOrder(Time);
        transaction.DeleteBucket(bucket);
        transaction.AddGarbage(GarbageKind.Bucket, bucketId: BucketId);
        transaction.EnqueueEvent(Event, bucket, order);
        return new WriteOutcome(WriteStatus.Done, order);
    }
}

/// <summary>Replaces the access control list of a bucket.</summary>
internal sealed record SetBucketAcl : MetadataCommand<WriteOutcome>
{
    public required string Bucket { get; init; }

    public required long BucketId { get; init; }

    public required AccessControlList Acl { get; init; }

    public EventIntent? Event { get; init; }

    /// <inheritdoc/>
    public override WriteOutcome Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindBucket(Bucket, BucketId) is not { } bucket)
        {
            return new WriteOutcome(WriteStatus.BucketMissing);
        }

        var order = transaction.NextOrder(Time);
        transaction.PutBucket(bucket with { Acl = Acl });
        transaction.EnqueueEvent(Acl.IsSameAs(bucket.Acl) ? null : Event, bucket, order);
        return new WriteOutcome(WriteStatus.Done, order);
    }
}

/// <summary>Enables or suspends versioning. A bucket cannot return to the unversioned state.</summary>
internal sealed record SetBucketVersioning : MetadataCommand<WriteOutcome>
{
    /// <summary>The name in <see cref="BucketRecord.Configurations"/> of the <c>MfaDelete</c> value, which S3 returns once it has been set.</summary>
    internal const string MfaDeleteConfiguration = "mfa-delete";

    public required string Bucket { get; init; }

    public required long BucketId { get; init; }

    /// <summary>True to enable versioning, false to suspend it.</summary>
    public required bool IsEnabled { get; init; }

    /// <summary>The <c>MfaDelete</c> value to store, or null to keep the current one.</summary>
    internal string? MfaDelete { get; init; }

    public EventIntent? Event { get; init; }

    /// <inheritdoc/>
    public override WriteOutcome Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindBucket(Bucket, BucketId) is not { } bucket)
        {
            return new WriteOutcome(WriteStatus.BucketMissing);
        }

        if (!IsEnabled && (bucket.ObjectLockEnabled || ReplicationPlan.Of(bucket) is not null))
        {
            return new WriteOutcome(WriteStatus.VersioningLocked);
        }

        var order = transaction.NextOrder(Time);
        transaction.PutBucket(
            bucket with
            {
                Versioning = IsEnabled ? VersioningState.Enabled : VersioningState.Suspended,
                Configurations = MfaDelete is null
                    ? bucket.Configurations
                    : bucket.Configurations.SetItem(MfaDeleteConfiguration, MfaDelete),
            }
        );
        transaction.EnqueueEvent(Event, bucket, order);
        return new WriteOutcome(WriteStatus.Done, order);
    }
}

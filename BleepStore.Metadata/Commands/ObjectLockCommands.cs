using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>Permanently enables Object Lock on a bucket and sets its default retention.</summary>
internal sealed record SetObjectLockConfiguration : MetadataCommand<WriteOutcome>
{
    public required string Bucket { get; init; }

    public required long BucketId { get; init; }

    /// <summary>The default for new versions; null for none.</summary>
    public required DefaultRetention? DefaultRetention { get; init; }

    public EventIntent? Event { get; init; }

    /// <inheritdoc/>
    public override WriteOutcome Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindBucket(Bucket, BucketId) is not { } bucket)
        {
            return new WriteOutcome(WriteStatus.BucketMissing);
        }

        if (bucket.Versioning != VersioningState.Enabled)
        {
            return new WriteOutcome(WriteStatus.VersioningRequired);
        }

        var order = transaction.NextOrder(Time);
        transaction.PutBucket(bucket with { ObjectLockEnabled = true, DefaultRetention = DefaultRetention });
        transaction.EnqueueEvent(Event, bucket, order);
        return new WriteOutcome(WriteStatus.Done, order);
    }
}

/// <summary>Sets, extends or, where permitted, removes a version's retention.</summary>
internal sealed record SetObjectRetention : ObjectChange
{
    /// <summary>The mode; <see cref="RetentionMode.None"/> ends the retention.</summary>
    public required RetentionMode Mode { get; init; }

    public DateTimeOffset RetainUntil { get; init; }

    /// <summary>True if the caller asked to bypass governance retention and is authorized to do so.</summary>
    public bool BypassesGovernance { get; init; }

    /// <inheritdoc/>
    public override WriteOutcome Apply(IMetadataTransaction transaction) =>
        UpdateLock(transaction, VersionAttributes.Retention, before =>
            before.AllowsRetention(Mode, RetainUntil, Time, BypassesGovernance)
                ? before with
                {
                    Mode = Mode,
                    RetainUntil = RetainUntil,
                }
                : null
        );
}

/// <summary>Places or removes a legal hold on a version.</summary>
internal sealed record SetObjectLegalHold : ObjectChange
{
    public required bool IsOn { get; init; }

    /// <inheritdoc/>
    public override WriteOutcome Apply(IMetadataTransaction transaction) =>
        UpdateLock(transaction, VersionAttributes.Hold, before =>
            before with
            {
                LegalHold = IsOn ? LegalHold.On : LegalHold.Off,
            }
        );
}

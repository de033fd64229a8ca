using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>Sets or deletes a bucket configuration document. Deleting a missing document succeeds.</summary>
internal sealed record SetBucketConfiguration : MetadataCommand<WriteOutcome>
{
    public required string Bucket { get; init; }

    public required long BucketId { get; init; }

    /// <summary>The subresource name, such as <c>cors</c> or <c>tagging</c>.</summary>
    public required string Name { get; init; }

    /// <summary>The document's text; null removes it.</summary>
    public required string? Document { get; init; }

    public EventIntent? Event { get; init; }

    /// <summary>If set, the stored document must have this text. An empty string means that there must be none.</summary>
    internal string? IfDocument { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => Document is null || Document.Length < IfDocument?.Length;

    /// <inheritdoc/>
    public override int SizeBytes => 1024 + (2 * (Document?.Length ?? 0));

    /// <inheritdoc/>
    public override WriteOutcome Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindBucket(Bucket, BucketId) is not { } bucket)
        {
            return new WriteOutcome(WriteStatus.BucketMissing);
        }

        if (IfDocument is not null && IfDocument != bucket.Configurations.GetValueOrDefault(Name, ""))
        {
            return new WriteOutcome(WriteStatus.ObjectChanged);
        }

        var order = transaction.NextOrder(Time);
        var configurations = Document is null
            ? bucket.Configurations.Remove(Name)
            : bucket.Configurations.SetItem(Name, Document);
        transaction.PutBucket(FormerLifecycle.Record(bucket, bucket with { Configurations = configurations }, Time));
        transaction.EnqueueEvent(Event, bucket, order);
        return new WriteOutcome(WriteStatus.Done, order);
    }
}

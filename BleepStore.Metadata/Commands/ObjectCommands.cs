using System.Collections.Immutable;
using System.Text.Json.Serialization;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>The idempotency key of a conditional write that a client may retry. See <see cref="RememberedOperation"/>.</summary>
/// <param name="Id">
/// A hash of the access key, operation, bucket id, object key and AWS SDK invocation id. The hash stays the same across retries.
/// </param>
/// <param name="Fingerprint">A hash of the payload digest and the conditions.</param>
internal sealed record RetryIdentity(ReadOnlyMemory<byte> Id, ReadOnlyMemory<byte> Fingerprint)
{
    /// <summary>How long a write's result is kept for retries. Its age is measured against the timestamps of later commands.</summary>
    public static readonly TimeSpan Memory = TimeSpan.FromMinutes(15);
}

/// <summary>Stores an object whose data is already durable.</summary>
internal sealed record PutObject : MetadataCommand<WriteOutcome>
{
    public required string Bucket { get; init; }

    public required long BucketId { get; init; }

    /// <summary>The object. The store assigns its <see cref="ObjectRecord.Order"/>, version id and modification time.</summary>
    public required ObjectRecord Object { get; init; }

    /// <summary>The object's data if it is stored in the metadata (<see cref="SegmentKind.Inline"/>); otherwise empty.</summary>
    public ReadOnlyMemory<byte> InlineBody { get; init; }

    /// <summary>A random value used to generate the version id in a versioned bucket.</summary>
    public long VersionSalt { get; init; }

    public WriteCondition Condition { get; init; } = WriteCondition.None;

    /// <summary>The idempotency key, or null. Only a conditional write whose request has an AWS SDK invocation id has one.</summary>
    public RetryIdentity? Retry { get; init; }

    public EventIntent? Event { get; init; }

    /// <summary>
    /// True for a queued write (see <see cref="EnqueueWrite"/>) that was accepted while its bucket had no quota. A quota set later does not
    /// apply, because the client may already have received a success response.
    /// </summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal bool PrecedesQuota { get; set; }

    /// <summary>True if the write runs from the queue. Its disks were checked when it was queued.</summary>
    internal bool IsQueued { get; init; }

    /// <inheritdoc/>
    internal override bool IsUpload => true;

    /// <inheritdoc/>
    public override int SizeBytes => 1024 + InlineBody.Length;

    /// <inheritdoc/>
    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        rows.Bucket(Bucket);
        rows.Object(BucketId, Object.Key);
        rows.BlobOwners(Object.Segments);
        if (Retry is not null)
        {
            rows.Operation(Retry.Id);
        }
    }

    /// <inheritdoc/>
    public override WriteOutcome Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindBucket(Bucket, BucketId) is not { } bucket)
        {
            return new WriteOutcome(WriteStatus.BucketMissing);
        }

        if (
            Retry is not null
            && transaction.FindOperation(Retry.Id) is { } remembered
            && remembered.Fingerprint.Span.SequenceEqual(Retry.Fingerprint.Span)
        )
        {
            // This is a retry of a write that already succeeded. The object keeps the first attempt's data, so discard this attempt's
            // blobs. Skip any blob that already belongs to an object, which happens when the same command is applied twice.
            foreach (var segment in Object.Segments)
            {
                if (segment.Kind != SegmentKind.Inline && transaction.FindBlobOwner(segment.BlobId) is null)
                {
                    transaction.AddGarbage(GarbageKind.Segment, segment);
                }
            }

            return remembered.Outcome;
        }

        var before = transaction.FindObject(BucketId, Object.Key);
        var decision = Condition.Decide(before);
        if (decision == WriteStatus.Done && !PrecedesQuota)
        {
            decision = transaction.GetRemainingQuota(bucket, Object.Key, before).Decide(1, Object.Size);
        }

        if (decision != WriteStatus.Done)
        {
            return new WriteOutcome(decision);
        }

        var stored = transaction.PutCurrent(
            bucket,
            Object,
            InlineBody,
            before,
            VersionSalt,
            Time,
            Event,
            isAccepted: IsQueued
        );
        var outcome = WriteOutcome.Of(bucket, stored);
        if (Retry is not null)
        {
            transaction.ForgetOperations((Time - RetryIdentity.Memory).UtcTicks, limit: 2);
            transaction.PutOperation(new RememberedOperation(Retry.Id, Retry.Fingerprint, stored.Order, outcome));
        }

        return outcome;
    }
}

/// <summary>
/// Checks whether an earlier attempt of a conditional write succeeded. After a successful attempt, the write's condition no longer holds,
/// so a retry looks like a failed precondition. If this command returns true, the caller must not reject the request early. It must read
/// the request body, so that the retry can be compared with the earlier attempt. This command changes nothing.
/// </summary>
internal sealed record RecallOperation : MetadataCommand<bool>
{
    /// <summary>The <see cref="RetryIdentity.Id"/> of the write.</summary>
    public required ReadOnlyMemory<byte> Id { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override bool Apply(IMetadataTransaction transaction) => transaction.FindOperation(Id) is not null;
}

/// <summary>Replaces the access control list of an object.</summary>
internal sealed record SetObjectAcl : ObjectChange
{
    public required AccessControlList Acl { get; init; }

    /// <inheritdoc/>
    public override WriteOutcome Apply(IMetadataTransaction transaction) =>
        Update(transaction, VersionAttributes.Acl, current => current with { Acl = Acl });
}

/// <summary>Replaces an object's tags. An empty list removes them.</summary>
internal sealed record SetObjectTags : ObjectChange
{
    public required ImmutableArray<KeyValuePair<string, string>> Tags { get; init; }

    /// <inheritdoc/>
    public override WriteOutcome Apply(IMetadataTransaction transaction) =>
        Update(transaction, VersionAttributes.Tags, current => current with { Tags = Tags });
}

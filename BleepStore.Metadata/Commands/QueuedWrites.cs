using System.Collections.Immutable;
using System.Text.Json;
using BleepStore.Metadata.RecordEncoding;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>
/// Stores writes that were accepted but have not run yet. Each is saved as a <see cref="RememberedOperation"/>, the record that normally
/// holds a write's result. Until the write runs, the record's fingerprint field holds the serialized command.
/// </summary>
internal static class QueuedWrites
{
    /// <summary>
    /// An offset that keeps queued writes from expiring. A record expires based on its timestamp, <see cref="RememberedOperation.Order"/>.
    /// Adding this offset moves the timestamp far into the future.
    /// </summary>
    public const long FirstOrder = 1L << 62;

    /// <summary>How long a result is kept after the write has run. Its age is measured against the timestamps of later commands.</summary>
    public static readonly TimeSpan Retention = RetryIdentity.Memory;

    public static byte[] Encode(PutObject write) =>
        JsonSerializer.SerializeToUtf8Bytes(write, RecordJsonContext.Default.PutObject);

    /// <summary>Deserializes the output of <see cref="Encode"/>.</summary>
    /// <exception cref="MetadataFormatException">The data cannot be parsed, for example because a newer release wrote it.</exception>
    public static PutObject Decode(ReadOnlySpan<byte> command)
    {
        try
        {
            return JsonSerializer.Deserialize(command, RecordJsonContext.Default.PutObject)
                ?? throw new MetadataFormatException("A queued write is empty.");
        }
        catch (JsonException e)
        {
            throw new MetadataFormatException($"Failed to read a queued write: {e.Message}");
        }
    }
}

/// <summary>
/// Queues a write for later execution. Queuing the same id again has no effect. Returns true if the bucket has no quota. False means that
/// the write is queued, but the quota may cause it to be rejected when it runs.
/// </summary>
internal sealed record EnqueueWrite : MetadataCommand<bool>
{
    /// <summary>A unique id that can be used to query the result.</summary>
    public required ReadOnlyMemory<byte> Id { get; init; }

    public required PutObject Write { get; init; }

    /// <inheritdoc/>
    public override int SizeBytes => 2048 + (Write.InlineBody.Length * 2);

    /// <inheritdoc/>
    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        rows.Bucket(Write.Bucket);
        rows.Operation(Id);
    }

    /// <inheritdoc/>
    public override bool Apply(IMetadataTransaction transaction)
    {
        var bucket = transaction.FindBucket(Write.Bucket, Write.BucketId);
        var isUnlimited = bucket is null || BucketQuota.Of(bucket).IsUnlimited;
        if (transaction.FindOperation(Id) is null)
        {
            foreach (var segment in Write.Object.Segments.Where(segment => segment.Kind == SegmentKind.Blob))
            {
                transaction.RequireAttachable(segment.BlobId);
                transaction.RequireOpenDisks(segment);
            }

            // The stored targets serve a run without a router, such as the recovery at startup.
            var intent = bucket is null ? null : Write.Event?.RoutedFor(bucket);
            var command = QueuedWrites.Encode(
                Write with
                {
                    PrecedesQuota = isUnlimited,
                    Event = intent ?? Write.Event,
                }
            );
            var order = transaction.NextOrder(Time);
            transaction.PutOperation(
                new RememberedOperation(
                    Id,
                    command,
                    QueuedWrites.FirstOrder + order,
                    new WriteOutcome(WriteStatus.Waiting)
                )
            );
        }

        return isUnlimited;
    }
}

/// <summary>
/// Runs queued writes and records each result in the same transaction. Running a write again returns its recorded result. The result is
/// null for an unknown or expired id.
/// </summary>
internal sealed record RunWrites : MetadataCommand<ImmutableArray<WriteOutcome?>>
{
    /// <summary>The maximum number of writes per command.</summary>
    public const int Limit = 64;

    /// <summary>The writes to run, in order. If empty, the oldest queued writes run in the order in which they were accepted.</summary>
    public ImmutableArray<ReadOnlyMemory<byte>> Ids { get; init; } = [];

    /// <summary>The maximum number of writes to run when no ids are given.</summary>
    internal int MaxWrites { get; init; } = Limit;

    /// <summary>Chooses the targets of the writes' events, or null to keep those that existed when each write was queued.</summary>
    internal IEventRouter? Router { get; init; }

    // Allowed on a full disk, because free space was checked when the writes were accepted.

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override int SizeBytes => 4096 * Math.Max(1, Ids.Length);

    /// <inheritdoc/>
    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        foreach (var id in Ids)
        {
            rows.Operation(id);
        }
    }

    /// <inheritdoc/>
    internal override CommandParts<ImmutableArray<WriteOutcome?>>? Split(int rows) =>
        Math.Max(1, rows / 12) is var limit && Ids.IsEmpty
            ? limit >= MaxWrites
                ? null
                : new CommandParts<ImmutableArray<WriteOutcome?>>([this with { MaxWrites = limit }], outcomes =>
                    outcomes[0]
                )
            : CommandParts.Of<ReadOnlyMemory<byte>, ImmutableArray<WriteOutcome?>>(
                Ids,
                limit,
                ids => this with { Ids = ids },
                CommandParts.Concat
            );

    /// <inheritdoc/>
    public override ImmutableArray<WriteOutcome?> Apply(IMetadataTransaction transaction)
    {
        transaction.AcceptQueuedBlobs();
        var waiting = Ids.IsEmpty
            ? (IReadOnlyList<RememberedOperation?>)transaction.ListOperations(QueuedWrites.FirstOrder, MaxWrites)
            : Ids.Select(id => transaction.FindOperation(id)).ToList();

        var outcomes = ImmutableArray.CreateBuilder<WriteOutcome?>(waiting.Count);
        foreach (var operation in waiting)
        {
            outcomes.Add(
                operation is { Outcome.Status: WriteStatus.Waiting } ? Run(transaction, operation) : operation?.Outcome
            );
        }

        if (outcomes.Count > 0)
        {
            transaction.ForgetOperations((Time - QueuedWrites.Retention).UtcTicks, limit: 2 * outcomes.Count);
        }

        return outcomes.DrainToImmutable();
    }

    private WriteOutcome Run(IMetadataTransaction transaction, RememberedOperation operation)
    {
        var write = QueuedWrites.Decode(operation.Fingerprint.Span) with { IsQueued = true };
        var intent = write.Event is null ? null : write.Event with { Router = Router };
        var outcome = (write with { Event = intent }).Apply(transaction);
        transaction.PutOperation(operation with { Fingerprint = default, Order = Time.UtcTicks, Outcome = outcome });
        return outcome;
    }
}

/// <summary>Returns a queued write's result: <see cref="WriteStatus.Waiting"/> while pending, or null if the id is unknown. Read-only.</summary>
internal sealed record FindWrite : MetadataCommand<WriteOutcome?>
{
    public required ReadOnlyMemory<byte> Id { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override WriteOutcome? Apply(IMetadataTransaction transaction) => transaction.FindOperation(Id)?.Outcome;
}

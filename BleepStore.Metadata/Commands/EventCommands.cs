using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>Removes acknowledged events from the outbox, the queue of undelivered events.</summary>
internal sealed record AcknowledgeEvents : MetadataCommand<bool>
{
    public required ImmutableArray<(long Sequence, int Ordinal)> Events { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        foreach (var (sequence, ordinal) in Events)
        {
            rows.Event(sequence, ordinal);
        }
    }

    /// <inheritdoc/>
    internal override CommandParts<bool>? Split(int rows) =>
        CommandParts.Of<(long, int), bool>(Events, rows, events => this with { Events = events }, _ => true);

    /// <inheritdoc/>
    public override bool Apply(IMetadataTransaction transaction)
    {
        transaction.DeleteEvents(Events);
        return true;
    }
}

/// <summary>Moves events from the outbox to the dead-letter queue and returns the number moved.</summary>
internal sealed record GiveUpEvents : MetadataCommand<int>
{
    public required ImmutableArray<DeadLetter> Letters { get; init; }

    // Allowed on a full disk, because each dead-letter row replaces an outbox row.

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    internal override CommandParts<int>? Split(int rows) =>
        CommandParts.Of<DeadLetter, int>(
            Letters,
            rows / 2,
            letters => this with { Letters = letters },
            counts => counts.Sum()
        );

    /// <inheritdoc/>
    public override int Apply(IMetadataTransaction transaction)
    {
        var moved = 0;
        foreach (var letter in Letters)
        {
            var (sequence, ordinal) = letter.Event.Place;
            if (transaction.FindEvent(sequence, ordinal) is not null)
            {
                transaction.DeleteEvent(sequence, ordinal);
                transaction.PutDeadLetter(letter);
                moved++;
            }
        }

        return moved;
    }
}

/// <summary>
/// Removes events from the dead-letter queue, and either discards them or returns them to their original positions in the outbox. Returns
/// the number of events removed.
/// </summary>
internal sealed record TakeDeadLetters : MetadataCommand<int>
{
    public required ImmutableArray<(long Sequence, int Ordinal)> Letters { get; init; }

    /// <summary>True to requeue the dead letters; false to discard them.</summary>
    public required bool SendsAgain { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    internal override CommandParts<int>? Split(int rows) =>
        CommandParts.Of<(long, int), int>(
            Letters,
            rows / 2,
            letters => this with { Letters = letters },
            counts => counts.Sum()
        );

    /// <inheritdoc/>
    public override int Apply(IMetadataTransaction transaction)
    {
        var taken = 0;
        foreach (var (sequence, ordinal) in Letters)
        {
            if (transaction.FindDeadLetter(sequence, ordinal) is { } letter)
            {
                transaction.DeleteDeadLetter(sequence, ordinal);
                if (SendsAgain)
                {
                    transaction.PutEvent(letter.Event);
                }

                taken++;
            }
        }

        return taken;
    }
}

/// <summary>
/// Queues a new event for each listed object, skipping objects that have been overwritten or deleted. Returns the number of objects
/// replayed.
/// </summary>
internal sealed record TellAgain : MetadataCommand<int>
{
    public required string Bucket { get; init; }

    public required long BucketId { get; init; }

    public required ImmutableArray<(string Key, long Order)> Objects { get; init; }

    /// <summary>The event template. Each event uses its object's modification time, and gets a new sequencer.</summary>
    public required EventIntent Event { get; init; }

    /// <inheritdoc/>
    public override int SizeBytes => 512 * Objects.Length;

    /// <inheritdoc/>
    public override bool IsLarge => Objects.Length >= ManyRows;

    /// <inheritdoc/>
    internal override CommandParts<int>? Split(int rows) =>
        CommandParts.Of<(string, long), int>(
            Objects,
            rows / 2,
            Event,
            (objects, intent) => this with { Objects = objects, Event = intent! },
            counts => counts.Sum()
        );

    /// <inheritdoc/>
    public override int Apply(IMetadataTransaction transaction)
    {
        var replayed = 0;
        if (transaction.FindBucket(Bucket, BucketId) is not { } bucket)
        {
            return replayed;
        }

        foreach (var (key, order) in Objects)
        {
            if (transaction.FindObject(BucketId, key) is { } record && record.Order == order)
            {
                var intent = Event with { Time = record.LastModified };
                transaction.PublishLatest(intent, bucket, record, transaction.NextOrder(Time));
                replayed++;
            }
        }

        return replayed;
    }
}

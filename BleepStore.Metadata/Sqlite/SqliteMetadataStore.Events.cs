using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Sqlite;

/// <summary>The queries for the outbox (events that await delivery) and dead letters (undeliverable events).</summary>
internal sealed partial class SqliteMetadataStore
{
    /// <inheritdoc/>
    public ValueTask<ImmutableArray<OutboxEvent>> ReadOutboxAsync(
        long afterSequence,
        int limit,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (afterSequence, limit),
            static (queries, page) => queries.Events.Read(page.afterSequence, page.limit).ToImmutableArray(),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<OutboxCounters> CountEventsAsync(CancellationToken cancellationToken) =>
        ReadAsync(0, static (queries, _) => queries.Events.Count(), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ImmutableArray<DeadLetter>> ListDeadLettersAsync(
        (long Sequence, int Ordinal)? after,
        int limit,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (after, limit),
            static (queries, page) => queries.Events.ListDeadLetters(page.after, page.limit).ToImmutableArray(),
            cancellationToken
        );
}

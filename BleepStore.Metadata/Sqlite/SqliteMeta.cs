namespace BleepStore.Metadata.Sqlite;

/// <summary>The counters stored in the single row of the meta table.</summary>
/// <param name="Sequence">The sequence number of the last command that changed any rows.</param>
/// <param name="LastOrder">The last unique write timestamp allocated by <see cref="IMetadataTransaction.NextOrder"/>.</param>
/// <param name="LastBucketId">The last bucket id allocated.</param>
internal readonly record struct SqliteMeta(long Sequence, long LastOrder, long LastBucketId)
{
    /// <summary>Events in the outbox.</summary>
    public long Events { get; init; }

    /// <summary>Events in the dead-letter queue.</summary>
    public long DeadLetters { get; init; }
}

namespace BleepStore.Metadata.Commands;

/// <summary>Deletes a batch of expired results, which were stored so that retried requests could return them. Returns true if more may remain.</summary>
internal sealed record ForgetExpiredResults : MetadataCommand<bool>
{
    // Each unit of Limit deletes up to two results: one from a write and one from a completed upload. Each result changes three rows: its
    // record, an index row and an optimistic lock.
    private const int RowsPerResult = 6;

    public int Limit { get; init; } = 250;

    public override bool FreesSpace => true;

    internal override CommandParts<bool>? Split(int rows)
        => Math.Max(1, rows / RowsPerResult) is var limit && limit >= Limit ? null : new CommandParts<bool>([this with { Limit = limit }], results => results[0]);

    public override bool Apply(IMetadataTransaction transaction)
        => transaction.ForgetResults((Time - RetryIdentity.Memory).UtcTicks, Time - CompleteUpload.Memory, Limit) == Limit;
}

using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Sqlite;

/// <summary>The listings that are limited by size.</summary>
internal sealed partial class SqliteMetadataStore : IBatchReader
{
    ValueTask<RecordBatch<BucketRecord>> IBatchReader.ReadBucketsAsync(
        string? ownerId,
        string prefix,
        string? after,
        int limit,
        CancellationToken cancellationToken
    ) =>
        ReadBatchAsync(
            queries => queries.ReadBuckets(ownerId, prefix, after),
            limit,
            RecordSizes.Of,
            cancellationToken
        );

    ValueTask<RecordBatch<CredentialRecord>> IBatchReader.ReadCredentialsAsync(
        string? after,
        int limit,
        CancellationToken cancellationToken
    ) => ReadBatchAsync(queries => queries.ReadCredentials(after), limit, RecordSizes.Of, cancellationToken);

    ValueTask<RecordBatch<IdentityRecord>> IBatchReader.ReadIdentitiesAsync(
        string accountId,
        IdentityKind kind,
        string? after,
        int limit,
        CancellationToken cancellationToken
    ) =>
        ReadBatchAsync(
            queries => queries.Identities.Read(accountId, kind, after),
            limit,
            RecordSizes.Of,
            cancellationToken
        );

    private ValueTask<RecordBatch<T>> ReadBatchAsync<T>(
        Func<SqliteQueries, IEnumerable<T>> read,
        int limit,
        Func<T, long> sizeOf,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (read, limit, sizeOf),
            static (queries, batch) => new RecordBatch<T>(batch.limit, batch.sizeOf).Fill(batch.read(queries)),
            cancellationToken
        );
}

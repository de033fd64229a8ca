using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Sqlite;

/// <summary>The query for store keys, which encrypt the data keys of objects.</summary>
internal sealed partial class SqliteMetadataStore
{
    /// <inheritdoc/>
    public ValueTask<ImmutableArray<StoreKeyRecord>> ListStoreKeysAsync(CancellationToken cancellationToken) =>
        ReadAsync(0, static (queries, _) => queries.ListStoreKeys().ToImmutableArray(), cancellationToken);
}

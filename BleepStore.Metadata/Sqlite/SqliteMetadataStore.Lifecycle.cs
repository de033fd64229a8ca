using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Sqlite;

/// <summary>The query for the saved position of the scan that applies S3 lifecycle rules.</summary>
internal sealed partial class SqliteMetadataStore
{
    /// <inheritdoc/>
    public ValueTask<LifecyclePlace?> FindLifecyclePlaceAsync(CancellationToken cancellationToken) =>
        ReadAsync(0, static (queries, _) => queries.FindLifecyclePlace(), cancellationToken);
}

namespace BleepStore.Metadata.Sqlite;

/// <summary>Queries for store properties.</summary>
public sealed partial class SqliteMetadataStore
{
    /// <inheritdoc/>
    public ValueTask<string?> FindPropertyAsync(string name, CancellationToken cancellationToken)
        => ReadAsync(name, static (queries, key) => queries.FindProperty(key), cancellationToken);
}

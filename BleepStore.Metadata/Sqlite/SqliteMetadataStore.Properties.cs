using System.Collections.Immutable;

namespace BleepStore.Metadata.Sqlite;

/// <summary>The queries for store properties, which are small named values that describe this database.</summary>
internal sealed partial class SqliteMetadataStore
{
    /// <inheritdoc/>
    public ValueTask<string?> FindPropertyAsync(string name, CancellationToken cancellationToken) =>
        ReadAsync(name, static (queries, key) => queries.FindProperty(key), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ImmutableArray<KeyValuePair<string, string>>> ListPropertiesAsync(
        string prefix,
        string? after,
        int limit,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (prefix, after, limit),
            static (queries, page) => queries.ListProperties(page.prefix, page.after, page.limit).ToImmutableArray(),
            cancellationToken
        );
}

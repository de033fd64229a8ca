using BleepStore.Metadata.Engines;

namespace BleepStore.Metadata.Sqlite;

/// <summary>Implements snapshots as long-lived read transactions. Writes continue, but the WAL grows until the snapshot is disposed.</summary>
internal sealed partial class SqliteMetadataStore
{
    private readonly SqliteMetadataStore? _snapshotOf;

    private SqliteMetadataStore(SqliteMetadataStore live)
    {
        _path = live._path;
        _reserve = live._reserve;
        StoreId = live.StoreId;
        _queue = new CommandQueue(limit: 0, bytesLimit: 0);
        _queue.Close(new MetadataUnavailableException("A metadata snapshot is read-only.", outcomeUnknown: false));
        _readers = new SqliteReaders<SqliteQueries>(
            _path,
            static database => new SqliteQueries(database),
            isReadOnly: live._writer is null,
            isSnapshot: true
        );
        _snapshotOf = live;
        live._writer?.CountSnapshots(1);
    }

    internal ILoggedDatabase Logging => new SqliteLogging(_path, _writer, _queue);

    /// <inheritdoc/>
    public bool HasCheapSnapshots => true;

    /// <inheritdoc/>
    public async ValueTask<IMetadataStore> OpenSnapshotAsync(CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(_disposed != 0, this);
        var snapshot = new SqliteMetadataStore(this);
        try
        {
            // Read immediately, because a SQLite transaction sees the database as it was at the time of its first read.
            snapshot._sequenceWhenOpened = await snapshot.ReadAsync(
                0,
                static (queries, _) => queries.Database.QueryInt64("SELECT sequence FROM meta WHERE id = 1"),
                cancellationToken
            );
            return snapshot;
        }
        catch
        {
            await snapshot.DisposeAsync();
            throw;
        }
    }
}

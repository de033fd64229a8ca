using System.Diagnostics.CodeAnalysis;
using BleepStore.Metadata.RecordEncoding;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;
using BleepStore.Metadata.Sqlite;

namespace BleepStore.Cluster.Log;

/// <summary>The prepared statements for one connection to a <see cref="ReplicaFile"/>.</summary>
internal sealed class ReplicaQueries(SqliteDatabase database) : ISqliteQueries
{
    private readonly SqliteStatement _selectApplied = database.Prepare("SELECT position, number, head FROM place");
    private readonly SqliteStatement _saveApplied = database.Prepare(
        "INSERT OR REPLACE INTO place VALUES (1, ?, ?, ?)"
    );

    /// <inheritdoc/>
    public SqliteDatabase Database => database;

    public RowQueries Rows { get; } = new(database);

    /// <summary>Reads the replica's log position.</summary>
    public ReplicaPosition ReadApplied() =>
        _selectApplied.First(static row =>
            RowRecord.HasEpoch(row.Bytes(2))
                ? RowRecord.DecodePosition(row.Bytes(2))
                : new ReplicaPosition(row.Int64(0), row.Int64(1), row.Bytes(2).ToArray())
        ) ?? ReplicaPosition.None;

    /// <summary>
    /// Writes the replica's log position. If <see cref="ReplicaPosition.Epoch"/> is set, the <c>head</c> column holds the whole encoded
    /// position. Otherwise, the position comes from an older release, and the column holds only <see cref="ReplicaPosition.Head"/>.
    /// </summary>
    public void SaveApplied(ReplicaPosition applied) =>
        _saveApplied
            .Bind(applied.Position)
            .Bind(applied.Number)
            .Bind(applied.Epoch == 0 ? applied.Head.Span : RowRecord.Encode(new RecordWriter(), applied))
            .Run();

    /// <summary>Runs a query and reports failures as <see cref="RowStoreException"/>.</summary>
    public static async ValueTask<TResult> ReadAsync<TArgument, TResult>(
        SqliteReaders<ReplicaQueries> readers,
        TArgument argument,
        Func<ReplicaQueries, TArgument, TResult> read,
        Action onCorruption,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await readers.ReadAsync(argument, read, cancellationToken);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            if (e.InnerException is SqliteException { IsCorruption: true })
            {
                onCorruption();
            }

            throw new RowStoreException(
                RowStoreFault.Unavailable,
                $"Failed to read the local metadata replica: {e.Message}",
                e
            );
        }
    }
}

/// <summary>A point-in-time view of a replica file.</summary>
internal sealed class ReplicaSnapshot : IRowReader
{
    private readonly SqliteReaders<ReplicaQueries> _rows;
    private readonly Action _onCorruption;

    private ReplicaSnapshot(SqliteReaders<ReplicaQueries> rows, Action onCorruption, ReplicaPosition applied)
    {
        _rows = rows;
        _onCorruption = onCorruption;
        Applied = applied;
    }

    /// <inheritdoc/>
    public bool IsLocal => true;

    /// <summary>The log position of the snapshot.</summary>
    public ReplicaPosition Applied { get; }

    [SuppressMessage("Reliability", "CA2000", Justification = "The snapshot owns its connection.")]
    public static async ValueTask<ReplicaSnapshot> OpenAsync(
        string path,
        Action onCorruption,
        CancellationToken cancellationToken
    )
    {
        var rows = new SqliteReaders<ReplicaQueries>(
            path,
            static database => new ReplicaQueries(database),
            isReadOnly: false,
            isSnapshot: true
        );
        try
        {
            // The first query starts the read transaction, so all later queries see the same state.
            return new ReplicaSnapshot(
                rows,
                onCorruption,
                await ReplicaQueries.ReadAsync(
                    rows,
                    argument: 0,
                    static (rows, _) => rows.ReadApplied(),
                    onCorruption,
                    cancellationToken
                )
            );
        }
        catch
        {
            rows.Dispose();
            throw;
        }
    }

    /// <inheritdoc/>
    public ValueTask<HeadRow?> ReadHeadAsync(CancellationToken cancellationToken) =>
        ValueTask.FromResult<HeadRow?>(new HeadRow(Applied.Position, Applied.Head));

    /// <inheritdoc/>
    public ValueTask<IReadOnlyList<FoundRow>> ReadAsync(
        IReadOnlyList<RowKey> keys,
        bool withCompanions,
        CancellationToken cancellationToken
    ) =>
        ReplicaQueries.ReadAsync(
            _rows,
            keys,
            static (rows, keys) => rows.Rows.Find(keys),
            _onCorruption,
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<RowPage> ScanAsync(RowKey from, RowKey to, int limit, CancellationToken cancellationToken) =>
        ReplicaQueries.ReadAsync(
            _rows,
            (from, to, limit),
            static (rows, range) => rows.Rows.Scan(range.from, range.to, range.limit),
            _onCorruption,
            cancellationToken
        );

    /// <summary>Verifies every page in use. The snapshot has a new connection, so no page comes from a cache.</summary>
    public async ValueTask VerifyAsync(CancellationToken cancellationToken) =>
        await ReplicaQueries.ReadAsync(
            _rows,
            cancellationToken,
            static (rows, token) => rows.Database.Verify("PRAGMA integrity_check(1)", token),
            _onCorruption,
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _rows.Dispose();
        return ValueTask.CompletedTask;
    }
}

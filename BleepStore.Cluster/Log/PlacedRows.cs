using System.Diagnostics.CodeAnalysis;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Sqlite;

namespace BleepStore.Cluster.Log;

/// <summary>The prepared statements for one connection to a <see cref="RowFile"/>.</summary>
internal sealed class PlacedRows(SqliteDatabase database) : ISqliteQueries
{
    private readonly SqliteStatement _place = database.Prepare("SELECT position, number, head FROM place");

    /// <inheritdoc/>
    public SqliteDatabase Database => database;

    public RowQueries Rows { get; } = new(database);

    /// <summary>Reads the replica's log position.</summary>
    public LogPlace FindPlace() => _place.First(static row => new LogPlace(row.Int64(0), row.Int64(1), row.Bytes(2).ToArray())) ?? LogPlace.None;

    /// <summary>Runs a query and reports failures as <see cref="RowStoreException"/>.</summary>
    public static async ValueTask<TResult> ReadAsync<TArgument, TResult>(
        SqliteReaders<PlacedRows> readers, TArgument argument, Func<PlacedRows, TArgument, TResult> read, CancellationToken cancellationToken)
    {
        try
        {
            return await readers.ReadAsync(argument, read, cancellationToken);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            throw new RowStoreException(RowStoreFault.Unavailable, $"Failed to read the local metadata replica: {e.Message}", e);
        }
    }
}

/// <summary>A point-in-time view of a replica file.</summary>
internal sealed class RowSnapshot : IRowReader
{
    private readonly SqliteReaders<PlacedRows> _rows;

    private RowSnapshot(SqliteReaders<PlacedRows> rows, LogPlace place) => (_rows, Place) = (rows, place);

    /// <inheritdoc/>
    public bool IsNear => true;

    /// <summary>The log position of the snapshot.</summary>
    public LogPlace Place { get; }

    [SuppressMessage("Reliability", "CA2000", Justification = "The snapshot owns its connection.")]
    public static async ValueTask<RowSnapshot> OpenAsync(string path, CancellationToken cancellationToken)
    {
        var rows = new SqliteReaders<PlacedRows>(path, static database => new PlacedRows(database), isReadOnly: false, isFrozen: true);
        try
        {
            // The first query pins the snapshot for all later queries.
            return new RowSnapshot(rows, await PlacedRows.ReadAsync(rows, argument: 0, static (rows, _) => rows.FindPlace(), cancellationToken));
        }
        catch
        {
            rows.Dispose();
            throw;
        }
    }

    /// <inheritdoc/>
    public ValueTask<HeadRow?> ReadHeadAsync(CancellationToken cancellationToken) => ValueTask.FromResult<HeadRow?>(new HeadRow(Place.Position, Place.Head));

    /// <inheritdoc/>
    public ValueTask<IReadOnlyList<FoundRow>> ReadAsync(IReadOnlyList<RowKey> keys, bool withCompanions, CancellationToken cancellationToken)
        => PlacedRows.ReadAsync(_rows, keys, static (rows, keys) => rows.Rows.Find(keys), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<RowPage> ScanAsync(RowKey from, RowKey to, int limit, CancellationToken cancellationToken)
        => PlacedRows.ReadAsync(_rows, (from, to, limit), static (rows, range) => rows.Rows.Scan(range.from, range.to, range.limit), cancellationToken);

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _rows.Dispose();
        return ValueTask.CompletedTask;
    }
}

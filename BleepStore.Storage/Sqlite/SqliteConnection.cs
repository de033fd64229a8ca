using BleepStore.Storage.FileSystem;
using SQLitePCL;

namespace BleepStore.Storage.Sqlite;

/// <summary>A connection to the blob database with a prepared statement cache. Not thread-safe.</summary>
internal sealed class SqliteConnection : IDisposable
{
    private readonly sqlite3 _handle;
    private readonly Dictionary<string, sqlite3_stmt> _statements = new(StringComparer.Ordinal);

    private SqliteConnection(sqlite3 handle)
    {
        _handle = handle;
    }

    /// <summary>Opens the database, creating it if needed.</summary>
    /// <param name="settings">The PRAGMA statements to run on the connection.</param>
    public static SqliteConnection Open(string path, string settings)
    {
        RequireLibrary();
        var code = raw.sqlite3_open_v2(path, out var handle, raw.SQLITE_OPEN_READWRITE | raw.SQLITE_OPEN_CREATE | raw.SQLITE_OPEN_NOMUTEX, null);
        var connection = new SqliteConnection(handle);
        try
        {
            connection.Check(code);
            connection.Check(raw.sqlite3_extended_result_codes(handle, 1));
            connection.Check(raw.sqlite3_busy_timeout(handle, 10_000));
            connection.Check(raw.sqlite3_exec(handle, settings));
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>Runs an action in a transaction and rolls back if it throws.</summary>
    public void InTransaction(Action work)
    {
        Run("BEGIN IMMEDIATE");
        try
        {
            work();
            Run("COMMIT");
        }
        catch
        {
            // SQLite rolls back automatically after some errors.
            if (raw.sqlite3_get_autocommit(_handle) == 0)
            {
                Run("ROLLBACK");
            }

            throw;
        }
    }

    /// <summary>Executes a statement and returns the number of rows changed.</summary>
    public int Run(string sql, params ReadOnlySpan<SqliteValue> values)
    {
        _ = First(sql, static _ => 0, values);
        return raw.sqlite3_changes(_handle);
    }

    /// <summary>Returns the first row, or the default value if there is none.</summary>
    public T? First<T>(string sql, Func<SqliteRow, T> read, params ReadOnlySpan<SqliteValue> values)
    {
        var statement = Bind(sql, values);
        try
        {
            return Step(statement) ? read(new SqliteRow(statement)) : default;
        }
        finally
        {
            raw.sqlite3_reset(statement);
        }
    }

    public List<T> All<T>(string sql, Func<SqliteRow, T> read, params ReadOnlySpan<SqliteValue> values)
    {
        var statement = Bind(sql, values);
        try
        {
            var rows = new List<T>();
            while (Step(statement))
            {
                rows.Add(read(new SqliteRow(statement)));
            }

            return rows;
        }
        finally
        {
            raw.sqlite3_reset(statement);
        }
    }

    public void Dispose()
    {
        foreach (var statement in _statements.Values)
        {
            statement.Dispose();
        }

        _handle.Dispose();
    }

    // The SQLite metadata engine opens first and may have already selected the native library.
    private static void RequireLibrary()
    {
        try
        {
            _ = raw.GetNativeLibraryName();
        }
        catch (Exception)
        {
            raw.SetProvider(new SQLite3Provider_e_sqlite3());
        }
    }

    private sqlite3_stmt Bind(string sql, ReadOnlySpan<SqliteValue> values)
    {
        if (!_statements.TryGetValue(sql, out var statement))
        {
            Check(raw.sqlite3_prepare_v2(_handle, sql, out statement));
            _statements[sql] = statement;
        }

        for (var index = 0; index < values.Length; index++)
        {
            var value = values[index];
            Check(value.Text is { } text ? raw.sqlite3_bind_text(statement, index + 1, text)
                : value.Bytes is { } bytes ? raw.sqlite3_bind_blob(statement, index + 1, bytes.Span)
                : raw.sqlite3_bind_int64(statement, index + 1, value.Number));
        }

        return statement;
    }

    private bool Step(sqlite3_stmt statement) => raw.sqlite3_step(statement) switch
    {
        raw.SQLITE_ROW => true,
        raw.SQLITE_DONE => false,
        var code => throw Error(code),
    };

    private void Check(int code)
    {
        if (code != raw.SQLITE_OK)
        {
            throw Error(code);
        }
    }

    private SqliteStorageException Error(int code)
    {
        var error = new SqliteStorageException(code, raw.sqlite3_errmsg(_handle).utf8_to_string());
        if (code is raw.SQLITE_IOERR_FSYNC or raw.SQLITE_IOERR_DIR_FSYNC)
        {
            ProcessFatalErrors.Instance.End(new DurabilityLostException("the blob database", error));
        }

        return error;
    }
}

/// <summary>A statement parameter: an integer, text or blob.</summary>
internal readonly record struct SqliteValue(long Number, string? Text = null, ReadOnlyMemory<byte>? Bytes = null)
{
    public static implicit operator SqliteValue(long value) => new(value);

    public static implicit operator SqliteValue(string value) => new(0, value);

    public static implicit operator SqliteValue(ReadOnlyMemory<byte> value) => new(0, null, value);
}

/// <summary>The current row of a statement.</summary>
internal readonly struct SqliteRow(sqlite3_stmt statement)
{
    public long Number(int column) => raw.sqlite3_column_int64(statement, column);

    public string Text(int column) => raw.sqlite3_column_text(statement, column).utf8_to_string();

    /// <summary>Valid until the next step.</summary>
    public ReadOnlySpan<byte> Bytes(int column) => raw.sqlite3_column_blob(statement, column);
}

/// <summary>Thrown when a SQLite call fails.</summary>
/// <param name="code">The extended result code.</param>
internal sealed class SqliteStorageException(int code, string message) : IOException($"SQLite error {code}: {message}")
{
    public bool IsFull { get; } = code is raw.SQLITE_FULL or raw.SQLITE_IOERR_SHMSIZE;
}

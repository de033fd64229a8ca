using System.Buffers;
using System.Text;
using SQLitePCL;

namespace BleepStore.Common;

/// <summary>A prepared statement: bind its parameters in order, then run or step it, then reset it.</summary>
internal sealed class SqliteStatement(SqliteDatabase database, string sql) : IDisposable
{
    private sqlite3_stmt? _handle;
    private int _bound;

    public SqliteStatement Bind(long value)
    {
        database.Check(raw.sqlite3_bind_int64(Handle, ++_bound, value));
        return this;
    }

    public SqliteStatement Bind(string? value)
    {
        if (value is null)
        {
            database.Check(raw.sqlite3_bind_null(Handle, ++_bound));
            return this;
        }

        if (value.Length == 0)
        {
            // An empty span has a null pointer, which SQLite would bind as NULL.
            database.Check(raw.sqlite3_bind_text(Handle, ++_bound, ""));
            return this;
        }

        // Replacing invalid characters could make two distinct keys equal.
        var rented = ArrayPool<byte>.Shared.Rent(StrictText.Utf8.GetMaxByteCount(value.Length));
        var bytes = rented.AsSpan(0, StrictText.Utf8.GetBytes(value, rented));
        database.Check(raw.sqlite3_bind_text(Handle, ++_bound, bytes));
        ArrayPool<byte>.Shared.Return(rented);
        return this;
    }

    public SqliteStatement Bind(ReadOnlySpan<byte> value)
    {
        database.Check(
            value.IsEmpty
                ? raw.sqlite3_bind_zeroblob(Handle, ++_bound, 0)
                : raw.sqlite3_bind_blob(Handle, ++_bound, value)
        );
        return this;
    }

    /// <summary>Runs the statement to completion and resets it.</summary>
    public void Run()
    {
        try
        {
            while (Step()) { }
        }
        finally
        {
            Reset();
        }
    }

    /// <summary>Moves to the next row. Returns false if there are no more rows.</summary>
    public bool Step()
    {
        var code = raw.sqlite3_step(Handle);
        return code switch
        {
            raw.SQLITE_ROW => true,
            raw.SQLITE_DONE => false,
            _ => throw database.Error(code),
        };
    }

    /// <summary>Reads the first row, or returns the default value if there is none, and resets the statement.</summary>
    public T? First<T>(Func<SqliteStatement, T> read)
    {
        try
        {
            return Step() ? read(this) : default;
        }
        finally
        {
            Reset();
        }
    }

    /// <summary>Reads up to <paramref name="limit"/> rows and resets the statement.</summary>
    public List<T> All<T>(int limit, Func<SqliteStatement, T> read)
    {
        var rows = new List<T>();
        try
        {
            while (rows.Count < limit && Step())
            {
                rows.Add(read(this));
            }
        }
        finally
        {
            Reset();
        }

        return rows;
    }

    /// <summary>
    /// Steps through the result as the sequence is enumerated, and resets the statement when the enumerator is disposed. Each item is this statement,
    /// positioned on a row. Enumerate the sequence exactly once.
    /// </summary>
    public IEnumerable<SqliteStatement> Rows()
    {
        try
        {
            while (Step())
            {
                yield return this;
            }
        }
        finally
        {
            Reset();
        }
    }

    /// <summary>Prepares the statement for reuse. The result code is ignored because it repeats the error that a failed step has already thrown.</summary>
    public void Reset()
    {
        _bound = 0;
        if (_handle is not null)
        {
            raw.sqlite3_reset(_handle);
        }
    }

    public long Int64(int column) => raw.sqlite3_column_int64(Handle, column);

    public int Int32(int column) => raw.sqlite3_column_int(Handle, column);

    public bool IsNull(int column) => raw.sqlite3_column_type(Handle, column) == raw.SQLITE_NULL;

    /// <summary>Returns the bytes of a BLOB or TEXT column. They are valid until the next <see cref="Step"/>.</summary>
    public ReadOnlySpan<byte> Bytes(int column) => raw.sqlite3_column_blob(Handle, column);

    public string Text(int column) => Encoding.UTF8.GetString(Bytes(column));

    public void Dispose() => _handle?.Dispose();

    private sqlite3_stmt Handle => _handle ?? Compile();

    private sqlite3_stmt Compile()
    {
        database.Check(raw.sqlite3_prepare_v2(database.Handle, sql, out var handle));
        return _handle = handle;
    }
}

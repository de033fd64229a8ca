using System.Buffers;
using System.Buffers.Binary;
using BleepStore.Metadata.Listing;
using SQLitePCL;

namespace BleepStore.Metadata.Sqlite;

/// <summary>Converts between metadata types and SQLite values and errors.</summary>
internal static class SqliteExtensions
{
    /// <summary>Binds a blob ID as 16 big-endian bytes, so that rows sort by ID.</summary>
    public static SqliteStatement BindId(this SqliteStatement statement, UInt128 blobId)
    {
        Span<byte> bytes = stackalloc byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, blobId);
        return statement.Bind(bytes);
    }

    /// <summary>Binds an object key as UTF-8 bytes.</summary>
    public static SqliteStatement BindKey(this SqliteStatement statement, string key) =>
        statement.BindKey(KeyBound.At(key));

    /// <summary>
    /// Binds the smallest byte string that satisfies a lower bound on object keys. For example, the bound "after a" becomes "a" followed by
    /// a zero byte.
    /// </summary>
    public static SqliteStatement BindKey(this SqliteStatement statement, KeyBound bound)
    {
        var rented = ArrayPool<byte>.Shared.Rent(StrictText.Utf8.GetMaxByteCount(bound.Key.Length) + 1);
        var length = StrictText.Utf8.GetBytes(bound.Key, rented);
        if (bound.Kind == KeyBoundKind.After)
        {
            rented[length++] = 0;
        }
        else if (bound.Kind == KeyBoundKind.PastPrefix)
        {
            // UTF-8 never contains 0xFF, so incrementing the last byte cannot overflow.
            rented[length - 1]++;
        }

        statement.Bind(rented.AsSpan(0, length));
        ArrayPool<byte>.Shared.Return(rented);
        return statement;
    }

    public static UInt128 BlobId(this SqliteStatement row, int column) =>
        row.Bytes(column) is { Length: 16 } id
            ? BinaryPrimitives.ReadUInt128BigEndian(id)
            : throw new MetadataFormatException("A metadata row is corrupt: its blob ID is invalid.");

    /// <summary>Runs <c>PRAGMA quick_check</c> or <c>PRAGMA integrity_check</c>. Returns true or throws.</summary>
    /// <exception cref="SqliteException">The database is corrupt.</exception>
    public static bool Verify(
        this SqliteDatabase database,
        string pragma,
        CancellationToken cancellationToken = default
    )
    {
        using var interrupt = cancellationToken.Register(() => raw.sqlite3_interrupt(database.Handle));
        using var statement = new SqliteStatement(database, pragma);
        var result = statement.First(static row => row.Text(0)) ?? "no result";
        return result == "ok" ? true : throw new SqliteException(raw.SQLITE_CORRUPT, result);
    }

    /// <summary>
    /// Converts a SQLite error to a public exception type. The exception tells the caller that the operation was not applied.
    /// </summary>
    public static Exception ToPublic(this SqliteException error) =>
        error.IsFull
            ? new MetadataFullException("The metadata disk is full.", error)
            : new MetadataUnavailableException(
                error.IsCorruption
                    ? $"The metadata database is corrupt ({error.Message})."
                    : $"The metadata could not be read or written ({error.Message}).",
                outcomeUnknown: false,
                error
            );
}

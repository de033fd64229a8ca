using BleepStore.Metadata.RecordEncoding;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Sqlite;

namespace BleepStore.Cluster.Log;

/// <summary>Identifies the last commit applied to a replica.</summary>
/// <param name="Position">The commit's log position, or 0 if there is none.</param>
/// <param name="Number">The consecutive commit number.</param>
/// <param name="Head">The head (the row of store-wide state that every commit rewrites) as of this commit.</param>
internal sealed record ReplicaPosition(long Position, long Number, ReadOnlyMemory<byte> Head)
{
    /// <summary>The state before the first commit.</summary>
    public static readonly ReplicaPosition None = new(0, 0, default);
}

/// <summary>Encodes row changes for the commit log and for snapshot transfers.</summary>
internal static class RowRecord
{
    private const int Head = 1;
    private const int Value = 2;

    // The key for the preceding value field. A missing value field means an empty value.
    private const int PutKey = 3;
    private const int DeletedKey = 4;
    private const int Position = 5;
    private const int Number = 6;
    private const int Placeholder = 7;

    /// <summary>Encodes a commit.</summary>
    public static byte[] Encode(RecordWriter writer, ReadOnlySpan<byte> head, IEnumerable<KeyValuePair<RowKey, RowChange>> changes)
    {
        writer.Begin();
        writer.Bytes(Head, head);
        foreach (var (key, change) in changes)
        {
            if (change.Value is { } value)
            {
                writer.Bytes(Value, value.Span);
                writer.Bytes(PutKey, key.Bytes);
            }
            else
            {
                writer.Bytes(DeletedKey, key.Bytes);
            }
        }

        return writer.Written.ToArray();
    }

    /// <summary>
    /// Encodes a placeholder commit, which starts a log for existing metadata. It contains no rows, so a replica must get them from a
    /// snapshot.
    /// </summary>
    public static byte[] EncodePlaceholder(RecordWriter writer, ReadOnlySpan<byte> head)
    {
        writer.Begin();
        writer.Bytes(Head, head);
        writer.Flag(Placeholder, value: true);
        return writer.Written.ToArray();
    }

    /// <summary>Encodes a page of snapshot rows.</summary>
    public static ReadOnlySpan<byte> Encode(RecordWriter writer, IEnumerable<StoredRow> rows)
    {
        writer.Begin();
        foreach (var row in rows)
        {
            writer.Bytes(Value, row.Value.Span);
            writer.Bytes(PutKey, row.Key.Bytes);
        }

        return writer.Written;
    }

    /// <summary>Encodes a replica's log position.</summary>
    public static ReadOnlySpan<byte> Encode(RecordWriter writer, ReplicaPosition applied)
    {
        writer.Begin();
        writer.Bytes(Head, applied.Head.Span);
        writer.Number(Position, applied.Position);
        writer.Number(Number, applied.Number);
        return writer.Written;
    }

    public static ReplicaPosition DecodePosition(ReadOnlySpan<byte> record)
    {
        var applied = ReplicaPosition.None;
        var reader = RecordReader.Open(record);
        while (reader.Next(out var field))
        {
            switch (field)
            {
                case Head: applied = applied with { Head = reader.Bytes().ToArray() }; break;
                case Position: applied = applied with { Position = reader.Number() }; break;
                case Number: applied = applied with { Number = reader.Number() }; break;
            }
        }

        return applied;
    }

    /// <summary>Returns true for a record written by <see cref="EncodePlaceholder"/>.</summary>
    public static bool IsPlaceholder(ReadOnlySpan<byte> record)
    {
        var reader = RecordReader.Open(record);
        while (reader.Next(out var field))
        {
            if (field == Placeholder)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns the head stored in a commit.</summary>
    public static ReadOnlySpan<byte> HeadOf(ReadOnlySpan<byte> record)
    {
        var reader = RecordReader.Open(record);
        return reader.Next(out var field) && field == Head ? reader.Bytes() : [];
    }

    /// <summary>Merges a record's changes into earlier ones. The later change to a key wins.</summary>
    /// <exception cref="LogCompactedException">The record is a placeholder, so the replica needs a snapshot.</exception>
    public static void Merge(ReadOnlyMemory<byte> record, Dictionary<RowKey, ReadOnlyMemory<byte>?> changes)
    {
        var value = ReadOnlyMemory<byte>.Empty;
        var reader = RecordReader.Open(record.Span);
        while (reader.Next(out var field))
        {
            switch (field)
            {
                case Value:
                    _ = record.Span.Overlaps(reader.Bytes(), out var offset);
                    value = record.Slice(offset, reader.Bytes().Length);
                    break;
                case PutKey:
                    changes[new RowKey(reader.Bytes().ToArray())] = value;
                    value = ReadOnlyMemory<byte>.Empty;
                    break;
                case Placeholder:
                    throw new LogCompactedException();
                case DeletedKey:
                    changes[new RowKey(reader.Bytes().ToArray())] = null;
                    break;
            }
        }
    }

    /// <summary>Inserts a page of snapshot rows.</summary>
    public static void Put(ReadOnlySpan<byte> record, RowQueries rows)
    {
        ReadOnlySpan<byte> value = [];
        var reader = RecordReader.Open(record);
        while (reader.Next(out var field))
        {
            if (field == Value)
            {
                value = reader.Bytes();
            }
            else if (field == PutKey)
            {
                rows.Put(reader.Bytes(), value);
                value = [];
            }
        }
    }
}

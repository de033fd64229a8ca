using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;

namespace BleepStore.Cluster.Log;

/// <summary>
/// Caches the object records and inline bodies that were recently read from a <see cref="ReplicaFile"/>, so that a repeated small GET needs
/// no SQLite query. A cached row always equals the row in the file. The cache is cleared when it is full. Thread-safe, with one writer.
/// </summary>
internal sealed class HotRows
{
    public const long MaxBytes = 8 << 20;
    private const int MaxRowBytes = 16 << 10;
    private const int OverheadBytes = 128;

    private readonly Lock _gate = new();
    private readonly Dictionary<RowKey, ReadOnlyMemory<byte>> _rows = [];
    private long _bytes;

    // Odd while the file is being written.
    private long _version;

    /// <summary>Returns the rows if all of them are cached, otherwise null.</summary>
    /// <param name="version">The value to pass to <see cref="Add"/> after reading the rows from the file.</param>
    public FoundRow[]? Find(IReadOnlyList<RowKey> keys, out long version)
    {
        FoundRow[]? found = null;
        lock (_gate)
        {
            version = _version;
            for (var i = 0; i < keys.Count; i++)
            {
                if (!_rows.TryGetValue(keys[i], out var value))
                {
                    return null;
                }

                (found ??= new FoundRow[keys.Count])[i] = new FoundRow(value);
            }
        }

        return found;
    }

    /// <summary>Caches rows, unless the file may have changed since <see cref="Find"/> returned the version.</summary>
    public void Add(IReadOnlyList<RowKey> keys, IReadOnlyList<FoundRow> rows, long version)
    {
        lock (_gate)
        {
            for (var i = 0; i < keys.Count && version == _version && long.IsEvenInteger(version); i++)
            {
                if (keys[i].Bytes is [(byte)RowKind.Object or (byte)RowKind.InlineBody, ..] && rows[i].Value is { Length: <= MaxRowBytes } value)
                {
                    if (_bytes + SizeOf(keys[i], value) > MaxBytes)
                    {
                        _rows.Clear();
                        _bytes = 0;
                    }

                    _bytes += _rows.TryAdd(keys[i], value) ? SizeOf(keys[i], value) : 0;
                }
            }
        }
    }

    /// <summary>Drops the rows that a write will change, and stops caching until <see cref="EndWrite"/>.</summary>
    public void BeginWrite(IEnumerable<RowKey> keys)
    {
        lock (_gate)
        {
            _version |= 1;
            foreach (var key in keys)
            {
                _bytes -= _rows.Remove(key, out var value) ? SizeOf(key, value) : 0;
            }
        }
    }

    public void EndWrite()
    {
        lock (_gate)
        {
            _version = (_version | 1) + 1;
        }
    }

    private static long SizeOf(RowKey key, ReadOnlyMemory<byte> value) => key.Bytes.Length + value.Length + OverheadBytes;
}

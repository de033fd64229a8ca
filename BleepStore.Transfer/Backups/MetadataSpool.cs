using BleepStore.Common;
using BleepStore.Transfer.Backups.Targets;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// A read-only view of a target that keeps metadata files in a temporary file, because a full restore reads each of them three times.
/// These files also hold the smallest objects. The caller disposes the target.
/// </summary>
internal sealed class MetadataSpool : IBackupTarget
{
    private const long MaxBytes = 1L << 30;

    private readonly Lock _lock = new();
    private readonly SqliteDatabase _database = SqliteDatabase.Open("", TimeSpan.Zero);
    private readonly IBackupTarget _target;
    private readonly SqliteStatement _insert;
    private readonly SqliteStatement _select;
    private long _bytes;
    private bool _hasFailed;

    public MetadataSpool(IBackupTarget target)
    {
        _target = target;
        _database.Execute("PRAGMA journal_mode = OFF; CREATE TABLE reads (request PRIMARY KEY, content);");
        _insert = _database.Prepare("INSERT OR IGNORE INTO reads VALUES (?, ?)");
        _select = _database.Prepare("SELECT content FROM reads WHERE request = ?");
    }

    public string Name => _target.Name;

    public TransferLine Line => _target.Line;

    public TargetKey? Key => _target.Key;

    public async ValueTask<int?> ReadAsync(
        string name,
        long offset,
        Memory<byte> buffer,
        CancellationToken cancellationToken
    )
    {
        var isMetadata = name.StartsWith(BackupLayout.Metadata, StringComparison.Ordinal);
        var request = $"{name} {offset} {buffer.Length}";
        byte[]? spooled = null;
        Use(() => spooled = _select.Bind(request).First(row => row.Bytes(0).ToArray()));
        if (spooled is not null)
        {
            spooled.CopyTo(buffer);
            return spooled.Length;
        }

        var read = await _target.ReadAsync(name, offset, buffer, cancellationToken);
        if (!isMetadata || read is not { } count)
        {
            return read;
        }

        var spooledBytes = Interlocked.Add(ref _bytes, count);
        if (spooledBytes <= MaxBytes)
        {
            Use(() => _insert.Bind(request).Bind(buffer.Span[..count]).Run());
        }

        return read;
    }

    public IAsyncEnumerable<BackupFile> ListAsync(string folder, CancellationToken cancellationToken) =>
        _target.ListAsync(folder, cancellationToken);

    public ValueTask WriteAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken) =>
        throw ReadOnly();

    public ValueTask DeleteAsync(string name, CancellationToken cancellationToken) => throw ReadOnly();

    public ValueTask DisposeAsync()
    {
        _database.Dispose();
        return ValueTask.CompletedTask;
    }

    private BackupTargetException ReadOnly() => new($"A restore does not change {Name}.");

    private void Use(Action statement)
    {
        lock (_lock)
        {
            try
            {
                if (!_hasFailed)
                {
                    statement();
                }
            }
            catch (SqliteException)
            {
                // The restore's indexes need the temporary space more.
                _hasFailed = true;
                _database.Dispose();
            }
        }
    }
}

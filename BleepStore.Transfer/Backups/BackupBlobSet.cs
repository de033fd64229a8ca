using BleepStore.Common;
using BleepStore.Metadata.Sqlite;
using BleepStore.Storage;

namespace BleepStore.Transfer.Backups;

/// <summary>A thread-safe set of blobs that spills to a temporary SQLite database.</summary>
internal sealed class BackupBlobSet : IDisposable
{
    private readonly Lock _lock = new();
    private readonly SqliteDatabase _database = SqliteDatabase.Open("", TimeSpan.Zero);
    private readonly SqliteStatement _insert;
    private readonly SqliteStatement _select;
    private readonly SqliteStatement _delete;

    public BackupBlobSet()
    {
        _database.Execute("""
            PRAGMA journal_mode = OFF; PRAGMA cache_size = -16384;
            CREATE TABLE blobs (key, length, md5, id, PRIMARY KEY (key, length, md5)) WITHOUT ROWID;
            BEGIN;
            """);
        _insert = _database.Prepare("INSERT OR IGNORE INTO blobs VALUES (?, ?, ?, ?)");
        _select = _database.Prepare("SELECT id, length, md5 FROM blobs WHERE key = ?");
        _delete = _database.Prepare("DELETE FROM blobs WHERE key = ? AND length = ? AND md5 = ?");
    }

    public void Add(BackupBlob blob)
    {
        lock (_lock)
        {
            _insert.BindId(blob.Key).Bind(blob.Length).Bind(blob.Md5).BindId(blob.Id.Value).Run();
        }
    }

    public void Remove(BackupBlob blob)
    {
        lock (_lock)
        {
            _delete.BindId(blob.Key).Bind(blob.Length).Bind(blob.Md5).Run();
        }
    }

    public bool Contains(BackupBlob blob) => Find(blob.Key).Contains(blob);

    /// <summary>Returns the blobs with the given <see cref="BackupBlob.Key"/>. Blobs can share a key only in snapshot format 1.</summary>
    public List<BackupBlob> Find(UInt128 key)
    {
        lock (_lock)
        {
            return _select.BindId(key).All(int.MaxValue, row => new BackupBlob(key, new BlobId(row.BlobId(0)), row.Int64(1), row.Text(2)));
        }
    }

    public void Dispose() => _database.Dispose();
}

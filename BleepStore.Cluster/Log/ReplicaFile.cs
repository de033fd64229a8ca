using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using BleepStore.Metadata;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;
using BleepStore.Metadata.Sqlite;
using SQLitePCL;

namespace BleepStore.Cluster.Log;

/// <summary>
/// The SQLite file that holds a node's metadata replica. Commits are applied without fsync because they are durable in the cluster's commit
/// log. <see cref="Sync"/> flushes the file and returns the log position that is durable on disk. This node does not need the log entries
/// before that position. After a crash, the file holds a consistent earlier state. Only one thread may write.
/// </summary>
internal sealed class ReplicaFile : IRowReader
{
    // Format 2 adds page checksums.
    private const int Format = 2;
    private const string CorruptSuffix = ".corrupt";
    private const string Schema =
        "CREATE TABLE place (id INTEGER PRIMARY KEY, position INTEGER NOT NULL, number INTEGER NOT NULL, head BLOB NOT NULL);"
        + RowQueries.Schema;
    private const string Settings =
        "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA wal_autocheckpoint = 0; "
        + "PRAGMA cache_size = -16384; PRAGMA journal_size_limit = 67108864; PRAGMA secure_delete = ON;";

    // Sync in small increments to avoid stalling other disk I/O.
    private const int BytesPerSync = 4 << 20;

    // 64 MB of WAL.
    private const int MaxWalPages = 16384;
    private static readonly TimeSpan BusyTimeout = TimeSpan.FromSeconds(5);

    private readonly Action _onCorruption;
    private readonly Action _markCorrupt;
    private readonly SqliteDatabase _writer;
    private readonly SqliteDatabase _checkpointer;
    private readonly ReplicaQueries _rows;
    private readonly SqliteReaders<ReplicaQueries> _readers;
    private readonly HotRows _hot = new();
    private volatile bool _isCorrupt;
    private volatile bool _isWalLarge;
    private long _unsynced;
    private bool _isDirectorySynced;

    private ReplicaFile(string path, SqliteDatabase writer, Action onCorruption)
    {
        Path = path;
        _writer = writer;
        _onCorruption = onCorruption;
        _markCorrupt = MarkCorrupt;
        var format = writer.QueryInt64("PRAGMA user_version");
        if (format > Format)
        {
            throw new MetadataFormatException(
                $"{path} has format {format}, written by a newer release. This release supports formats up to {Format}."
            );
        }

        _rows = new ReplicaQueries(writer);
        Applied = _rows.ReadApplied();
        _checkpointer = SqliteDatabase.Open(path, TimeSpan.Zero);
        _checkpointer.Execute("PRAGMA synchronous = NORMAL");
        _readers = new SqliteReaders<ReplicaQueries>(
            path,
            static database => new ReplicaQueries(database),
            isReadOnly: false
        );
    }

    /// <summary>The start of the key range that contains all rows.</summary>
    public static RowKey FirstKey { get; } = new([0]);

    /// <summary>The exclusive end of the key range that contains all rows.</summary>
    public static RowKey EndKey { get; } = new([byte.MaxValue]);

    public string Path { get; }

    /// <summary>The last commit applied.</summary>
    public ReplicaPosition Applied { get; private set; }

    /// <summary>True once any access has found a corrupt page. The file must then be replaced.</summary>
    public bool IsCorrupt => _isCorrupt;

    public long Bytes => new FileInfo(Path).Length;

    /// <inheritdoc/>
    public bool IsLocal => true;

    /// <summary>Opens or creates the file.</summary>
    /// <param name="onCorruption">Called when corruption is detected.</param>
    [SuppressMessage("Reliability", "CA2000", Justification = "The file owns the connection.")]
    public static ReplicaFile Open(string path, Action onCorruption)
    {
        var isNew = !File.Exists(path);
        var writer = SqliteDatabase.Open(path, BusyTimeout);
        try
        {
            if (isNew || writer.QueryInt64("SELECT count(*) FROM sqlite_schema") == 0)
            {
                File.Delete(path + CorruptSuffix);
                ChecksumVfs.Enable(writer);
                writer.Execute(
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"BEGIN; {Schema} PRAGMA user_version = {Format}; COMMIT;"
                    )
                );
            }

            writer.Execute(Settings);
            return new ReplicaFile(path, writer, onCorruption);
        }
        catch
        {
            writer.Dispose();
            throw;
        }
    }

    /// <summary>Adds checksums to a closed file that has none. Returns null on success, and otherwise the reason for the failure.</summary>
    /// <exception cref="SqliteException">The file is corrupt.</exception>
    public static string? Upgrade(string path)
    {
        using (var database = SqliteDatabase.Open(path, BusyTimeout))
        {
            if (ChecksumVfs.IsEnabled(database) || database.QueryInt64("PRAGMA user_version") is 0 or > Format)
            {
                return null;
            }

            // Verify the file first, because checksums computed over corrupt pages would make those pages look intact. Every key is stored
            // in both the table and its index, so the integrity check finds a corrupt key by comparing the two copies.
            database.Verify("PRAGMA integrity_check(1)");
            database.Execute(string.Create(CultureInfo.InvariantCulture, $"PRAGMA user_version = {Format}"));
        }

        return ChecksumMigration.Run(path);
    }

    /// <summary>Returns true if this or an earlier process has found the file to be corrupt.</summary>
    public static bool IsMarkedCorrupt(string path) => File.Exists(path + CorruptSuffix);

    /// <summary>
    /// Returns true if applying the WAL would move a closed file back to an older commit. The WAL may be left from the first pass of a
    /// copy. It may also be corrupt: SQLite applies only the frames before the first corrupt one, although later ones were checkpointed.
    /// </summary>
    public static bool HasStaleWal(string path) => StaleWal.Lowers(path, "SELECT number FROM place");

    /// <summary>Returns true if at least one commit has been applied to the file.</summary>
    public static bool HasRows(string path)
    {
        // Closing a writable connection would apply the WAL.
        if (HasStaleWal(path))
        {
            return true;
        }

        using var database = SqliteDatabase.Open(path, BusyTimeout);
        return database.QueryInt64("SELECT count(*) FROM sqlite_schema") > 0
            && database.QueryInt64("SELECT number FROM place") > 0;
    }

    /// <summary>Creates a replica file from a snapshot transfer. The file is durable on return.</summary>
    public static async Task CreateAsync(string path, SnapshotTransfer rows, CancellationToken cancellationToken)
    {
        Delete(path);
        using (var database = SqliteDatabase.Open(path, BusyTimeout))
        {
            ChecksumVfs.Enable(database);
            database.Execute(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; {Schema} PRAGMA user_version = {Format};"
                )
            );
            var queries = new ReplicaQueries(database);
            var bytes = 0L;
            while (await rows.ReadAsync(cancellationToken) is { } record)
            {
                database.Execute("BEGIN");
                RowRecord.Put(record.Span, queries.Rows);
                database.Execute("COMMIT");
                if ((bytes += record.Length) > BytesPerSync)
                {
                    // Open the file only between transactions. On macOS, the lock that a handle holds conflicts with SQLite's locks.
                    using var handle = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
                    DurableFile.Sync(handle, path);
                    bytes = 0;
                }
            }

            queries.SaveApplied(rows.Applied);
        }

        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite);
        DurableFile.Sync(file, path);
    }

    /// <summary>Deletes a closed replica file and its WAL.</summary>
    public static void Delete(string path)
    {
        foreach (var suffix in (string[])["", "-wal", "-shm", CorruptSuffix])
        {
            File.Delete(path + suffix);
        }
    }

    /// <summary>Applies changes atomically.</summary>
    /// <param name="changes">The new values. A null value deletes the row.</param>
    /// <param name="applied">The log position after the changes.</param>
    public void Apply(IReadOnlyCollection<KeyValuePair<RowKey, ReadOnlyMemory<byte>?>> changes, ReplicaPosition applied)
    {
        _hot.BeginWrite(changes.Select(static change => change.Key));
        _writer.RunInTransaction(() =>
        {
            foreach (var (key, value) in changes)
            {
                _unsynced += key.Bytes.Length + (value?.Length ?? 0);
                if (value is { } bytes)
                {
                    _rows.Rows.Put(key.Bytes, bytes.Span);
                }
                else
                {
                    _rows.Rows.Delete(key.Bytes);
                }
            }

            _rows.SaveApplied(applied);
        });
        _hot.EndWrite();
        Applied = applied;
        if (_unsynced > BytesPerSync)
        {
            SyncWal();
        }

        if (_isWalLarge)
        {
            // Checkpoint the remaining pages on the writer thread, so that SQLite can reset the WAL.
            _isWalLarge = false;
            Checkpoint(_writer);
        }
    }

    /// <summary>Takes the file out of service. A marker file keeps it out of service after a restart.</summary>
    public void MarkCorrupt()
    {
        try
        {
            // The file may have been deleted already, because an open snapshot can outlive the file.
            if (!_isCorrupt && File.Exists(Path))
            {
                DurableFile.Write(Path + CorruptSuffix, "");
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The next process will find the corrupt page again.
        }

        _isCorrupt = true;
        _onCorruption();
    }

    /// <summary>Reloads the log position of a file that another process writes.</summary>
    public void Refresh()
    {
        // The other process can change any row at any time, so this write never ends and no row is ever cached.
        _hot.BeginWrite([]);
        Applied = _rows.ReadApplied();
    }

    /// <summary>Flushes the file to disk and returns the durable position. One thread may call this concurrently with the writer.</summary>
    public long Sync()
    {
        var position = Applied.Position;
        SyncWal();
        DetectCorruption(() => _isWalLarge = Checkpoint(_checkpointer) > MaxWalPages);
        return position;
    }

    /// <summary>Copies the current contents to a new file.</summary>
    public void CopyTo(string path) => DetectCorruption(() => ChecksumMigration.Copy(Path, path));

    /// <summary>Opens a point-in-time view that stays valid until it is disposed.</summary>
    public async ValueTask<ReplicaSnapshot> OpenSnapshotAsync(CancellationToken cancellationToken) =>
        await ReplicaSnapshot.OpenAsync(Path, MarkCorrupt, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<HeadRow?> ReadHeadAsync(CancellationToken cancellationToken) =>
        ValueTask.FromResult(Applied is { Position: > 0 } applied ? new HeadRow(applied.Position, applied.Head) : null);

    /// <inheritdoc/>
    public async ValueTask<IReadOnlyList<FoundRow>> ReadAsync(
        IReadOnlyList<RowKey> keys,
        bool withCompanions,
        CancellationToken cancellationToken
    )
    {
        if (_hot.Find(keys, out var version) is { } cached)
        {
            return cached;
        }

        var found = await ReplicaQueries.ReadAsync(
            _readers,
            keys,
            static (rows, keys) => rows.Rows.Find(keys),
            _markCorrupt,
            cancellationToken
        );
        _hot.Add(keys, found, version);
        return found;
    }

    /// <inheritdoc/>
    public ValueTask<RowPage> ScanAsync(RowKey from, RowKey to, int limit, CancellationToken cancellationToken) =>
        ReplicaQueries.ReadAsync(
            _readers,
            (from, to, limit),
            static (rows, range) => rows.Rows.Scan(range.from, range.to, range.limit),
            _markCorrupt,
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _readers.Dispose();
        _checkpointer.Dispose();
        _writer.Dispose();
        ClosedFile.LeaveEmptyWal(Path);
        return ValueTask.CompletedTask;
    }

    private void DetectCorruption(Action access)
    {
        try
        {
            access();
        }
        catch (SqliteException e) when (e.IsCorruption)
        {
            MarkCorrupt();
            throw;
        }
    }

    private void SyncWal()
    {
        var wal = Path + "-wal";
        if (File.Exists(wal))
        {
            // Only the WAL needs a sync. SQLite synced all other pages when it checkpointed them.
            using var file = File.OpenHandle(
                wal,
                FileMode.Open,
                FileAccess.ReadWrite,
                FileShare.ReadWrite | FileShare.Delete
            );
            DurableFile.Sync(file, wal);
            if (!_isDirectorySynced)
            {
                DurableFile.SyncDirectory(System.IO.Path.GetDirectoryName(Path)!);
                _isDirectorySynced = true;
            }

            _unsynced = 0;
        }
    }

    // A passive checkpoint does not wait for readers or the writer. Pages that it cannot copy yet are left for the next checkpoint.
    private static int Checkpoint(SqliteDatabase database)
    {
        var code = raw.sqlite3_wal_checkpoint_v2(
            database.Handle,
            "main",
            raw.SQLITE_CHECKPOINT_PASSIVE,
            out var pages,
            out _
        );
        return code is raw.SQLITE_OK or raw.SQLITE_BUSY ? pages : throw database.Error(code);
    }
}

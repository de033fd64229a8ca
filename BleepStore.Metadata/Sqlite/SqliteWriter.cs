using System.Diagnostics;
using System.Globalization;
using BleepStore.Metadata.Engines;
using SQLitePCL;

namespace BleepStore.Metadata.Sqlite;

/// <summary>Owns the writer connection and runs checkpoints and incremental vacuums between batches.</summary>
internal sealed class SqliteWriter : IDisposable
{
    private const int PageSize = 4096;

    /// <summary>
    /// When the WAL reaches this multiple of <see cref="SqliteMetadataOptions.JournalSoftLimitBytes"/>, a checkpoint waits for readers so that the
    /// WAL can be reset.
    /// </summary>
    private const int HardLimitFactor = 4;

    /// <summary>The number of pages released per incremental vacuum.</summary>
    private const int VacuumPages = 512;

    /// <summary>The minimum WAL size, in pages, that triggers a checkpoint.</summary>
    private const int MinCheckpointPages = 128;

    /// <summary>The target duration of a checkpoint. If checkpoints take longer, the writer starts them at a smaller WAL size.</summary>
    private static readonly TimeSpan CheckpointTime = TimeSpan.FromMilliseconds(25);

    /// <summary>How long a checkpoint waits for readers of the WAL.</summary>
    private static readonly TimeSpan ReaderWait = TimeSpan.FromMilliseconds(100);

    private readonly SqliteDatabase _database;
    private readonly SqliteWal _wal;
    private readonly long _softLimitPages;
    private long _checkpointThreshold;
    private long _walPages;
    private int _snapshots;

    public SqliteWriter(string path, SqliteMetadataOptions options, RowCaches caches, HotObjects objects)
    {
        var isMarked = SqliteWal.IsNeededBy(path);
        var hasWal = SqliteDatabase.HasWal(path);
        _database = SqliteDatabase.Open(path, ReaderWait);
        _wal = new SqliteWal(_database, isMarked);
        try
        {
            SqliteSchema.Ensure(_database, path, options.NewStoreId);
            _softLimitPages = Math.Max(1, options.JournalSoftLimitBytes / PageSize);
            _checkpointThreshold = _softLimitPages;
            _database.Execute(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"""
                    PRAGMA journal_mode=WAL;
                    PRAGMA synchronous=FULL;
                    PRAGMA wal_autocheckpoint=0;
                    PRAGMA journal_size_limit={options.JournalSoftLimitBytes};
                    PRAGMA cache_size=-8192;
                    PRAGMA secure_delete=ON;
                    PRAGMA temp_store=MEMORY;
                    """
                )
            );
            if (options.MaxPageCount > 0)
            {
                _database.Execute(
                    string.Create(CultureInfo.InvariantCulture, $"PRAGMA max_page_count={options.MaxPageCount};")
                );
            }

            MarkDatabase(isMarked);
            Transaction = new SqliteTransaction(_database, caches, objects) { HasDeletedContent = hasWal };
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public SqliteTransaction Transaction { get; }

    /// <summary>Starts recording the rows that <see cref="Transaction"/> changes.</summary>
    public SqliteSession RecordChanges() => new(_database);

    /// <inheritdoc cref="SqliteLogging.WriteMark"/>
    public void WriteMark(LogPosition position) => SqliteLogging.WriteMark(_database, position);

    public bool HasChecksums => ChecksumVfs.IsEnabled(_database);

    /// <summary>
    /// Adjusts the count of open snapshots. While a snapshot is open, checkpoints do not wait for readers. A snapshot is a long-lived
    /// reader, so the wait would only time out.
    /// </summary>
    public void CountSnapshots(int change) => Interlocked.Add(ref _snapshots, change);

    /// <summary>Reads the random id assigned when the store was created.</summary>
    public string ReadStoreId()
    {
        using var statement = new SqliteStatement(_database, "SELECT store_id FROM meta WHERE id = 1");
        return statement.First(row => row.Text(0))!;
    }

    /// <summary>
    /// Runs a checkpoint if the WAL has grown large enough. Never truncates the WAL file, so that commits can reuse its space if the disk
    /// fills up.
    /// </summary>
    public void CheckpointWhenDue()
    {
        raw.sqlite3_db_status(_database.Handle, raw.SQLITE_DBSTATUS_CACHE_WRITE, out var pages, out _, 1);
        _walPages += pages;
        if (_walPages >= _checkpointThreshold)
        {
            var started = Stopwatch.GetTimestamp();
            var mustRestart = _walPages >= HardLimitFactor * _softLimitPages && Volatile.Read(ref _snapshots) == 0;
            Checkpoint(mustRestart ? raw.SQLITE_CHECKPOINT_RESTART : raw.SQLITE_CHECKPOINT_PASSIVE);
            AdjustCheckpointThreshold(Stopwatch.GetElapsedTime(started));
            if (FreePages() > Math.Max(VacuumPages, _database.QueryInt64("PRAGMA page_count") / 2))
            {
                // Free pages are normally reused, but a mostly empty database should gradually shrink.
                Vacuum();
            }
        }
    }

    /// <summary>
    /// Copies the zeroed pages of deleted content to the main file, and cuts their earlier versions off the WAL. A reader can prevent that,
    /// and <see cref="SqliteTransaction.HasDeletedContent"/> then stays set.
    /// </summary>
    public void EraseDeletedContent()
    {
        if (Volatile.Read(ref _snapshots) > 0)
        {
            return;
        }

        // The limit cuts the WAL after the next commit. A truncating checkpoint would empty it while the main file is marked as needing it.
        var limit = _database.QueryInt64("PRAGMA journal_size_limit");
        _database.Execute("PRAGMA journal_size_limit=0");
        try
        {
            Transaction.HasDeletedContent = !Checkpoint(raw.SQLITE_CHECKPOINT_RESTART);
        }
        finally
        {
            _database.Execute(string.Create(CultureInfo.InvariantCulture, $"PRAGMA journal_size_limit={limit}"));
        }
    }

    /// <summary>Releases some of the database's free pages to the file system. Returns true if more free pages may remain.</summary>
    public bool ReleaseFreePages()
    {
        var free = FreePages();
        if (free > 0)
        {
            Vacuum();
        }

        // Reset the WAL so that new writes reuse its space.
        Checkpoint(raw.SQLITE_CHECKPOINT_RESTART);
        return free > VacuumPages;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _wal.Close();
        _database.Dispose();
    }

    private long FreePages() => _database.QueryInt64("PRAGMA freelist_count");

    private void Vacuum()
    {
        using var vacuum = new SqliteStatement(
            _database,
            string.Create(CultureInfo.InvariantCulture, $"PRAGMA incremental_vacuum({VacuumPages})")
        );
        vacuum.Run();
    }

    private void AdjustCheckpointThreshold(TimeSpan elapsed)
    {
        var due =
            elapsed > CheckpointTime ? _checkpointThreshold / 2
            : elapsed < CheckpointTime / 2 ? _checkpointThreshold * 2
            : _checkpointThreshold;
        _checkpointThreshold = Math.Min(Math.Max(due, MinCheckpointPages), _softLimitPages);
    }

    // Sets the "WAL needed" flag, which reveals a database copied without its WAL (see SqliteWal). The flag ends up set in the main file
    // and cleared in the WAL. If the main file already has the flag, no checkpoint is needed.
    private void MarkDatabase(bool isMarked)
    {
        try
        {
            if (isMarked)
            {
                _wal.Mark(isNeeded: false);
            }
            else
            {
                Checkpoint(raw.SQLITE_CHECKPOINT_PASSIVE);
            }
        }
        catch (SqliteException error) when (error.IsFull)
        {
            // A full disk must not prevent startup. The next checkpoint updates the flag.
        }
    }

    /// <summary>Returns false if a reader has made the checkpoint give up.</summary>
    private bool Checkpoint(int mode)
    {
        _wal.Mark(isNeeded: true);
        var code = raw.sqlite3_wal_checkpoint_v2(
            _database.Handle,
            "main",
            mode,
            out var walPages,
            out var checkpointedPages
        );
        if (code == raw.SQLITE_OK)
        {
            // An active reader can keep a checkpoint from copying every page. Reset the page count only if all pages were copied.
            _walPages = checkpointedPages >= walPages ? 0 : _walPages;
        }
        else if (code != raw.SQLITE_BUSY)
        {
            throw _database.Error(code);
        }

        _wal.Mark(isNeeded: false);
        return code == raw.SQLITE_OK;
    }
}

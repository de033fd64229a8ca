using BleepStore.Metadata.Files;
using SQLitePCL;

namespace BleepStore.Metadata.Sqlite;

/// <summary>Detects a missing or stale write-ahead log (WAL) and makes the WAL durable after a crash.</summary>
/// <remarks>
/// A database copied without its WAL looks valid but is stale or empty. To detect this, the writer sets a "WAL needed" flag before each
/// checkpoint, and the checkpoint copies the flag to the main file. The next commit clears the flag, but that change stays in the WAL. The
/// flag therefore appears set only if the main file is read without its WAL. If any program runs a full checkpoint, the cleared flag
/// reaches the main file, which then no longer needs the WAL.
/// </remarks>
/// <param name="database">The writer connection.</param>
/// <param name="isMarked">
/// Whether the flag is set in the main file. If it is, the writer must commit the cleared flag again, because a crash may have removed the
/// earlier commit from the WAL.
/// </param>
internal sealed class SqliteWal(SqliteDatabase database, bool isMarked)
{
    /// <summary>SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE.</summary>
    private const int NoCheckpointOnClose = 1006;

    private bool _isMarked = isMarked;

    /// <summary>Returns whether the "WAL needed" flag is set in the main file.</summary>
    public static bool IsNeededBy(string path)
    {
        if (new FileInfo(path) is not { Exists: true, Length: > 0, LinkTarget: null })
        {
            return false;
        }

        try
        {
            using var database = SqliteDatabase.OpenImmutable(path);
            return database.QueryInt64("SELECT is_needed FROM journal") != 0;
        }
        catch (SqliteException)
        {
            // The flag is unreadable if the file has an older format, is not a BleepStore database, or was left by an interrupted
            // checkpoint. Each case is handled later, when the database is opened normally.
            return false;
        }
    }

    /// <summary>
    /// Clears the "WAL needed" flag in a copy of a database that already contains every commit and so needs no WAL. The flag is set in such
    /// a copy if the copy was made during a checkpoint.
    /// </summary>
    public static void Detach(string copy)
    {
        if (IsNeededBy(copy))
        {
            using var database = SqliteDatabase.Open(copy, TimeSpan.Zero);
            database.Execute("UPDATE journal SET is_needed = 0");
        }
    }

    /// <summary>Throws if opening the database would lose commits. Sets aside a stale WAL that the database does not need.</summary>
    /// <exception cref="MetadataFormatException">The WAL is missing, corrupt or older than the database.</exception>
    public static void Verify(string path, bool isReadOnly, Action<string>? warn)
    {
        if (SqliteDatabase.HasWal(path) && WalFrames.HasCorruptCommit(PathOf(path), HasPageChecksums(path)))
        {
            throw new MetadataFormatException(
                $"The write-ahead log {PathOf(path)} is corrupt, and opening it would discard acknowledged commits. "
                    + "If this store was copied, stop the original and repeat the copy with rsync -aH --delete --checksum. "
                    + "Otherwise, restore a backup, or see docs/operate/disaster-recovery.md."
            );
        }

        if (IsStale(path))
        {
            SetAside(path, isReadOnly, warn);
        }

        if (!SqliteDatabase.HasWal(path) && IsNeededBy(path))
        {
            throw new MetadataFormatException(
                $"{path} is missing its write-ahead log {PathOf(path)}, which holds the latest commits. "
                    + "Copy both files while the server is stopped, or use bleepstore backup."
            );
        }
    }

    /// <summary>
    /// After an unclean shutdown, the page cache may hold data that never reached the disk. This method makes the WAL durable and evicts
    /// the main file from the page cache.
    /// </summary>
    /// <remarks>
    /// The eviction may discard pages that a failed or interrupted checkpoint wrote. That is safe, because the WAL still contains those
    /// pages and the next checkpoint writes them again.
    /// </remarks>
    public static void Recover(string path)
    {
        if (!SqliteDatabase.HasWal(path))
        {
            return;
        }

        InheritedFile.EvictFromPageCache(path);
        try
        {
            InheritedFile.ReplaceWithDurableCopy(PathOf(path));
        }
        catch (IOException error) when (DurableFile.IsFull(error))
        {
            // There is no space to copy the WAL. Evict it from the page cache instead, and use what is on disk. This is safe, because
            // commits that never reached the disk were never acknowledged.
            InheritedFile.EvictFromPageCache(PathOf(path));
        }
    }

    /// <summary>Sets or clears the "WAL needed" flag. The next checkpoint or commit syncs the change.</summary>
    public void Mark(bool isNeeded)
    {
        _isMarked |= isNeeded;
        database.Execute("PRAGMA synchronous=NORMAL");
        try
        {
            database.Execute(isNeeded ? "UPDATE journal SET is_needed = 1" : "UPDATE journal SET is_needed = 0");
            _isMarked = isNeeded;
        }
        catch (SqliteException error) when (error.IsFull)
        {
            // Leave the flag unchanged instead of failing, because deletes and checkpoints must still work on a full disk.
        }
        finally
        {
            database.Execute("PRAGMA synchronous=FULL");
        }
    }

    /// <summary>Clears the flag before the connection closes. If that fails, prevents SQLite from deleting the WAL.</summary>
    public void Close()
    {
        try
        {
            if (_isMarked)
            {
                Mark(isNeeded: false);
            }
        }
        catch (SqliteException)
        {
            // The flag could not be cleared, because the disk failed or the schema does not have the flag yet.
        }

        if (_isMarked)
        {
            raw.sqlite3_db_config(database.Handle, NoCheckpointOnClose, 1, out _);
        }
    }

    // A vacuum moves pages without advancing the sequence. The scan that reveals it is rare: a crash leaves the flag set unless it interrupts
    // a startup or a shutdown.
    private static bool IsStale(string path) =>
        SqliteDatabase.HasWal(path)
        && (StaleWal.Lowers(path, "SELECT sequence FROM meta") || (!IsNeededBy(path) && StaleWal.Corrupts(path)));

    private static void SetAside(string path, bool isReadOnly, Action<string>? warn)
    {
        // The latest commits are in a newer WAL, which is missing.
        if (IsNeededBy(path))
        {
            throw new MetadataFormatException(StaleWal.Describe(path));
        }

        var wal = PathOf(path);
        if (isReadOnly)
        {
            throw new MetadataFormatException(
                $"The write-ahead log {wal} is older than its database, which is complete without it. "
                    + "Move that file away, or start the server once without --read-only."
            );
        }

        DurableFile.Move(wal, wal + StaleWal.Suffix, overwrite: true);
        warn?.Invoke(
            $"Set aside {wal}{StaleWal.Suffix}, because it is older than its database, which is complete without it. "
                + "A copy in two passes leaves such a file. You can delete it."
        );
    }

    private static bool HasPageChecksums(string path)
    {
        try
        {
            using var database = SqliteDatabase.OpenImmutable(path);
            return ChecksumVfs.IsEnabled(database);
        }
        catch (SqliteException)
        {
            // A missing or unreadable file is handled later, when the database is opened normally.
            return false;
        }
    }

    private static string PathOf(string path) => path + "-wal";
}

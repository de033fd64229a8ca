using BleepStore.Metadata.Files;
using SQLitePCL;

namespace BleepStore.Metadata.Sqlite;

/// <summary>
/// The file beside the database in which commits live until they are folded into it: makes sure that it is there, and that the disk holds what it shows.
/// </summary>
/// <remarks>
/// A copy of the database alone looks like a store, only older or empty. So the database file itself says that it needs its journal: the row that says
/// so is folded with everything else, and the next commit, which stays in the journal, takes it back. Whoever has the journal, or folds all of it,
/// with whatever program, sees a row that asks for nothing.
/// </remarks>
/// <param name="database">The connection that writes.</param>
/// <param name="isMarked">True when the database file asks for its journal: the commit that took that back may be lost.</param>
internal sealed class SqliteJournal(SqliteDatabase database, bool isMarked)
{
    /// <summary>SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE.</summary>
    private const int KeepOnClose = 1006;

    private bool _isMarked = isMarked;

    /// <summary>True when the database file, read alone, says that it needs its journal.</summary>
    public static bool IsNeededBy(string path)
    {
        if (new FileInfo(path) is not { Exists: true, Length: > 0, LinkTarget: null })
        {
            return false;
        }

        try
        {
            using var database = SqliteDatabase.OpenAlone(path);
            return database.QueryInt64("SELECT is_needed FROM journal") != 0;
        }
        catch (SqliteEngineException)
        {
            // An older format, a checkpoint that was not finished, or no database of ours: whoever opens it finds out.
            return false;
        }
    }

    /// <summary>Returns when a database is whole, or none.</summary>
    /// <exception cref="MetadataFormatException">Its journal is missing.</exception>
    public static void CheckPresent(string path)
    {
        if (!SqliteDatabase.HasWal(path) && IsNeededBy(path))
        {
            throw new MetadataFormatException(
                $"{path} is without its journal {PathOf(path)}, which holds the latest commits: copy both files while the server is stopped, or use bleepstore backup.");
        }
    }

    /// <summary>
    /// After a process that did not close the store: makes what can be read of the journal durable, and forgets what cannot be trusted of the database.
    /// </summary>
    /// <remarks>
    /// The journal still holds every page of a checkpoint that failed or was killed, so that the next one writes them again.
    /// </remarks>
    public static void MakeTrue(string path)
    {
        if (!SqliteDatabase.HasWal(path))
        {
            return;
        }

        InheritedFile.Forget(path);
        try
        {
            InheritedFile.Renew(PathOf(path));
        }
        catch (IOException error) when (FileCalls.IsFull(error))
        {
            // No room for a copy: then what the disk holds is in force. What it lacks was never acknowledged.
            InheritedFile.Forget(PathOf(path));
        }
    }

    /// <summary>Says whether the database needs its journal. Without a sync of its own: the next checkpoint or commit has one.</summary>
    public void Mark(bool isNeeded)
    {
        _isMarked |= isNeeded;
        database.Execute("PRAGMA synchronous=NORMAL");
        try
        {
            database.Execute(isNeeded ? "UPDATE journal SET is_needed = 1" : "UPDATE journal SET is_needed = 0");
            _isMarked = isNeeded;
        }
        catch (SqliteEngineException error) when (error.IsFull)
        {
            // Deletes and checkpoints go on without it.
        }
        finally
        {
            database.Execute("PRAGMA synchronous=FULL");
        }
    }

    /// <summary>Before the connection is closed, which removes the journal: a database that still asks for it keeps it.</summary>
    public void Close()
    {
        try
        {
            if (_isMarked)
            {
                Mark(isNeeded: false);
            }
        }
        catch (SqliteEngineException)
        {
            // The disk fails, or the file has no such row yet.
        }

        if (_isMarked)
        {
            raw.sqlite3_db_config(database.Handle, KeepOnClose, 1, out _);
        }
    }

    private static string PathOf(string path) => path + "-wal";
}

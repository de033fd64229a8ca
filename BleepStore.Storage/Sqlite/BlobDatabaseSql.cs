namespace BleepStore.Storage.Sqlite;

/// <summary>The statements that set up the database of <see cref="SqliteBlobProvider"/>.</summary>
internal static class BlobDatabaseSql
{
    // Large pages suit 64 KiB frames. A weaker sync setting is enough for purging, because the purge is repeated after the restart if a
    // crash undoes it.
    public const string Settings = "PRAGMA page_size = 32768; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;";
    public const string PurgeSettings = "PRAGMA synchronous = NORMAL; PRAGMA secure_delete = ON;";

    // No commit lowers these numbers. The file never shrinks, and the owner file gets a new content number soon after each write.
    public static readonly string[] Counters =
    [
        "PRAGMA page_count",
        $"SELECT content FROM objects WHERE name = '{IOwnerFile.Name}'",
    ];

    public const string MaxContentNumber =
        "SELECT max((SELECT coalesce(max(place), 0) >> 26 FROM frames), "
        + "(SELECT coalesce(max(content), 0) FROM objects), (SELECT coalesce(max(content), 0) FROM dead))";

    public const string Schema = """
        CREATE TABLE IF NOT EXISTS objects (name TEXT PRIMARY KEY, content INTEGER NOT NULL, length INTEGER NOT NULL) WITHOUT ROWID;
        CREATE INDEX IF NOT EXISTS objects_by_content ON objects (content);
        CREATE TABLE IF NOT EXISTS frames (place INTEGER PRIMARY KEY, bytes BLOB NOT NULL);
        CREATE TABLE IF NOT EXISTS dead (content INTEGER PRIMARY KEY);
        """;
}

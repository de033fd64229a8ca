using BleepStore.Api.Configuration;
using BleepStore.Api.RootKeys;
using BleepStore.Metadata;
using BleepStore.Metadata.Engines;
using BleepStore.Metadata.Local;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Sqlite;

namespace BleepStore.Api.Store.Snapshots;

/// <summary>The files that a metadata snapshot copies: the database of an embedded engine, and the root keys that encrypt its secrets.</summary>
internal static class SnapshotFiles
{
    /// <summary>
    /// The name of the root key file in a snapshot. A key rotation creates additional key files, which keep their suffixes, as in
    /// <c>root.key.next</c>.
    /// </summary>
    public const string KeyFile = "root.key";

    /// <summary>Returns the file that holds the metadata of an on-disk engine.</summary>
    public static string DatabaseOf(MetadataOptions options)
        => options.Engine == MetadataEngine.Sqlite ? options.Location : Path.Join(options.Location, LocalRowStore.FileName);

    /// <summary>Returns the name of the metadata file in a snapshot.</summary>
    public static string FileNameOf(MetadataEngine engine) => engine == MetadataEngine.Sqlite ? "metadata.db" : LocalRowStore.FileName;

    /// <summary>Returns null if the store has no embedded database.</summary>
    public static ILoggedDatabase? FindDatabase(IMetadataStore metadata)
        => (metadata as SqliteMetadataStore)?.Logging ?? (metadata as SharedMetadataStore)?.Logging;

    /// <summary>Applies logged commits to a closed database.</summary>
    /// <exception cref="InvalidDataException">The commits do not continue this database.</exception>
    public static void Replay(MetadataEngine engine, string path, IEnumerable<LoggedCommit> commits)
    {
        if (engine == MetadataEngine.Sqlite)
        {
            SqliteLogging.Replay(path, commits);
        }
        else
        {
            JournalReplay.Replay(path, commits);
        }
    }

    /// <summary>Returns the content of each root key file by its name in a snapshot.</summary>
    /// <param name="path">The root key file, or null if the key comes from the environment.</param>
    public static Dictionary<string, byte[]> ReadKeys(string? path)
    {
        var keys = new Dictionary<string, byte[]>(StringComparer.Ordinal);
        foreach (var suffix in path is null ? [] : RootKeyFile.Suffixes)
        {
            try
            {
                keys[KeyFile + suffix] = File.ReadAllBytes(path + suffix);
            }
            catch (FileNotFoundException) when (suffix.Length > 0)
            {
                // Key files with a suffix exist only during and after a key rotation.
            }
        }

        return keys;
    }
}

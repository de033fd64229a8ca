using BleepStore.Metadata;
using BleepStore.Metadata.Engines;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Sqlite;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.Maintenance.Snapshots;

/// <summary>The files that a metadata snapshot copies: the database of an embedded engine, and the root keys that encrypt its secrets.</summary>
internal static class SnapshotFiles
{
    /// <summary>
    /// The name of the root key file in a snapshot. A key rotation creates additional key files, which keep their suffixes, as in
    /// <c>root.key.next</c>.
    /// </summary>
    public const string KeyFile = "root.key";

    /// <summary>Returns null if the store has no embedded database.</summary>
    public static ILoggedDatabase? FindDatabase(IMetadataStore metadata) =>
        (metadata as SqliteMetadataStore)?.Logging ?? (metadata as SharedMetadataStore)?.Logging;

    /// <summary>Returns false if the file holds another root key, or is corrupt.</summary>
    public static bool HoldsKey(string file, string keyId)
    {
        try
        {
            return RootKey.Parse(File.ReadAllText(file), file).Id == keyId;
        }
        catch (RootKeyException)
        {
            return false;
        }
    }

    /// <summary>Returns the content of each root key file by its name in a snapshot.</summary>
    /// <param name="path">The generated root key file, or null if the key must stay off the disks.</param>
    public static Dictionary<string, byte[]> ReadKeys(string? path)
    {
        var keys = new Dictionary<string, byte[]>(StringComparer.Ordinal);
        foreach (var suffix in path is null ? [] : RootKeySuffixes.All)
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

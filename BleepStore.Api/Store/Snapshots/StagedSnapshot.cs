using System.Security.Cryptography;
using BleepStore.Api.Configuration;
using BleepStore.Api.RootKeys;
using BleepStore.Metadata.Files;
using BleepStore.Metadata.Local;
using BleepStore.Metadata.Sqlite;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Api.Store.Snapshots;

/// <summary>
/// A consistent copy of the metadata and of the root keys that encrypt its secrets. The copy is staged next to the database before it is
/// written to the data disks. Without staging, a hung data disk would keep a read transaction open. Disposing this object deletes the copy.
/// </summary>
internal sealed class StagedSnapshot : IDisposable
{
    /// <summary>
    /// The name of the root key file in a snapshot. A key rotation creates additional key files, which keep their suffixes, as in
    /// <c>root.key.next</c>.
    /// </summary>
    public const string KeyFile = "root.key";

    private readonly string _path;
    private readonly Dictionary<string, byte[]> _keys;

    private StagedSnapshot(string path, Dictionary<string, byte[]> keys, SnapshotInfo info)
        => (_path, _keys, Info, Bytes) = (path, keys, info, new FileInfo(path).Length);

    public SnapshotInfo Info { get; }

    public long Bytes { get; }

    /// <summary>Returns the file that holds the metadata of an on-disk engine.</summary>
    public static string DatabaseOf(MetadataOptions options)
        => options.Engine == MetadataEngine.Sqlite ? options.Location : Path.Join(options.Location, LocalRowStore.FileName);

    /// <summary>Returns the name of the metadata file in a snapshot.</summary>
    public static string FileNameOf(MetadataEngine engine) => engine == MetadataEngine.Sqlite ? "metadata.db" : LocalRowStore.FileName;

    /// <summary>Copies the metadata and the root key file to a directory beside the database.</summary>
    /// <param name="keyPath">The root key file, or null if the key comes from the environment.</param>
    public static async Task<StagedSnapshot> CreateAsync(
        OpenedStore store, MetadataOptions options, string? keyPath, DateTimeOffset now, CancellationToken cancellationToken)
    {
        var (database, files) = (DatabaseOf(options), new Dictionary<string, string>(StringComparer.Ordinal));
        var path = database + ".snapshot";
        var drained = store.Pool!.Status.Disks.Where(disk => disk.State == DiskState.Drained).Select(disk => disk.Id);
        KnownDisk[] disks =
            [.. store.Disks!.Disks.ExceptBy(drained, disk => disk.Id).Select(disk => new KnownDisk(disk.Id, disk.Status.Path, disk.Status.HasLegacyBlobs))];
        try
        {
            while (true)
            {
                // Open a read-only view of the metadata before copying, for two reasons. The view provides a sequence number that the copy
                // is guaranteed to include. Also, an open view tells WAL checkpoints not to wait for readers, so the copy cannot delay
                // them.
                await using var before = await store.Metadata.OpenSnapshotAsync(cancellationToken);
                var (keyId, keys) = (store.RootKey.Id, ReadKeys(keyPath));
                files[FileNameOf(options.Engine)] = await Task.Run(() => Copy(options.Engine, database, path, cancellationToken), cancellationToken);

                // If a key rotation began during the copy, some copied rows may be encrypted with a key that was not read above. The loop then copies again.
                if (keyId == store.RootKey.Id)
                {
                    foreach (var (name, content) in keys)
                    {
                        files[name] = Convert.ToHexStringLower(SHA256.HashData(content));
                    }

                    return new StagedSnapshot(
                        path,
                        keys,
                        new SnapshotInfo(SnapshotInfo.CurrentFormat, store.StoreId, now, store.Boot.Boot, before.PublishedSequence, keyId, files, disks));
                }
            }
        }
        catch
        {
            File.Delete(path);
            throw;
        }
    }

    public Stream Open(string name)
        => _keys.TryGetValue(name, out var content)
            ? new MemoryStream(content)
            : new FileStream(_path, FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete);

    public void Dispose() => File.Delete(_path);

    private static string Copy(MetadataEngine engine, string database, string path, CancellationToken cancellationToken)
    {
        if (engine == MetadataEngine.Sqlite)
        {
            ChecksumMigration.Copy(database, path, cancellationToken);
            SqliteWal.Detach(path);
        }
        else
        {
            // The local engine's journal is safe to copy while in use: the engine only appends to the file or replaces it, and ignores an
            // incomplete last line when loading.
            using var journal = new FileStream(database, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            using var target = MetadataFiles.CreatePrivate(path, FileShare.Read);
            journal.CopyTo(target);
        }

        using var copy = File.OpenRead(path);
        return SnapshotFolder.Hash(copy, cancellationToken.ThrowIfCancellationRequested);
    }

    private static Dictionary<string, byte[]> ReadKeys(string? path)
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

using BleepStore.Cluster;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Encryption;

namespace BleepStore.Provisioning.Store;

/// <summary>A place that holds a key in plaintext.</summary>
/// <param name="Key">The root key, or the name of an SSE-KMS key.</param>
/// <param name="Id">The key's fingerprint, or null if the place could not be read.</param>
internal sealed record PlaintextKey(string Key, string? Id, string Location);

/// <summary>Finds the copies on this server of the keys that a key service has taken over. It never deletes one, because older backups need them.</summary>
internal sealed class PlaintextKeys(BleepStoreOptions options, HostEnvironmentValues environment, OpenedStore store)
{
    public List<PlaintextKey> List(ProtectedKeys keys) =>
        [.. keys.Root is null ? [] : ListFiles().Concat(ListSettings(keys)), .. ListMaterial(keys)];

    private static PlaintextKey Root(string? id, string location) => new(KeyServiceMonitor.RootKeyName, id, location);

    private static string? FindId(Func<string> read)
    {
        try
        {
            return RootKey.Parse(read(), "a key file").Id;
        }
        catch (Exception e) when (e is RootKeyException or IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static List<PlaintextKey> Search(string directory, string pattern, SearchOption depth)
    {
        try
        {
            return Directory.Exists(directory)
                ? [.. Directory.GetFiles(directory, pattern, depth).Order(StringComparer.Ordinal).Select(Describe)]
                : [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [Root(id: null, $"{directory} (could not be searched)")];
        }
    }

    private static PlaintextKey Describe(string path) => Root(FindId(() => File.ReadAllText(path)), path);

    private List<PlaintextKey> ListFiles()
    {
        var found = new List<PlaintextKey>();
        var standard = (options with { Encryption = options.Encryption with { RootKeyFile = null } }).RootKeyPath;
        foreach (
            var path in store.Metadata.IsDurable
                ? new[]
                {
                    Path.GetFullPath(options.RootKeyPath),
                    standard,
                    Path.GetFullPath(RootKeyFile.Follow(options.RootKeyPath)),
                }.Distinct(StringComparer.Ordinal)
                : []
        )
        {
            // The pattern also matches the files of a rotation, and copies such as root.key.bak.
            var directory = Path.GetDirectoryName(path)!;
            found.AddRange(
                Search(directory, Path.GetFileName(path) + "*", SearchOption.TopDirectoryOnly)
                    .Where(key => key.Id is not null || key.Location == path)
            );
            found.AddRange(Search(directory, "retired-*.key", SearchOption.TopDirectoryOnly));
        }

        foreach (var disk in (store.Disks?.Disks ?? []).Select(disk => disk.Status).Concat(store.Disks?.Unusable ?? []))
        {
            found.AddRange(
                disk.IsOnline
                    ? new[] { SnapshotFolder.Name, KeptMetadata.Folder }.SelectMany(folder =>
                        Search(Path.Join(disk.Path, folder), SnapshotFiles.KeyFile + "*", SearchOption.AllDirectories)
                    )
                    : [Root(id: null, $"{disk.Path} (offline, so it was not searched)")]
            );
        }

        return [.. found.Distinct()];
    }

    private IEnumerable<PlaintextKey> ListSettings(ProtectedKeys keys)
    {
        var derived = options.Cluster is { } cluster ? ClusterNode.DeriveRootKey(cluster.Secret) : null;
        if (
            environment.Variables.GetValueOrDefault(EncryptionOptions.RootKeyVariable) is { Length: > 0 } value
            && value != derived
        )
        {
            yield return Root(FindId(() => value), $"the environment variable {EncryptionOptions.RootKeyVariable}");
        }

        foreach (
            var (name, secret) in new[]
            {
                ("cluster.secret", options.Cluster?.Secret),
                ("cluster.previous_secret", options.Cluster?.PreviousSecret),
            }
        )
        {
            if (
                secret is not null
                && FindId(() => ClusterNode.DeriveRootKey(secret)) is var id
                && keys.OldRoots.Any(key => key.Id == id)
            )
            {
                yield return Root(id, $"{name}, from which the key is derived");
            }
        }
    }

    // Material that is not wrapped is not listed, because it is the only copy.
    private IEnumerable<PlaintextKey> ListMaterial(ProtectedKeys keys) =>
        options
            .Encryption.KmsKeys.Index()
            .Where(entry => entry.Item.Service is not null && !entry.Item.Material.IsEmpty)
            .Select(entry => (entry.Index, Key: entry.Item, Id: RootKey.FingerprintOf(entry.Item.Material)))
            .Where(entry => keys.ListMaterial(entry.Key).Exists(stored => stored.Id == entry.Id))
            .Select(entry => new PlaintextKey(
                entry.Key.ToString(),
                entry.Id,
                $"the setting encryption.kms.keys.{entry.Index}.material"
            ));
}

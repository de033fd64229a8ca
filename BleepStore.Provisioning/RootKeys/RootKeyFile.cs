using System.Text;
using BleepStore.Cluster;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Metadata;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Storage.FileSystem;
using BleepStore.Transfer.Backups;

namespace BleepStore.Provisioning.RootKeys;

/// <summary>
/// Loads the root key, which encrypts stored secrets. The key comes from an environment variable, the cluster secret or a file of 64 hex
/// digits. Also manages the two extra files of a key rotation: <c>.next</c> holds the new key, and <c>.previous</c> holds the old key.
/// </summary>
internal static class RootKeyFile
{
    /// <summary>
    /// Returns the key file's path. Returns null if the key comes from the environment, or if the store is in memory and no key file is
    /// configured.
    /// </summary>
    public static string? PathOf(
        BleepStoreOptions options,
        HostEnvironmentValues environment,
        IMetadataStore metadata
    ) =>
        !string.IsNullOrEmpty(environment.Variables.GetValueOrDefault(EncryptionOptions.RootKeyVariable))
        || (!metadata.IsDurable && options.Encryption.RootKeyFile is null)
            ? null
            : Follow(options.RootKeyPath);

    /// <summary>
    /// Loads the configured root key. If <c>cluster.previous_secret</c> is set, also derives the previous root key from it.
    /// </summary>
    /// <param name="options">The configuration.</param>
    /// <param name="environment">The environment variables.</param>
    /// <param name="mayCreate">
    /// Whether to create the key file if it is missing. Must be false if the store already contains encrypted secrets.
    /// </param>
    /// <exception cref="RootKeyException">The key is missing or malformed.</exception>
    public static RootKey Open(
        BleepStoreOptions options,
        IReadOnlyDictionary<string, string> environment,
        bool mayCreate
    )
    {
        var key = Open(options.RootKeyPath, FromEnvironment(options, environment), mayCreate);
        if (options.Cluster?.PreviousSecret is { } previous)
        {
            key.AddPrevious(RootKey.Parse(ClusterNode.DeriveRootKey(previous), "cluster.previous_secret"));
        }

        return key;
    }

    /// <summary>Reads the key from the environment, or derives it from the cluster secret. Returns null if a key file is used.</summary>
    public static string? FromEnvironment(BleepStoreOptions options, IReadOnlyDictionary<string, string> environment) =>
        new HostEnvironmentValues { Variables = environment }
            .WithClusterRootKey(options)
            .Variables.GetValueOrDefault(EncryptionOptions.RootKeyVariable);

    /// <summary>
    /// Loads the root key, including the next and previous keys of a rotation. If this method creates the key, it syncs the key file to
    /// disk before returning.
    /// </summary>
    /// <param name="path">The key file, <c>encryption.root_key_file</c>.</param>
    /// <param name="fromEnvironment">The value of <see cref="EncryptionOptions.RootKeyVariable"/>, null or empty when it is not set.</param>
    /// <param name="mayCreate">
    /// Whether to create the key file if it is missing. Must be false if the store already contains encrypted secrets, because a new key
    /// could not decrypt them.
    /// </param>
    /// <exception cref="RootKeyException">The key is missing or malformed.</exception>
    public static RootKey Open(string path, string? fromEnvironment, bool mayCreate)
    {
        if (!string.IsNullOrEmpty(fromEnvironment))
        {
            return RootKey.Parse(fromEnvironment, $"the environment variable {EncryptionOptions.RootKeyVariable}");
        }

        path = Follow(path);
        if (Read(path) is { } existing)
        {
            if (Read(path + RootKeySuffixes.Previous) is { } previous)
            {
                existing.AddPrevious(previous);
            }

            if (Read(path + RootKeySuffixes.Next) is { } next && !IsRetired(path, next))
            {
                existing.RotateTo(next);
            }

            if (mayCreate)
            {
                // An earlier process may have crashed right after creating the file. Sync the directory, so that the file is durable before
                // the key encrypts anything. If the directory is unreadable, the operator provided the file, and it needs no sync.
                _ = DurableFile.TrySyncDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
            }

            return existing;
        }

        return mayCreate
            ? Create(path)
            : throw new RootKeyException(
                $"The store contains encrypted secrets, but there is no root key file {path}. "
                    + $"Restore it from a backup or set {EncryptionOptions.RootKeyVariable}."
            );
    }

    /// <summary>Names the file or setting that holds a local root key.</summary>
    public static string DescribeSource(BleepStoreOptions options, IReadOnlyDictionary<string, string> environment)
    {
        if (FromEnvironment(options, environment) is not { Length: > 0 } text)
        {
            return Path.GetFullPath(options.RootKeyPath);
        }

        var isDerived = options.Cluster is { } cluster && text == ClusterNode.DeriveRootKey(cluster.Secret);
        return isDerived ? SnapshotRootKey.ClusterSecret : EncryptionOptions.RootKeyVariable;
    }

    /// <summary>Names the place of a current or retired key. Returns null if this process cannot read it there.</summary>
    public static string? Locate(string id, BleepStoreOptions options, IReadOnlyDictionary<string, string> environment)
    {
        try
        {
            var retired = Path.GetFullPath(RetiredPathOf(Follow(options.RootKeyPath), id));
            if (Read(retired)?.Id == id)
            {
                return retired;
            }

            return Open(options, environment, mayCreate: false).Id == id ? DescribeSource(options, environment) : null;
        }
        catch (RootKeyException)
        {
            return null;
        }
    }

    /// <summary>Durably writes a key that was restored from a backup.</summary>
    /// <exception cref="RootKeyException">The file already exists or cannot be written.</exception>
    public static void Restore(string path, RootKey key)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
        Write(path, key.ToHex());
    }

    /// <summary>Returns whether a rotation is unfinished.</summary>
    public static bool IsRotating(string path) => File.Exists(path + RootKeySuffixes.Next);

    /// <summary>Returns whether the previous key still exists. After a rotation, it is kept until the next startup.</summary>
    public static bool HasPrevious(string path) => File.Exists(path + RootKeySuffixes.Previous);

    /// <summary>Loads the new key of an unfinished rotation, or durably creates one.</summary>
    /// <exception cref="RootKeyException">The file cannot be read or written.</exception>
    public static RootKey OpenNext(string path) =>
        Read(path + RootKeySuffixes.Next) ?? Create(path + RootKeySuffixes.Next);

    /// <summary>Proves that <see cref="Promote"/> can replace the key file, by replacing it with the same key. A mounted file fails.</summary>
    /// <exception cref="RootKeyException">The file cannot be replaced.</exception>
    public static void RequireReplaceable(string path)
    {
        try
        {
            var current = Read(path) ?? throw new FileNotFoundException("The file does not exist.");
            DurableFile.Write(path, current.ToHex() + "\n", isPrivate: true, overwrite: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new RootKeyException(
                $"The root key was not rotated, because {path} cannot be replaced. The server needs write access to its directory. "
                    + $"In a container, mount that directory instead of the file. {e.Message}",
                e
            );
        }
    }

    /// <summary>
    /// Saves the old key as the <c>.previous</c> file, and then renames the <c>.next</c> file to the main key file.
    /// </summary>
    /// <exception cref="RootKeyException">The files cannot be changed. No key is lost.</exception>
    public static void Promote(string path)
    {
        try
        {
            var current = Read(path) ?? throw new FileNotFoundException("The file does not exist.");

            // Existing backups need the old key, so also save it as retired-<id>.key. The server never loads that file, and only the
            // operator deletes it.
            var retired = RetiredPathOf(path, current.Id);
            if (!File.Exists(retired))
            {
                Write(retired, current.ToHex());
            }

            Write(path + RootKeySuffixes.Previous, current.ToHex());
            DurableFile.Move(path + RootKeySuffixes.Next, path, overwrite: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new RootKeyException(
                $"The root key file {path} cannot be replaced: {e.Message} The store needs the key in {path}{RootKeySuffixes.Next}. "
                    + "Save both files. Then copy the new key into the key file, delete the other file, and restart the server.",
                e
            );
        }
    }

    /// <summary>Deletes the previous key.</summary>
    /// <exception cref="RootKeyException">The file cannot be deleted.</exception>
    public static void RemovePrevious(string path) => Remove(path + RootKeySuffixes.Previous);

    /// <summary>Deletes the new key of an abandoned rotation. Call this only if that key has not encrypted anything.</summary>
    public static void RemoveNext(string path) => Remove(path + RootKeySuffixes.Next);

    /// <summary>Deletes a <c>.next</c> file that a copy in two passes has brought back, if a later rotation has retired its key.</summary>
    public static void RemoveRetiredNext(string path)
    {
        if (Read(path + RootKeySuffixes.Next) is { } next && IsRetired(path, next))
        {
            RemoveNext(path);
        }
    }

    /// <summary>Resolves a link, so that a rotation keeps the key where the operator has placed it. Release 0.9.0 rotated next to the link.</summary>
    public static string Follow(string path)
    {
        var file = new FileInfo(path);
        if (file.LinkTarget is null || IsRotating(path) || HasPrevious(path))
        {
            return path;
        }

        var target = CanonicalPath.Of(path);
        return File.Exists(target) ? target : path;
    }

    private static bool IsRetired(string path, RootKey key) => File.Exists(RetiredPathOf(path, key.Id));

    private static string RetiredPathOf(string path, string id) =>
        Path.Join(Path.GetDirectoryName(path), $"retired-{id}.key");

    private static void Remove(string path)
    {
        try
        {
            File.Delete(path);
            DurableFile.SyncDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new RootKeyException($"The root key file {path} cannot be removed: {e.Message}", e);
        }
    }

    /// <summary>Reads one key file. Returns null if it does not exist.</summary>
    /// <exception cref="RootKeyException">The file is unreadable or malformed.</exception>
    public static RootKey? Read(string path)
    {
        try
        {
            return RootKey.Parse(File.ReadAllText(path, Encoding.ASCII), $"the file {path}");
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new RootKeyException($"The root key file {path} cannot be read: {e.Message}", e);
        }
    }

    private static RootKey Create(string path)
    {
        var key = RootKey.Generate();
        Write(path, key.ToHex());
        return key;
    }

    private static void Write(string path, string hex)
    {
        try
        {
            DurableFile.Write(
                path,
                hex + "\n",
                isPrivate: true,
                overwrite: path.EndsWith(RootKeySuffixes.Previous, StringComparison.Ordinal)
            );
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new RootKeyException($"The root key file {path} cannot be created: {e.Message}", e);
        }
    }
}

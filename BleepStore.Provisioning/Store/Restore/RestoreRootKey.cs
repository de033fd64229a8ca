using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Metadata;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.KeyServices;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Salvage;

namespace BleepStore.Provisioning.Store.Restore;

/// <summary>The root key of a restored store.</summary>
/// <param name="IsNew">True if the restore must write the key file.</param>
/// <param name="IsReplacement">True if the snapshot's own key is unavailable.</param>
internal sealed record RestoreRootKey(RootKey Key, bool IsNew = false, bool IsReplacement = false)
{
    private const string KeylessAdvice =
        "If the key is lost, pass --without-root-key to restore everything that it does not encrypt.";

    /// <summary>True if <see cref="Key"/> is the configured key, and holds the snapshot's as a previous one. The restore must re-encrypt the secrets.</summary>
    public bool IsSuccessor { get; private init; }

    /// <summary>Finds the key before the restore writes anything. Returns null if the snapshot needs none.</summary>
    /// <param name="saved">The key from <c>--root-key</c>, if any.</param>
    /// <param name="mayReplace">True to continue with another key if the snapshot's is unavailable.</param>
    /// <exception cref="CommandException">The key is unavailable.</exception>
    public static async Task<RestoreRootKey?> FindAsync(
        BackupRepository repository,
        SnapshotSurvey survey,
        RootKey? saved,
        bool mayReplace,
        BleepStoreOptions options,
        IReadOnlyDictionary<string, string> environment,
        CancellationToken cancellationToken
    )
    {
        var keys = survey.Keys;
        await RequireMatchAsync(repository, keys, saved, cancellationToken);
        if (keys.Protected.Root is not null)
        {
            return await UnwrapAsync(keys, mayReplace, options, cancellationToken)
                ?? OpenOrGenerate(options, environment) with
                {
                    IsReplacement = true,
                };
        }

        if (keys.LocalRootKeyId is not { } needed)
        {
            return saved is not null && OpenOrGenerate(options, environment).IsNew
                ? new RestoreRootKey(saved, IsNew: true)
                : null;
        }

        var local = OpenOrGenerate(options, environment);
        if (local.Key.Includes(needed))
        {
            return local;
        }

        // A cluster node can have two root keys: the key that the cluster uses, and a different key in the node's key file. The
        // snapshot may need either key. At its first startup, the node re-encrypts the secrets with the cluster's key.
        var hasFile = File.Exists(options.RootKeyPath);
        if (
            options.Cluster is { UsesDatabase: false }
            && hasFile
            && RootKeyFile.Open(options.RootKeyPath, fromEnvironment: null, mayCreate: false) is var fileKey
            && fileKey.Includes(needed)
        )
        {
            return new RestoreRootKey(fileKey);
        }

        var carried = new CarriedKeys(repository);
        saved?.Select(needed, isKept: _ => false);
        var included = saved ?? await carried.FindAsync(needed, options.Auth.SecretKey, cancellationToken);
        var isDerived = RootKeyFile.DescribeSource(options, environment) == SnapshotRootKey.ClusterSecret;
        if (included is not null && (local.IsNew || (isDerived && !hasFile)))
        {
            return new RestoreRootKey(included, IsNew: true);
        }

        // A root.key in the data directory is more likely the trace of another store than the operator's choice.
        if (included is not null && !RootKeySources.IsDefaultFile(options, environment))
        {
            local.Key.AddPrevious(included);
            return local with { IsSuccessor = true };
        }

        if (saved is not null)
        {
            throw Unavailable(
                $"The snapshot needs the root key {needed}, but {RootKeyFile.DescribeSource(options, environment)} holds the key {local.Key.Id}, "
                    + "which a restore never replaces. Move or unset that key. To restore to another data directory, pass --data."
            );
        }

        var found = local.IsNew ? "no root key was found" : $"the configured key is {local.Key.Id}";
        var problem =
            $"The snapshot needs the root key {needed}, but {found}. "
            + $"Pass the saved key with --root-key FILE, or set {EncryptionOptions.RootKeyVariable}. "
            + "To restore to another data directory, pass --data. ";
        if (included is not null)
        {
            throw Unavailable(problem + "The backup includes the key, and installs it if no other is configured.");
        }

        if (RootKeyFile.Locate(needed, options, environment) is { } file)
        {
            throw Unavailable(problem + $"The key is in {file}.");
        }

        if (await carried.ListSealsAsync(needed, cancellationToken) is not [])
        {
            problem +=
                "The backup holds the key, sealed under another root secret: set auth.secret_key to the value that it had at the time of the snapshot. ";
        }
        else if (!local.IsNew)
        {
            problem +=
                await SnapshotAdvice.ForWrongKeyAsync(
                    repository,
                    keys.Manifest,
                    local.Key.Id,
                    needed,
                    cancellationToken
                ) + " ";
        }

        var drives = survey.HasPoolData
            ? "If the drives of a single node's pool have survived, they hold the later changes and a generated key: "
                + "list them in storage.disks, and run 'bleepstore disk restore-metadata' instead. "
            : "";
        return mayReplace
            ? local with
            {
                IsReplacement = true,
            }
            : throw Unavailable(
                problem
                    + $"For a cluster that derived its key from cluster.secret, put that secret in FILE. {drives}{KeylessAdvice}"
            );
    }

    /// <summary>Makes the restored metadata readable with the configuration. Safe to repeat.</summary>
    public async Task InstallAsync(
        IMetadataStore metadata,
        BleepStoreOptions options,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        if (IsNew)
        {
            RootKeyFile.Restore(options.RootKeyPath, Key);
        }

        if (IsSuccessor)
        {
            using var rotation = RootKeyRotation.Of(options, environment, metadata, Key);
            await rotation.RewrapAllAsync(cancellationToken);
        }
    }

    /// <summary>Returns the configured key, or else a new one.</summary>
    public static RestoreRootKey OpenOrGenerate(
        BleepStoreOptions options,
        IReadOnlyDictionary<string, string> environment
    ) =>
        !string.IsNullOrEmpty(RootKeyFile.FromEnvironment(options, environment)) || File.Exists(options.RootKeyPath)
            ? new RestoreRootKey(RootKeyFile.Open(options, environment, mayCreate: false))
            : new RestoreRootKey(RootKey.Generate(), IsNew: true);

    // A wrong file is a mistake that the operator can correct, so it never leads to a restore without the key.
    private static async Task RequireMatchAsync(
        BackupRepository repository,
        BackupKeys keys,
        RootKey? saved,
        CancellationToken cancellationToken
    )
    {
        if (saved is not null && keys.Protected.Root is { } root)
        {
            throw Unavailable(
                $"{root.Service} protects the root key of snapshot {keys.Manifest.Name}. Omit --root-key, and configure encryption.root_key_service."
            );
        }

        if (saved is not null && keys.LocalRootKeyId is { } needed && !keys.IsOpenedBy(saved))
        {
            throw Unavailable(
                $"The key from --root-key is {saved.Id}, but snapshot {keys.Manifest.Name} needs the root key {needed}. "
                    + await SnapshotAdvice.ForWrongKeyAsync(
                        repository,
                        keys.Manifest,
                        saved.Id,
                        needed,
                        cancellationToken
                    )
            );
        }
    }

    private static CommandException Unavailable(string message) => new(ExitCodes.StoreUnavailable, message);

    private static async Task<RestoreRootKey?> UnwrapAsync(
        BackupKeys keys,
        bool mayReplace,
        BleepStoreOptions options,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var service = options.Encryption.RootKeyService;
            return new RestoreRootKey(
                await keys.Protected.OpenRootKeyAsync(service, keys.Manifest.StoreId, cancellationToken)
            );
        }
        catch (KeyServiceException e) when (e.IsDenied && mayReplace)
        {
            return null;
        }
        catch (KeyServiceException e)
        {
            // An outage does not show that the key is lost.
            throw new CommandException(
                ExitCodes.StoreUnavailable,
                $"Failed to unwrap the snapshot's root key, so nothing was restored. {e.Message}"
                    + (e.IsDenied ? $" {KeylessAdvice}" : ""),
                e
            );
        }
    }
}

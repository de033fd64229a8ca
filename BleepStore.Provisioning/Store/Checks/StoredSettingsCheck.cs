using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Configuration.Sources;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store.Declarations;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.Provisioning.Store;

/// <summary>Runs the checks of startup that need the store, for <c>config check</c>. It reads only a stopped store on local disks.</summary>
internal static class StoredSettingsCheck
{
    private const string BucketCheck = "whether the declared buckets can get their settings";

    /// <summary>Returns the names of the checks that could not run, because the store could not be read.</summary>
    /// <exception cref="ConfigurationException">The configuration does not fit the store.</exception>
    /// <exception cref="CommandException">The server would not create the store.</exception>
    public static async Task<string[]> RunAsync(
        BleepStoreOptions options,
        IReadOnlyDictionary<string, string> variables,
        CancellationToken cancellationToken
    )
    {
        string[] withoutStore = options.Server.DeclaredBuckets.IsEmpty ? [] : [BucketCheck];
        if (options.Metadata.Engine == MetadataEngine.Memory)
        {
            return withoutStore;
        }

        try
        {
            NewStoreChecks.Require(options);
            if (options.Metadata.IsOnDisk && StartupChecks.IsMissing(options.Metadata.DatabaseFile.Path))
            {
                return withoutStore;
            }

            if (NewStoreChecks.MayNeedFirstStart(options, variables))
            {
                var firstStart =
                    $"whether this node, which has no data and no peers, needs {EnvironmentSettings.NewClusterVariable}=true";
                return [firstStart, .. withoutStore];
            }

            if (
                options is
                {
                    Metadata.IsOnDisk: true,
                    Storage: { IsRemote: false, Backend: not StorageBackend.Memory },
                    Encryption.RootKeyService: null
                }
            )
            {
                await CheckAsync(options, new HostEnvironmentValues { Variables = variables }, cancellationToken);
                return [];
            }
        }
        catch (Exception e) when (IsUnreadable(e))
        {
            // A running server has locked the store, or this user may not read it.
        }

        return [.. ListChecks(options)];
    }

    private static async Task CheckAsync(
        BleepStoreOptions options,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        await using var store = await StoreOpener.OpenForCheckAsync(
            options,
            mayRepair: false,
            environment,
            cancellationToken
        );

        // A read-only server never creates a key.
        var readOnly = options with { Server = options.Server with { IsReadOnly = true } };
        var rootKey = await StoreOpener.OpenRootKeyAsync(readOnly, environment, store.Metadata, cancellationToken);
        await StoreRefusals.RequireNoneAsync(store.Metadata, rootKey, options, cancellationToken);
        if (options.Server.IsReadOnly)
        {
            return;
        }

        var root = await RootAccount.ResolveAsync(store.Metadata, options.Auth.AccessKey, cancellationToken);
        var scope = new DeclarationScope(
            store.Metadata,
            rootKey,
            options,
            root.Id,
            store.Ownership.Clones,
            environment.Time
        );
        if (await new DeclarationApplier(scope).PlanAsync(cancellationToken) is { Errors: [_, ..] errors })
        {
            throw new ConfigurationException([.. errors]);
        }
    }

    private static bool IsUnreadable(Exception error) =>
        error
            is IOException
                or UnauthorizedAccessException
                or InvalidDataException
                or RootKeyException
                or CommandException { ExitCode: not ExitCodes.Usage };

    private static IEnumerable<string> ListChecks(BleepStoreOptions options)
    {
        if (options.Server is { Compatibility: Compatibility.Minio, PublicAcls: PublicAclSetting.Auto })
        {
            yield return "whether the store needs server.public_acls";
        }

        if (options.Server.IsReadOnly)
        {
            yield return "whether the root credentials are the store's";
            yield break;
        }

        if (options.ConfigurationFile is null)
        {
            yield return "whether the last start used a configuration file";
        }

        if (!options.Server.DeclaredBuckets.IsEmpty)
        {
            yield return BucketCheck;
        }
    }
}

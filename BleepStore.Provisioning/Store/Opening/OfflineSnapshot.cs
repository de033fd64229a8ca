using BleepStore.Configuration;
using BleepStore.Metadata;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Provisioning.Store;

/// <summary>Saves the changes of an offline command on the disks of a pool. Such commands do not write to the metadata log.</summary>
internal static class OfflineSnapshot
{
    /// <summary>
    /// Takes a metadata snapshot of a closed store, unless the disks already have its state. If they belong to other metadata, warns of
    /// its copies instead. A failure is only reported, because the command itself has succeeded.
    /// </summary>
    public static async Task TakeAsync(
        BleepStoreOptions options,
        HostEnvironmentValues environment,
        TextWriter errors,
        CancellationToken cancellationToken
    )
    {
        if (!SnapshotConfiguration.HasSnapshots(options) || !new DiskLocations(options).HasPool)
        {
            return;
        }

        try
        {
            await using var metadata = await MetadataStoreFactory.OpenAsync(
                options.Metadata,
                environment,
                isReadOnly: false,
                cancellationToken
            );
            var pairing = new StoragePairing(options, metadata, environment) { IsReadOnly = true };
            await using var storage = await pairing.OpenAsync(DiskAccess.Repair, cancellationToken);
            var ownership = await pairing.CreateOwnershipAsync(storage, cancellationToken);
            if (!await ownership.VerifyAsync(cancellationToken))
            {
                if (pairing.Protection?.Advice is { } advice)
                {
                    await errors.WriteLineAsync($"bleepstore: warning: {advice}", CancellationToken.None);
                }
            }
            else if (pairing.Protection is { IsSaved: false } protection)
            {
                var keyId = (await ProtectedKeys.ReadAsync(metadata, cancellationToken)).Root?.Id;
                if (keyId is null)
                {
                    // The snapshots to be replaced may hold the only copies of the right key, so check that this key decrypts the secrets.
                    keyId = RootKeyFile.Open(options, environment.Variables, mayCreate: false).Id;
                    await StoreOpener.OpenRootKeyAsync(options, environment, metadata, cancellationToken);
                }

                var saved = await protection.TakeSnapshotAsync(keyId, cancellationToken);
                if (!saved.IsComplete)
                {
                    throw new IOException("Too few disks accepted a copy.");
                }
            }
        }
        catch (Exception e)
            when (e
                    is IOException
                        or UnauthorizedAccessException
                        or InvalidDataException
                        or MetadataFormatException
                        or RootKeyException
                        or PoolChangeException
                        or CommandException
            )
        {
            await errors.WriteLineAsync(
                $"bleepstore: warning: Failed to save a metadata snapshot. The server takes one at its next start. {e.Message.ReplaceLineEndings(" ")}",
                CancellationToken.None
            );
        }
    }
}

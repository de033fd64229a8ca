using BleepStore.Configuration;
using BleepStore.Maintenance.Lifecycle;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Moves;

namespace BleepStore.Cli.Backups;

/// <summary>Deals with what the age of a snapshot means for the restored store: objects are due to expire, and revoked keys work again.</summary>
internal static class RestoreEffects
{
    /// <summary>
    /// Begins the <see cref="ExpirationHold"/>, prints the warnings, and returns the <see cref="HoldNotice"/>. Call it before a server can
    /// open the store.
    /// </summary>
    /// <param name="filledTiers">The tiers that the restore has written to, which therefore belong to this store.</param>
    public static async Task<string> ReviewAsync(
        IMetadataStore metadata,
        BleepStoreOptions options,
        string[] filledTiers,
        TimeProvider time,
        TextWriter errors,
        CancellationToken cancellationToken
    )
    {
        await ListKeysAsync(metadata, time.GetUtcNow(), errors, cancellationToken);
        var bucket = await new ExpirationHold(metadata, options.Lifecycle, time).BeginAsync(cancellationToken);
        if (bucket is not null)
        {
            await errors.WriteLineAsync(
                $"bleepstore: warning: Restored objects are already due to expire, for example in bucket {LogText.Escape(bucket)}. "
                    + "The store will not delete them until you claim it or run 'bleepstore storage resume-expiration'. "
                    + "To keep the objects, change the lifecycle rules first.",
                CancellationToken.None
            );
        }

        // A claim does not end the wait for the original's tiers after a partial restore, whose own notice explains that.
        var isPartial = await PartialRestore.IsMarkedAsync(metadata, cancellationToken);
        string[] tiers = isPartial ? [] : [.. options.Tiers.Select(tier => tier.Definition.Name).Except(filledTiers)];
        return await HoldNotice.ForRestoreAsync(
            CopyCause.Restored,
            metadata,
            tiers,
            [.. options.Queue.Targets.Select(target => target.Name).Except(options.Queue.OwnTargets)],
            bucket is not null,
            cancellationToken
        );
    }

    private static async Task ListKeysAsync(
        IMetadataStore metadata,
        DateTimeOffset now,
        TextWriter errors,
        CancellationToken cancellationToken
    )
    {
        // The configuration replaces the root credentials at startup.
        var keys = metadata
            .EnumerateCredentialsAsync(cancellationToken)
            .Where(key => key is { Active: true, IsStoreRoot: false } && !(key.ExpiresAt <= now));
        await foreach (var (index, key) in keys.Index())
        {
            if (index == 0)
            {
                await errors.WriteLineAsync(
                    "bleepstore: warning: These access keys work in the restored store, even if they were revoked after the snapshot. "
                        + "Before clients can reach the server, repeat any revocation with 'bleepstore user key disable', and any later change of a policy.",
                    CancellationToken.None
                );
            }

            await errors.WriteLineAsync(
                $"  {LogText.Escape(key.AccessKey)}  {LogText.Escape(key.DisplayName)}  account {LogText.Escape(key.AccountId)}",
                CancellationToken.None
            );
        }
    }
}

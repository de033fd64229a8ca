using BleepStore.Maintenance.Lifecycle;
using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.S3.Rules.Expiration;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Cli.Backups;

/// <summary>Deals with what the age of a snapshot means for the restored store: objects are due to expire, and revoked keys work again.</summary>
internal static class RestoreEffects
{
    /// <summary>Begins the <see cref="ExpirationHold"/>, and prints the warnings. Call it before a server can open the store.</summary>
    public static async Task ReviewAsync(
        IMetadataStore metadata,
        LifecycleSettings lifecycle,
        TimeProvider time,
        TextWriter errors,
        CancellationToken cancellationToken
    )
    {
        await ListKeysAsync(metadata, time.GetUtcNow(), errors, cancellationToken);
        if (await new ExpirationHold(metadata, lifecycle, time).BeginAsync(cancellationToken) is { } bucket)
        {
            await errors.WriteLineAsync(
                $"bleepstore: warning: Restored objects are already due to expire, for example in bucket {LogText.Escape(bucket)}. "
                    + "The store holds back lifecycle expiration until you claim it or run 'bleepstore storage resume-expiration'. "
                    + "To keep the objects, change the lifecycle rules first."
            );
        }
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
                        + "Before clients can reach the server, repeat any revocation with 'bleepstore user key disable', and any later change of a policy."
                );
            }

            await errors.WriteLineAsync(
                $"  {LogText.Escape(key.AccessKey)}  {LogText.Escape(key.DisplayName)}  account {LogText.Escape(key.AccountId)}"
            );
        }
    }
}

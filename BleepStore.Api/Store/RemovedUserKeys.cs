using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;

namespace BleepStore.Api.Store;

/// <summary>
/// Disables every access key of a user or account root that <c>auth.users</c> no longer lists, which also ends the sessions of those keys.
/// This happens once per removal, so a key that an operator creates or enables afterwards keeps working.
/// </summary>
internal sealed class RemovedUserKeys(IMetadataStore metadata, TimeProvider time)
{
    /// <summary>Identifies the owner of a key. User names are case-insensitive, and null stands for the account root.</summary>
    public static (string Account, string? User) OwnerOf(string account, string? user) => (account, user is null ? null : IdentityRecord.KeyOf(user));

    /// <summary>Returns the keys that were disabled, other than the configured ones.</summary>
    /// <param name="configured">The owners that the configuration lists.</param>
    public async Task<List<CredentialRecord>> DisableAsync(HashSet<(string Account, string? User)> configured, CancellationToken cancellationToken)
    {
        var removed = new List<CredentialRecord>();
        await foreach (var key in metadata.EnumerateCredentialsAsync(cancellationToken))
        {
            if (IsRemoved(key, configured))
            {
                removed.Add(key);
            }
        }

        var disabled = new List<CredentialRecord>();
        var owners = removed.Select(OwnerOf).ToHashSet();

        // Repeat until nothing changes, because another server can create a key for the user until the user's last key is disabled.
        for (var hasChanged = owners.Count > 0; hasChanged;)
        {
            hasChanged = false;
            await foreach (var key in metadata.EnumerateCredentialsAsync(cancellationToken))
            {
                if (!key.IsStoreRoot && owners.Contains(OwnerOf(key)) && key.WithStatus(active: false, KeyAuthority.Operator) is var after && after != key)
                {
                    hasChanged = true;
                    if (await ReplaceAsync(key, after, cancellationToken) == IdentityStatus.Done && key is { Active: true, Origin: CredentialOrigin.Admin })
                    {
                        disabled.Add(key);
                    }
                }
            }
        }

        // Record the removal last, so that the next startup repeats the work if this one is interrupted.
        if (owners.Count > 0)
        {
            var revoked = removed.Where(key => key is { Active: false, DisabledBy: not KeyAuthority.None }).Select(key => key.AccessKey).ToHashSet();
            await MarkAsync(owners, revoked, cancellationToken);
        }

        return disabled;
    }

    private static (string Account, string? User) OwnerOf(CredentialRecord key) => OwnerOf(key.AccountId, key.IsAccountRoot ? null : key.PrincipalId);

    // An account root's key that an earlier release disabled does not count. It can be a former root key, or an operator has replaced it
    // with a key from the admin API.
    private static bool IsRemoved(CredentialRecord key, HashSet<(string Account, string? User)> configured)
        => key is { Origin: CredentialOrigin.Configuration, IsStoreRoot: false, DisabledBy: < KeyAuthority.Configuration }
            and not { IsAccountRoot: true, Active: false, DisabledBy: KeyAuthority.None }
            && !configured.Contains(OwnerOf(key));

    private async Task MarkAsync(HashSet<(string Account, string? User)> owners, HashSet<string> revoked, CancellationToken cancellationToken)
    {
        await foreach (var key in metadata.EnumerateCredentialsAsync(cancellationToken))
        {
            if (key is { Origin: CredentialOrigin.Configuration, Active: false, DisabledBy: < KeyAuthority.Configuration } && owners.Contains(OwnerOf(key)))
            {
                var mark = revoked.Contains(key.AccessKey) ? KeyAuthority.ConfigurationAfterRevocation : KeyAuthority.Configuration;
                await ReplaceAsync(key, key with { DisabledBy = mark }, cancellationToken);
            }
        }
    }

    private ValueTask<IdentityStatus> ReplaceAsync(CredentialRecord before, CredentialRecord after, CancellationToken cancellationToken)
        => metadata.ExecuteAsync(new ReplaceAccessKey { Time = time.GetUtcNow(), Before = before, After = after }, cancellationToken);
}

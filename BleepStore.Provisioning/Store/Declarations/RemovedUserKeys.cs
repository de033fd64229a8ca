using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>
/// Disables every access key of a user or an account that is no longer declared, which also ends the sessions of those keys. This happens once per
/// removal, so a key that an operator creates or enables afterwards keeps working.
/// </summary>
/// <param name="onDisabled">Called for each disabled key that was not declared.</param>
internal sealed class RemovedUserKeys(
    DeclarationScope scope,
    RemovedAccounts accounts,
    Action<CredentialRecord>? onDisabled
)
{
    /// <summary>Identifies the user or account root that owns a key.</summary>
    public static IdentityKey OwnerOf(CredentialRecord key) =>
        key.IsAccountRoot ? RootOf(key.AccountId) : IdentityKey.Of(key.AccountId, IdentityKind.User, key.PrincipalId);

    public static IdentityKey RootOf(string account) => new(account, IdentityKind.AccountRoot, "");

    /// <summary>Returns true for a formerly declared key whose owner's removal has not been recorded.</summary>
    /// <remarks>
    /// An account root's key that an earlier release disabled does not count. It can be a former root key, or an operator has replaced it with a key
    /// from the admin API.
    /// </remarks>
    public bool AwaitsRemoval(CredentialRecord key) =>
        scope.Removes(key)
        && (scope.Prunes != Pruning.Own || scope.FindOtherSource(Subjects.OwnerOf(scope.RootId, key)) is null)
        && key
            is { IsStoreRoot: false, DisabledBy: < KeyAuthority.Configuration }
                and not { IsAccountRoot: true, Active: false, DisabledBy: KeyAuthority.None };

    /// <summary>Disables the keys of the owners.</summary>
    /// <param name="revoked">The declared keys that had already been disabled through an API.</param>
    public async Task<bool> DisableAsync(
        HashSet<IdentityKey> owners,
        HashSet<string> revoked,
        CancellationToken cancellationToken
    )
    {
        // Repeat until nothing changes, because another server can create a key or a role until the owner's last access has ended.
        while (
            await BlockRolesAsync(owners, cancellationToken)
            || await ReplaceAllAsync(
                key => owners.Contains(OwnerOf(key)) || owners.Contains(RootOf(key.AccountId)),
                key => key.WithStatus(active: false, KeyAuthority.Operator),
                cancellationToken
            )
        )
        {
            cancellationToken.ThrowIfCancellationRequested();
        }

        // Record the removal last, so that the next run repeats the work if this one is interrupted.
        await ReplaceAllAsync(
            key => owners.Contains(OwnerOf(key)),
            key =>
                scope.Removes(key) && key is { Active: false, DisabledBy: < KeyAuthority.Configuration }
                    ? key with
                    {
                        DisabledBy = revoked.Contains(key.AccessKey)
                            ? KeyAuthority.ConfigurationAfterRevocation
                            : KeyAuthority.Configuration,
                    }
                    : key,
            cancellationToken
        );
        return true;
    }

    /// <summary>Returns true if any role needed a change.</summary>
    private async Task<bool> BlockRolesAsync(HashSet<IdentityKey> owners, CancellationToken cancellationToken)
    {
        var roots = owners.Where(owner => owner.Kind == IdentityKind.AccountRoot);
        return (
            await DeclarationPlan.ReadAllAsync(roots, root => accounts.BlockRolesAsync(root.Account, cancellationToken))
        ).Contains(true);
    }

    /// <summary>Returns true if any key needed a change.</summary>
    private async Task<bool> ReplaceAllAsync(
        Func<CredentialRecord, bool> isSelected,
        Func<CredentialRecord, CredentialRecord> change,
        CancellationToken cancellationToken
    )
    {
        var keys = new List<CredentialRecord>();
        await foreach (var key in scope.Metadata.EnumerateCredentialsAsync(cancellationToken))
        {
            if (!key.IsStoreRoot && isSelected(key) && change(key) != key)
            {
                keys.Add(key);
            }
        }

        await DeclarationPlan.WriteAllAsync(keys, async key =>
        {
            var command = new ReplaceAccessKey
            {
                Time = scope.Time.GetUtcNow(),
                Before = key,
                After = change(key),
            };
            var isDone = await scope.Metadata.ExecuteAsync(command, cancellationToken) == IdentityStatus.Done;
            if (isDone && key.Active && !scope.Removes(key))
            {
                onDisabled?.Invoke(key);
            }

            return isDone;
        });
        return keys.Count > 0;
    }
}

using BleepStore.Metadata.Records;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>Plans the end of all access of the users and accounts that are no longer declared.</summary>
/// <param name="keys">All stored keys.</param>
internal sealed class RemovedOwnerPlanner(
    DeclarationScope scope, StoredIdentities stored, List<CredentialRecord> keys, DeclarationPlan plan, Action<CredentialRecord>? onDisabled)
{
    private readonly RemovedAccounts _accounts = new(scope, plan);
    private readonly HashSet<string> _declaredKeys = [.. scope.Options.Auth.Users.Select(user => user.AccessKey)];
    private readonly ILookup<string, CredentialRecord> _keysByAccount = keys.ToLookup(key => key.AccountId, StringComparer.Ordinal);

    /// <summary>Plans the removals. They run before the keys are written, because a declared key can move to another user.</summary>
    public async Task PlanAsync(CancellationToken cancellationToken)
    {
        var removal = new RemovedUserKeys(scope, _accounts, onDisabled);
        HashSet<IdentityKey> declared = [.. scope.Identities.Keys, .. scope.Accounts.Select(RemovedUserKeys.RootOf)];
        var removed = keys.FindAll(key => !stored.IsFileMissing && removal.AwaitsRemoval(key) && !declared.Contains(RemovedUserKeys.OwnerOf(key)));
        HashSet<IdentityKey> owners = [.. removed.Select(RemovedUserKeys.OwnerOf), .. stored.Removed.Keys.Where(key => key.Kind == IdentityKind.User)];
        var revoked = keys.Where(key => key is { Active: false, DisabledBy: not KeyAuthority.None }).Select(key => key.AccessKey).ToHashSet();
        if (owners.Count > 0)
        {
            plan.Add(Phase.RemovedUsers, change: null, token => removal.DisableAsync(owners, revoked, token));
        }

        foreach (var key in removed.DistinctBy(RemovedUserKeys.OwnerOf).Where(key => !stored.Removed.ContainsKey(RemovedUserKeys.OwnerOf(key))))
        {
            var roles = key.IsAccountRoot ? await _accounts.DescribeRolesAsync(key.AccountId, cancellationToken) : [];
            var change = new DeclaredChange(DeclaredChange.Remove, Subjects.OwnerOf(scope.RootId, key), [])
            {
                Values = [.. DescribeKeys(RemovedUserKeys.OwnerOf(key)), .. roles],
            };
            plan.Add(Phase.Definitions, change, _ => Task.FromResult(true));
        }

        foreach (var account in _keysByAccount.Where(account => WasRemoved(account) && !owners.Contains(RemovedUserKeys.RootOf(account.Key))))
        {
            await _accounts.ReportAsync(account.Key, [.. account], cancellationToken);
        }
    }

    /// <summary>Lists the keys that the removal of a user or an account disables.</summary>
    public IEnumerable<ChangedValue> DescribeKeys(IdentityKey owner) => _keysByAccount[owner.Account]
        .Where(key => key.Active && !_declaredKeys.Contains(key.AccessKey))
        .Where(key => owner.Kind == IdentityKind.AccountRoot || RemovedUserKeys.OwnerOf(key) == owner)
        .Select(key => new ChangedValue($"{Subjects.Key(key.AccessKey)} of {Subjects.OwnerOf(scope.RootId, key)}", "enabled", "disabled"));

    // A key that was disabled through an API does not show a removal.
    private bool WasRemoved(IGrouping<string, CredentialRecord> account)
    {
        var declared = account.Where(key => key is { IsAccountRoot: true, Origin: not CredentialOrigin.Admin }).ToList();
        return account.Key != scope.RootId && declared.Count > 0
            && declared.TrueForAll(key => key is { Active: false, DisabledBy: KeyAuthority.None or >= KeyAuthority.Configuration });
    }
}

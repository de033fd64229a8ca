using BleepStore.Metadata.Records;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>Plans the end of all access of the users and accounts that are no longer declared.</summary>
/// <param name="keys">All stored keys.</param>
internal sealed class RemovedOwnerPlanner(
    DeclarationScope scope,
    StoredIdentities stored,
    List<CredentialRecord> keys,
    DeclarationPlan plan,
    Action<CredentialRecord>? onDisabled
)
{
    private readonly RemovedAccounts _accounts = new(scope, plan);
    private readonly HashSet<string> _declaredKeys = [.. scope.Options.Auth.Users.Select(user => user.AccessKey)];
    private readonly ILookup<string, CredentialRecord> _keysByAccount = keys.ToLookup(
        key => key.AccountId,
        StringComparer.Ordinal
    );

    /// <summary>Plans the removals. They run before the keys are written, because a declared key can move to another user.</summary>
    public async Task PlanAsync(CancellationToken cancellationToken)
    {
        var removal = new RemovedUserKeys(scope, _accounts, onDisabled);
        var ledger = await DeclaredAccountLedger.ReadAsync(scope, cancellationToken);
        ledger.PlanDeclared(plan);
        var removed = FindUndeclared(removal, ledger);
        if (stored.IsFileMissing && removed.Count > 0)
        {
            plan.KeepsMissingEntries = true;
            removed.Clear();
        }

        HashSet<IdentityKey> owners =
        [
            .. removed.Keys,
            .. stored.Removed.Keys.Where(key => key.Kind == IdentityKind.User),
        ];
        var revoked = keys.Where(key => key is { Active: false, DisabledBy: not KeyAuthority.None })
            .Select(key => key.AccessKey)
            .ToHashSet();
        if (owners.Count > 0)
        {
            plan.Add(Phase.RemovedUsers, change: null, token => removal.DisableAsync(owners, revoked, token));
        }

        foreach (var (owner, (subject, origin)) in removed.Where(entry => !stored.Removed.ContainsKey(entry.Key)))
        {
            var isAccount = owner.Kind == IdentityKind.AccountRoot;
            var roles = isAccount ? await _accounts.DescribeRolesAsync(owner.Account, cancellationToken) : [];
            var change = new DeclaredChange(DeclaredChange.Remove, subject, [])
            {
                Values = [.. DescribeKeys(owner), .. roles],
                DeclaredIn = scope.FindSource(origin, subject),
            };
            plan.Add(Phase.Definitions, change, async token =>
                !isAccount || await ledger.RecordRemovalAsync(owner.Account, token)
            );
        }

        foreach (
            var account in stored.Accounts.Keys.Where(account => !owners.Contains(RemovedUserKeys.RootOf(account)))
        )
        {
            if (ledger.WasRemoved(account) || KeysShowRemoval(account))
            {
                await _accounts.ReportAsync(account, [.. _keysByAccount[account]], cancellationToken);
            }
        }

        // An account that still has a declared key is reported with that key.
        foreach (
            var (account, origin) in InForce(ledger)
                .Where(entry => !scope.IsStartup && !Removes(entry) && !KeepsDeclaredKey(entry.Account))
        )
        {
            plan.Notes.Add(
                $"The account {account} stays in force with its users and roles, although the file does not have it. "
                    + RemainingAccess.Advise(scope, origin, Subjects.Account(account))
            );
        }
    }

    /// <summary>Lists the keys that the removal of a user or an account disables.</summary>
    public IEnumerable<ChangedValue> DescribeKeys(IdentityKey owner) =>
        _keysByAccount[owner.Account]
            .Where(key => key.Active && !_declaredKeys.Contains(key.AccessKey))
            .Where(key => owner.Kind == IdentityKind.AccountRoot || RemovedUserKeys.OwnerOf(key) == owner)
            .Select(key => new ChangedValue(
                $"{Subjects.Key(key.AccessKey)} of {Subjects.OwnerOf(scope.RootId, key)}",
                "enabled",
                "disabled"
            ));

    /// <summary>Returns the users and accounts that this run should remove, each with its name and origin for a report.</summary>
    private Dictionary<IdentityKey, (string Subject, CredentialOrigin Origin)> FindUndeclared(
        RemovedUserKeys removal,
        DeclaredAccountLedger ledger
    )
    {
        HashSet<IdentityKey> declared = [.. scope.Identities.Keys, .. scope.Accounts.Select(RemovedUserKeys.RootOf)];
        var owners = new Dictionary<IdentityKey, (string, CredentialOrigin)>();
        foreach (
            var key in keys.Where(key => removal.AwaitsRemoval(key) && !declared.Contains(RemovedUserKeys.OwnerOf(key)))
        )
        {
            owners.TryAdd(RemovedUserKeys.OwnerOf(key), (Subjects.OwnerOf(scope.RootId, key), key.Origin));
        }

        foreach (var (account, origin) in InForce(ledger).Where(Removes))
        {
            owners.TryAdd(RemovedUserKeys.RootOf(account), (Subjects.Account(account), origin));
        }

        return owners;
    }

    private bool Removes((string Account, CredentialOrigin Origin) entry) =>
        scope.Removes(entry.Origin, Subjects.Account(entry.Account));

    // A server of an earlier release removes an account without updating the ledger.
    private IEnumerable<(string Account, CredentialOrigin Origin)> InForce(DeclaredAccountLedger ledger) =>
        ledger.Undeclared.Where(entry => !KeysShowRemoval(entry.Account));

    private bool KeepsDeclaredKey(string account) =>
        _keysByAccount[account]
            .Any(key =>
                key is { IsAccountRoot: true, Active: true, Origin: not CredentialOrigin.Admin }
                && !_declaredKeys.Contains(key.AccessKey)
            );

    // A key that was disabled through an API does not show a removal.
    private bool KeysShowRemoval(string account)
    {
        var declared = _keysByAccount[account]
            .Where(key => key is { IsAccountRoot: true, Origin: not CredentialOrigin.Admin })
            .ToList();
        return account != scope.RootId
            && declared.Count > 0
            && declared.TrueForAll(key =>
                key is { Active: false, DisabledBy: KeyAuthority.None or >= KeyAuthority.Configuration }
            );
    }
}

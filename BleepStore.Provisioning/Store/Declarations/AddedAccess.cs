using BleepStore.Configuration.Declarations;
using BleepStore.Metadata.Records;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>Reports the memberships, policies and keys that an API has added to a declared entry. No plan removes them.</summary>
internal static class AddedAccess
{
    /// <summary>Adds a note for each entry that has any.</summary>
    /// <param name="identities">The declared identities as the plan leaves them.</param>
    /// <param name="keys">All stored keys.</param>
    public static void Report(
        DeclarationScope scope,
        Dictionary<IdentityKey, IdentityRecord> identities,
        List<CredentialRecord> keys,
        DeclarationPlan plan
    )
    {
        var now = scope.Time.GetUtcNow();
        HashSet<string> declaredKeys = [.. scope.Options.Auth.Users.Select(user => user.AccessKey)];
        var addedKeys = keys.Where(key => key is { Active: true, Origin: CredentialOrigin.Admin, RoleSession: null })
            .Where(key => !(key.ExpiresAt <= now) && !declaredKeys.Contains(key.AccessKey))
            .ToLookup(RemovedUserKeys.OwnerOf, key => Subjects.Key(key.AccessKey));
        foreach (var (key, identity) in identities)
        {
            Note(scope.Describe(identity), [.. ListLinks(identity, scope.Identities[key]), .. addedKeys[key]]);
        }

        foreach (var account in scope.Accounts.Where(account => account != scope.RootId))
        {
            Note(Subjects.Account(account), [.. addedKeys[RemovedUserKeys.RootOf(account)]]);
        }

        void Note(string subject, string[] added)
        {
            if (added.Length > 0)
            {
                plan.Notes.Add(
                    $"The {subject} also has access that the file does not declare: {Subjects.Abbreviate(added)}. "
                        + "No prune ends it. Declare it, or remove it through the CLI, the console or IAM."
                );
            }
        }
    }

    private static IEnumerable<string> ListLinks(IdentityRecord identity, DeclaredIdentity declared)
    {
        // The stored links also name the removed groups and policies that stay for their Deny statements.
        var links = DeclaredLinks.Of(identity);
        var groups = identity.Groups.Except(declared.Groups.Concat(links.Groups), StringComparer.OrdinalIgnoreCase);
        var attached = identity
            .AttachedPolicies.Except(links.Policies, StringComparer.Ordinal)
            .Select(IdentityValues.NameOf)
            .Except(declared.AttachedPolicies.Select(IdentityValues.NameOf), StringComparer.OrdinalIgnoreCase);
        var inline = identity
            .InlinePolicies.RemoveRange(declared.InlinePolicies.Select(policy => policy.Key))
            .Where(policy => PolicyText.KeepDenials(policy.Value) != policy.Value);
        return
        [
            .. groups.Select(name => $"group {name}"),
            .. attached.Select(name => $"policy {name}"),
            .. inline.Select(policy => $"inline policy {policy.Key}"),
        ];
    }
}

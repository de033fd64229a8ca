using BleepStore.Configuration.Declarations;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>Like <see cref="PrincipalBinding"/>, but binds a bucket policy or trust policy to the identities that will exist once a plan has run.</summary>
/// <param name="planned">The declared identities with their unique IDs.</param>
internal sealed class PolicyBinder(
    DeclarationScope scope,
    Dictionary<IdentityKey, IdentityRecord> planned,
    StoredIdentities stored,
    DeclarationPlan plan
)
{
    private Dictionary<string, string> AccountsByNumber =>
        field ??= scope
            .Accounts.Concat(stored.Accounts.Keys)
            .DistinctBy(AccountNumber.Of, StringComparer.Ordinal)
            .ToDictionary(AccountNumber.Of, StringComparer.Ordinal);

    /// <summary>Returns the text to store. Adds an error to the plan for each principal that will not exist.</summary>
    /// <param name="written">The policy as it is declared, with its placeholders.</param>
    /// <param name="current">The stored policy, which is returned if it needs no change.</param>
    /// <param name="key">The configuration key, for errors.</param>
    /// <param name="subject">Names the policy in errors.</param>
    public async Task<string> BindAsync(
        string written,
        PolicyKind kind,
        string? current,
        string key,
        string subject,
        CancellationToken cancellationToken
    )
    {
        var text = scope.Expand(written);

        // An unchanged policy keeps its IDs for the principals that are not declared. Resolving their names again would grant access to a
        // new user who has the name of a deleted one.
        var kept =
            current is not null && PolicyText.AreSame(PrincipalBinding.WithoutIds(current), text)
                ? PrincipalBinding.IdsOf(current)
                : null;
        var ids = new Dictionary<string, string>(kept ?? [], StringComparer.Ordinal);
        var principals = PolicyDocument
            .Parse(text, kind)
            .Statements.SelectMany(
                (statement, index) => (statement.Principals?.Entries ?? []).Select(entry => (index, entry))
            );
        foreach (var (statement, entry) in principals)
        {
            var exists = entry.Kind != PrincipalKind.Identity && (!entry.IsCanonicalId || IsAccount(entry.Name));
            if (
                entry.Kind == PrincipalKind.Arn
                && await FindSessionIdAsync(entry.Name, kept is null, cancellationToken) is { } sessionId
            )
            {
                ids[entry.Name] = sessionId;
            }

            if (
                entry.Kind == PrincipalKind.Arn
                && IdentityArn.TryParse(entry.Name) is { } arn
                && FindAccount(arn.Account) is { } account
            )
            {
                var principal = IdentityKey.Of(
                    account,
                    arn.Type == "role" ? IdentityKind.Role : IdentityKind.User,
                    arn.Name
                );
                var identity = planned.GetValueOrDefault(principal)
                    ?? (kept is null ? await FindUndeclaredAsync(principal, cancellationToken) : null);
                exists = identity is not null && (identity.Name, identity.Path) == (arn.Name, arn.Path);
                if (exists)
                {
                    ids[entry.Name] = identity!.Id;
                }
            }

            if (!exists && kept is null)
            {
                var place = Locate(key, written, statement, entry.Name);
                plan.Errors.Add(
                    $"{scope.Describe(key)}: {subject} names an account, user or role that does not exist: {entry.Name}{place}"
                );
            }
        }

        return kept is not null && ids.All(id => kept.GetValueOrDefault(id.Key) == id.Value)
            ? current!
            : PrincipalBinding.WithIds(text, ids);
    }

    private async Task<string?> FindSessionIdAsync(
        string arn,
        bool includesUndeclared,
        CancellationToken cancellationToken
    )
    {
        if (
            IdentityArn.TryParseSession(arn) is not var (number, name, session)
            || FindAccount(number) is not { } account
        )
        {
            return null;
        }

        var key = IdentityKey.Of(account, IdentityKind.Role, name);
        var role = planned.GetValueOrDefault(key)
            ?? (includesUndeclared ? await FindUndeclaredAsync(key, cancellationToken) : null);
        return role?.Name == name ? $"{role.Id}:{session}" : null;
    }

    private string? FindAccount(string idOrNumber) =>
        IsAccount(idOrNumber) ? idOrNumber : AccountsByNumber.GetValueOrDefault(idOrNumber);

    private string? Locate(string key, string written, int statement, string principal)
    {
        // The search for the line expands the placeholder with the default number.
        const string Root = Declaration.RootPlaceholder;
        var token = written.Contains(principal, StringComparison.Ordinal)
            ? principal
            : principal.Replace(scope.Expand(Root), Declaration.Expand(Root), StringComparison.Ordinal);
        var error = new PolicyException("Unknown principal.") { Place = new PolicyPlace(statement, token) };
        return scope.Options.PolicyOrigins.GetValueOrDefault(key)?.Describe(error);
    }

    private bool IsAccount(string id) => stored.Accounts.ContainsKey(id) || scope.AccountOf(id) == id;

    // The record of a removed user stays.
    private async Task<IdentityRecord?> FindUndeclaredAsync(IdentityKey key, CancellationToken cancellationToken) =>
        key.Kind == IdentityKind.Role && stored.Removed.ContainsKey(key)
            ? null
            : await scope.Metadata.FindIdentityAsync(key.Account, key.Kind, key.Name, cancellationToken);
}

using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.S3.Accounts;

/// <summary>
/// Finds the highest server role that could be reached or narrowed by changing an identity (ADR 126). It ignores Deny statements and
/// suspensions, because a change could lift them.
/// </summary>
internal sealed class RoleHolders(IMetadataStore metadata, AccountDirectory accounts, RootAccount root)
{
    public static ServerRole Highest(ServerRole first, ServerRole second) => first > second ? first : second;

    /// <summary>Returns the server role of an identity's own policies.</summary>
    public static ServerRole GrantedTo(IdentityRecord? identity) =>
        identity is null
            ? ServerRole.None
            : DirectoryIdentities.PoliciesOf(identity).Select(ManagedPolicy.RoleOf).DefaultIfEmpty().Max();

    /// <summary>Returns a trust policy whose Allow statements keep only the users, roles and providers that they name.</summary>
    public static PolicyDocument KeepNamed(PolicyDocument trust) =>
        trust with
        {
            Statements = [.. trust.Statements.Select(KeepNamed)],
        };

    /// <summary>Lists the users, roles and providers that a trust policy allows by name.</summary>
    public static IEnumerable<PolicyPrincipal> ListNamed(string trust) =>
        KeepNamed(PolicyCache.Compile(trust, PolicyKind.Trust))
            .Statements.Where(statement => statement.Effect == PolicyEffect.Allow)
            .SelectMany(statement => statement.Principals!.Entries);

    /// <summary>Returns the server role that a change to an identity needs. The identity need not be stored yet.</summary>
    public async Task<ServerRole> FindAsync(IdentityRecord identity, CancellationToken cancellationToken)
    {
        var trusted = await ListTrustedAsync(cancellationToken);
        return identity.Kind switch
        {
            IdentityKind.User or IdentityKind.Role => await FindForPrincipalAsync(identity, trusted, cancellationToken),
            IdentityKind.Group => Highest(
                GrantedTo(identity),
                await FindAmongAsync(identity, IdentityKind.User, IsMember, trusted, cancellationToken)
            ),
            IdentityKind.Policy => await FindForPolicyAsync(identity, trusted, cancellationToken),
            IdentityKind.OidcProvider => trusted.GetValueOrDefault(IdentityArn.Of(identity)),
            _ => ServerRole.None,
        };

        bool IsMember(IdentityRecord user) => user.Groups.Contains(identity.Name);
    }

    private static PolicyStatement KeepNamed(PolicyStatement statement)
    {
        if (statement.Effect == PolicyEffect.Deny)
        {
            return statement;
        }

        // An ARN that is not bound to a unique ID names nobody, because anyone could create an identity with that name.
        var entries = statement.Principals is { IsNegated: false } principals ? principals.Entries : [];
        var named = entries.RemoveAll(entry => entry.Kind is not (PrincipalKind.Identity or PrincipalKind.Federated));
        return statement with { Principals = new PolicyPrincipals(IsNegated: false, named) };
    }

    private async Task<ServerRole> FindForPrincipalAsync(
        IdentityRecord principal,
        Dictionary<string, ServerRole> trusted,
        CancellationToken cancellationToken
    )
    {
        var role = Highest(GrantedTo(principal), trusted.GetValueOrDefault(principal.Id));
        foreach (var name in principal.Groups)
        {
            var group = await metadata.FindIdentityAsync(
                principal.AccountId,
                IdentityKind.Group,
                name,
                cancellationToken
            );
            role = Highest(role, GrantedTo(group));
        }

        foreach (var accessKey in principal.AccessKeys)
        {
            if (await metadata.FindCredentialAsync(accessKey, cancellationToken) is { RoleSession: { } session })
            {
                role = Highest(role, SessionTokens.ParseDescription(session).Session.ServerRole);
            }
        }

        return role;
    }

    private async Task<ServerRole> FindForPolicyAsync(
        IdentityRecord policy,
        Dictionary<string, ServerRole> trusted,
        CancellationToken cancellationToken
    )
    {
        var groups = await EnumerateAsync(policy.AccountId, IdentityKind.Group, cancellationToken)
            .Where(HasPolicy)
            .ToDictionaryAsync(group => group.Name, GrantedTo, StringComparer.Ordinal, cancellationToken);
        var ofUsers = await FindAmongAsync(policy, IdentityKind.User, AppliesTo, trusted, cancellationToken);
        var ofRoles = await FindAmongAsync(policy, IdentityKind.Role, HasPolicy, trusted, cancellationToken);

        // Commands and LDAP mappings prefer the account's own policy to a built-in one of the same name.
        var hidden = policy.AccountId == root.Id ? ManagedPolicy.RoleNamed(policy.Name) : ServerRole.None;
        return groups.Values.Append(ofUsers).Append(ofRoles).Append(hidden).Max();

        bool AppliesTo(IdentityRecord user) => HasPolicy(user) || user.Groups.Any(groups.ContainsKey);

        bool HasPolicy(IdentityRecord identity) =>
            DirectoryIdentities
                .PoliciesOf(identity)
                .Select(ManagedPolicy.FindCustomerManagedName)
                .Contains(policy.Name, StringComparer.OrdinalIgnoreCase);
    }

    private async Task<ServerRole> FindAmongAsync(
        IdentityRecord changed,
        IdentityKind kind,
        Func<IdentityRecord, bool> isAffected,
        Dictionary<string, ServerRole> trusted,
        CancellationToken cancellationToken
    )
    {
        var role = ServerRole.None;
        await foreach (var principal in EnumerateAsync(changed.AccountId, kind, cancellationToken).Where(isAffected))
        {
            role = Highest(role, await FindForPrincipalAsync(principal, trusted, cancellationToken));
        }

        return role;
    }

    /// <summary>Returns the server role that each unique ID and provider ARN can reach by assuming roles, through any number of them.</summary>
    private async Task<Dictionary<string, ServerRole>> ListTrustedAsync(CancellationToken cancellationToken)
    {
        var trusted = new Dictionary<string, ServerRole>(StringComparer.OrdinalIgnoreCase);
        var pending = new Queue<(IdentityRecord Role, ServerRole Reach)>(
            await EnumerateAsync(root.Id, IdentityKind.Role, cancellationToken)
                .Where(role => GrantedTo(role) != ServerRole.None)
                .Select(role => (role, GrantedTo(role)))
                .ToListAsync(cancellationToken)
        );
        while (pending.TryDequeue(out var next))
        {
            var document = next.Role.Document ?? "";
            foreach (var entry in ListNamed(document))
            {
                // The ID of a session is its role's ID, a colon and its name. Any caller who assumes that role can choose the name.
                var id = entry.Kind == PrincipalKind.Identity ? entry.Name.Split(':')[0] : entry.Name;
                if (trusted.GetValueOrDefault(id) >= next.Reach)
                {
                    continue;
                }

                trusted[id] = next.Reach;
                var arn = PrincipalBinding.IdsOf(document).FirstOrDefault(bound => bound.Value == entry.Name).Key;
                var role = arn is null ? null : await FindRoleAsync(arn, cancellationToken);
                if (role is not null && role.Id == id)
                {
                    pending.Enqueue((role, next.Reach));
                }
            }
        }

        return trusted;
    }

    private async Task<IdentityRecord?> FindRoleAsync(string arn, CancellationToken cancellationToken)
    {
        var parsed = IdentityArn.TryParseSession(arn) is var (account, name, _)
            ? new IdentityArn(account, "role", "/", name)
            : IdentityArn.TryParse(arn);
        return parsed is { Type: "role" } role && await accounts.FindIdAsync(role.Account, cancellationToken) is { } id
            ? await metadata.FindIdentityAsync(id, IdentityKind.Role, role.Name, cancellationToken)
            : null;
    }

    private IAsyncEnumerable<IdentityRecord> EnumerateAsync(
        string account,
        IdentityKind kind,
        CancellationToken cancellationToken
    ) => metadata.EnumerateIdentitiesAsync(account, kind, after: null, cancellationToken);
}
